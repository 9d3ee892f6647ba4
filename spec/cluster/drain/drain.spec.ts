/** `plasmid drain` retires a node, and everything that others need outlives it. */

import { describe, expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { FreedError, NotSealedError, ObjectLostError, type ObjectRef } from "../../../src/index.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { run } from "../../cli/plasmid.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../../tasks/defined.ts";
import {
  evictUnreferenced,
  exportBriefly,
  PATIENT,
  SMALL_STORE,
  TestCluster,
  type TestNode,
  untilOnlyOthersPin,
} from "../cluster.ts";
import { drainRequest, drainResult, has, pinnedCount, retire } from "../drain.ts";

const MIB = 2 ** 20;
const timeouts = { ...PATIENT, nodeGoneMs: 300 };

const drain = (node: TestNode, ...options: string[]) => run(["drain", "--directory", node.folder.path, ...options]);

describe.skipIf(withoutDirectory)("a drain", () => {
  test("keeps refs, ref strings and names working, through restarts and a second drain", async () => {
    await using cluster = await TestCluster.start(3, SMALL_STORE, { timeouts });
    const [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
    let chain: ObjectRef = a.store.put("innermost");
    for (let i = 0; i < 50; i++) chain = a.store.put([chain]);
    const neededText = exportBriefly(chain);
    const needed = c.store.parse(neededText);
    const pinned = String(a.store.put(new Uint8Array(2 * MIB).fill(7), { pin: true }));
    const exported = a.store.put("exported").export({ ttl: 600_000 });
    await a.store.putAsync("named", { name: "name", pin: "name", anywhere: true });
    const local = String(a.store.put("local", { name: "local", pin: "name" }));
    await untilOnlyOthersPin(a, neededText);

    const { code, out } = await drain(a, "--json", "--force");
    expect([code, JSON.parse(out)]).toMatchObject([0, { state: "drained", movedObjects: 54, localObjects: 1 }]);
    const ready = await a.server.fetch("/readyz");
    expect([ready.status, await ready.text()]).toEqual([503, expect.stringContaining("ERR_PLASMID_DRAINING")]);
    await a.stop();
    await until(async () => (await b.connection.nodes()).length === 2);

    const check = async ({ store, connection }: TestNode) => {
      let value = await store.get(store.parse(neededText));
      while (Array.isArray(value)) value = await store.get(value[0]);
      expect(value).toBe("innermost");
      expect((await store.get(store.parse<Uint8Array>(pinned))).at(-1)).toBe(7);
      expect(await store.get(store.parse(exported))).toBe("exported");
      expect(await connection.get("name", { anywhere: true })).toBe("named");
    };
    for (const node of [b, c]) evictUnreferenced(node);
    const late = await cluster.add(SMALL_STORE);
    await until(async () => (await b.connection.nodes()).length === 3);
    await check(late);
    await expect(c.store.get(c.store.parse(local))).rejects.toThrow(ObjectLostError);
    await b.stop();
    await b.start();
    await retire(b);
    for (const node of [c, late]) evictUnreferenced(node);
    await check(c);
    await check(late);
    expect(await c.store.get(needed)).toHaveLength(1);
  }, 120_000);

  test("leaves objects that the new home keeps while they are needed, and that any node can free", async () => {
    await using cluster = await TestCluster.start(2, SMALL_STORE, { timeouts });
    const [a, b] = cluster.nodes as [TestNode, TestNode];
    const c = await cluster.add(["--capacity", "4MiB"]);
    await cluster.untilComplete();
    const put = (value: string) => exportBriefly(a.store.put(value));
    const [released, passedOn, freedEarly, freedLate] = [put("released"), put("passed on"), put("early"), put("late")];
    const refs = [released, passedOn, freedEarly, freedLate].map(text => c.store.parse(text));
    const freedOnOld = a.store.put("freed on the old home", { pin: true });
    await a.store.putAsync("first", { name: "name", pin: "name", anywhere: true });
    await untilOnlyOthersPin(a, released, passedOn, freedEarly, freedLate);
    await drainRequest(a, "POST");
    expect((await drainResult(a)).state).toBe("drained");

    // Until the drained node is off, the objects have two homes.
    const oldText = String(freedOnOld);
    a.store.free(freedOnOld);
    c.store.free(refs[2]!);
    await until(() => !has(b, oldText) && !has(a, freedEarly) && !has(b, freedEarly));
    await a.stop();

    // A node that has never heard of the old home keeps and frees objects, too.
    const late = await cluster.add(SMALL_STORE);
    const kept = late.store.parse(passedOn);
    late.store.free(late.store.parse(freedLate));
    await until(() => !has(b, freedLate));
    await until(async () => (await c.store.get(refs[3]!).catch(error => error)) instanceof FreedError);
    const references = async () => (await b.connection.nodes()) as { references?: number }[];
    await until(async () => (await references()).filter(({ references }) => references! > 0).length === 2);

    for (const ref of refs) ref[Symbol.dispose]();
    await c.store.putAsync("second", { name: "name", pin: "name", anywhere: true, replace: true });
    await until(() => pinnedCount(b) === 1);
    evictUnreferenced(b);
    expect(has(b, released)).toBe(false);
    expect(await late.store.get(kept)).toBe("passed on");
    kept[Symbol.dispose]();
    await until(() => pinnedCount(b) === 0);
  }, 60_000);

  test("spreads objects by free space, including spilled ones, and spills what does not fit", async () => {
    using spill = temporaryFolder("spill");
    await using cluster = await TestCluster.start(3, ["--capacity", "8MiB", "--spill", spill.path], { timeouts });
    const [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
    const texts = Array.from({ length: 24 }, (_, i) => String(a.store.put(new Uint8Array(MIB).fill(i), { pin: true })));
    texts.push(String(a.store.put(new Uint8Array(10 * MIB).fill(24), { pin: true })));
    expect(a.store.stats().spilled).toBeGreaterThan(0);
    await retire(a);
    for (const node of [b, c]) expect(texts.filter(text => has(node, text)).length).toBeGreaterThan(5);
    for (const [i, text] of texts.entries()) {
      using ref = b.store.parse<Uint8Array>(text);
      // A full node may drop a fetched copy before it is leased.
      await until(async () => {
        await b.store.wait([ref]);
        try {
          expect(b.store.lease(ref).use(bytes => bytes.at(-1))).toBe(i);
          return true;
        } catch (error) {
          if (error instanceof NotSealedError) return false;
          throw error;
        }
      });
    }
  }, 60_000);

  test("waits for running tasks and hands their results over, but not for actors", async () => {
    const options = [...SMALL_STORE, "--workers", "1", "--modules", join(root, "spec")];
    await using cluster = await TestCluster.start(1, options, { timeouts });
    const [b] = cluster.nodes as [TestNode];
    const a = await cluster.add([...options, "--resources", "gpu=1"]);
    await cluster.untilComplete();
    await using _own = await Pool.connect("main", { directory: a.folder.path });
    await tasks.Counter.create({ name: "counter", args: [5] });
    await using pool = await Pool.connect("main", { directory: b.folder.path });
    await (await tasks.Counter.lookup("counter")).add(1);
    const gate = join(b.folder.path, "gate");
    const result = tasks.gatedOnceStarted.with({ resources: { gpu: 1 } }).submit(gate, "finished meanwhile");
    // A drain returns a task that a worker has received but not started.
    await until(() => existsSync(`${gate}.started`));
    expect(await drainRequest(a, "POST")).toMatchObject({ state: "draining", remainingTasks: 1 });
    writeFileSync(gate, "");
    await retire(a);
    expect(await pool.get(result)).toBe("finished meanwhile");
    expect(await pool.get(tasks.add.submit(1, 2))).toBe(3);
  }, 60_000);

  test("fails with the reason if no node has room, or none is there, and the node stays in service", async () => {
    await using cluster = await TestCluster.start(1, SMALL_STORE, { timeouts });
    const [a] = cluster.nodes as [TestNode];
    const large = a.store.put(new Uint8Array(6 * MIB), { pin: true });
    expect(await drain(a)).toMatchObject({ code: 1, err: expect.stringMatching(/no other node can take 1 object/) });
    await cluster.add(["--capacity", "4MiB"]);
    await cluster.untilComplete();
    expect(await drain(a)).toMatchObject({ code: 1, err: expect.stringMatching(/no room for 1 object \(6\.0 MiB/) });
    expect((await a.server.fetch("/readyz")).status).toBe(200);
    expect(a.store.peek(large)).toHaveLength(6 * MIB);

    // The drain waits for an object that another node needs, until it is sealed.
    a.store.free(large);
    using draft = a.store.allocate(Uint8Array, 8);
    const other = cluster.nodes[1]!.store;
    const awaited = other.parse(String(draft.ref));
    const timedOut = await drain(a, "--timeout", "300ms");
    expect(timedOut).toMatchObject({ code: 1, err: expect.stringMatching(/timed out.*--cancel/) });
    expect(await drain(a, "--cancel")).toMatchObject({ code: 0 });
    expect((await a.server.fetch("/readyz")).status).toBe(200);
    await drainRequest(a, "POST");
    await until(async () => /unfinished/.test((await drainRequest(a, "GET")).detail ?? ""));
    using _ = draft.seal();
    await retire(a);
    expect(await other.get(awaited)).toEqual(new Uint8Array(8));
  }, 60_000);
});
