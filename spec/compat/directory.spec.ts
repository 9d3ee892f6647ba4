import { describe, expect, test } from "bun:test";
import { join as joinPath } from "node:path";
import type { Directory } from "../../src/cluster/directory/directory.ts";
import { join, joinAndWatch, joinFromProcess, PATIENT_MS, someNode, TIMEOUT_MS } from "../cluster/directory/join.ts";
import { Replicated } from "../cluster/directory/replicated.ts";
import { startDirectory, withoutDirectory } from "../support/directory.ts";
import { until } from "../support/until.ts";
import { installForTests } from "./installed.ts";
import { LATER_RELEASES } from "./releases.ts";

// The directory client of a release runs its own scripts on the keys that this version uses.

for (const release of LATER_RELEASES) {
  const group = describe.skipIf(!release.runs || withoutDirectory).concurrent;
  group(`${release.name} in the same cluster directory`, () => {
    const installed = installForTests(release);
    const moduleOf = () => joinPath(installed.path, "src/cluster/directory/directory.ts");

    async function joinOld(url: string, options: object = {}): Promise<Directory> {
      // bun-ignore TS100064
      const { Directory } = await import(moduleOf());
      // Releases before 0.4 have this method under another name.
      Directory.prototype.reserveActor ??= Directory.prototype.claimActor;
      return await Directory.connect({
        url,
        cluster: "tests",
        node: someNode({ name: "old" }),
        timeoutMs: TIMEOUT_MS,
        ...options,
      });
    }

    const codeOf = (work: Promise<unknown>) => work.catch(error => error.code);

    for (const first of ["old", "new"]) {
      test(`the nodes share members, names and copies when the ${first} one joins first`, async () => {
        await using server = await startDirectory();
        const lost: string[] = [];
        const onNameLost = (name: string) => lost.push(name);
        const early = first === "old" ? await joinOld(server.url, { onNameLost }) : undefined;
        const current = await joinAndWatch(server.url, { onNameLost });
        await current.publish("before", "ref");
        const old = early ?? (await joinOld(server.url, { onNameLost }));
        expect(await old.lookUp("before")).toBe("ref");
        for (const [one, other, name] of [
          [old, current, "of old"],
          [current, old, "of new"],
        ] as const) {
          await one.publish(name, "first");
          expect(await other.lookUp(name)).toBe("first");
          expect(await codeOf(other.publish(name, "second"))).toBe("ERR_PLASMID_NAME_TAKEN");
          await other.publish(name, "second", { replace: true });
          expect(await one.lookUp(name)).toBe("second");
          await other.unpublish(name);
          expect([await one.lookUp(name), await other.lookUp(name)]).toEqual([undefined, undefined]);
          await until(() => lost.includes(name));
          expect([await one.reserveActor(name), await other.reserveActor(name)]).toEqual([true, false]);
          one.addCopies([name]);
          await until(async () => (await other.holders(name)).length === 1 && other.nodes().length === 2);
        }
        expect(current.nodes()[1]!.state).toBe("active");
        await old.close();
        await until(() => current.events.includes("left old"));
        // The slow path ends with the last old node.
        expect(await server.command("PTTL", "plasmid:tests:nodes")).toBeGreaterThan(3000);
        expect(await current.lookUp("before")).toBe("ref");
        await current.close();
        expect(await server.command("KEYS", "*")).toEqual([]);
      });
    }

    test("each kind notices the death of the other, and can take its names", async () => {
      await using server = await startDirectory();
      await using old = await joinOld(server.url);
      await using current = await joinAndWatch(server.url);
      const options = JSON.stringify({
        url: server.url,
        cluster: "tests",
        node: someNode({ name: "doomed" }),
        timeoutMs: TIMEOUT_MS,
      });
      using doomed = await joinFromProcess(
        server,
        `await directory.publish("of new", "ref");
      await (await (await import(${JSON.stringify(moduleOf())})).Directory.connect(${options})).publish("of old", "ref");`,
      );
      await until(() => old.nodes().length === 4 && current.nodes().length === 4);
      doomed.child.kill("SIGKILL");
      await until(() => old.nodes().length === 2 && current.nodes().length === 2);
      await old.publish("of new", "taken");
      await current.publish("of old", "taken");
    });

    test("an old node alone notices the death of a new one", async () => {
      await using server = await startDirectory();
      await using old = await joinOld(server.url);
      using doomed = await joinFromProcess(server);
      await until(() => old.nodes().length === 2);
      doomed.child.kill("SIGKILL");
      await until(() => old.nodes().length === 1);
    });

    // Only nodes of 0.2 impose their 3 s on the keys of others.
    if (!release.isAtLeast("0.3")) {
      test("a new node keeps a restarting one listed for the old ones, beyond their 3 s", async () => {
        await using server = await startDirectory();
        await using old = await joinOld(server.url);
        await using _current = await join(server.url);
        const restarting = await join(server.url);
        await restarting.publish("name", "ref");
        await restarting.close({ restartGraceMs: PATIENT_MS });
        await Bun.sleep(4500);
        expect(await codeOf(old.publish("name", "other"))).toBe("ERR_PLASMID_NAME_TAKEN");
      });
    }

    test("both kinds keep each other and their names when Redis loses its data", async () => {
      await using server = await startDirectory();
      const left: unknown[] = [];
      const onLeft = (node: unknown) => left.push(node);
      const onMembership = ({ type, node }: { type: string; node: unknown }) => type === "left" && onLeft(node);
      await using old = await joinOld(server.url, release.isAtLeast("0.3") ? { onMembership } : { onLeft });
      await using current = await joinAndWatch(server.url);
      await Promise.all([old.publish("of old", "ref"), current.publish("of new", "ref")]);
      await until(() => old.nodes().length === 2);
      await server.command("FLUSHALL");
      const codes = await Promise.all([
        codeOf(old.publish("of new", "other")),
        codeOf(current.publish("of old", "other")),
      ]);
      expect(codes).toEqual(["ERR_PLASMID_NAME_TAKEN", "ERR_PLASMID_NAME_TAKEN"]);
      await Promise.all([old.publish("later", "ref"), current.lookUp("missing")]);
      expect([left, current.events]).toEqual([[], ["joined old"]]);
    });

    if (release.isAtLeast("0.3")) {
      test.each([
        ["old", "new", "v2"],
        ["old", "new", undefined],
        ["new", "old", "v2"],
      ])("after a failover, the %s node reconnects first, and the %s one's %p wins", async (first, _, ref) => {
        await using server = await startDirectory();
        const redis = new Replicated(server, "tests");
        await using a = await redis.join("a", {}, first === "old" ? joinOld : join);
        await using b = await redis.join("b", {}, first === "old" ? join : joinOld);
        await a.publish("name", "v1");
        await redis.settle(a, b);
        await redis.cutOff(a);
        const replica = await redis.replicate();
        await b.publish("name", "v2", { replace: true });
        if (ref === undefined) await b.unpublish("name");
        await redis.cutOff(b);
        await redis.promote(replica);
        await redis.reconnect(a);
        for (let i = 0; i < 5; i++) await a.publish(`other ${i}`, "ref");
        await redis.reconnect(b);
        await until(() => a.publishedNames.length === 5);
        await redis.settle(a, b);
        expect([await a.lookUp("name"), await b.lookUp("name"), await b.lookUp("other 0")]).toEqual([ref, ref, "ref"]);
      });
    }

    test("a node can be upgraded and downgraded", async () => {
      await using server = await startDirectory();
      await using watcher = await join(server.url);
      const node = someNode();
      await using servers = new AsyncDisposableStack();
      for (const [i, joinAs] of [joinOld, join, joinOld].entries()) {
        const epoch = `server-${i}-of-3`;
        const next = servers.use(await joinAs(server.url, { node: { ...node, epoch } }));
        await until(() => watcher.node(node.id)?.epoch === epoch);
        // Since 0.3, the next server of a node keeps its names.
        const keepsName = release.isAtLeast("0.3") && i > 0;
        if (keepsName) expect(await watcher.lookUp("name")).toBe(`server-${i - 1}-of-3`);
        await next.publish("name", epoch, { replace: keepsName });
        expect(await watcher.lookUp("name")).toBe(epoch);
      }
    });
  });
}
