import { describe, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { installNode } from "../../scripts/node/install.ts";
import { root } from "../../scripts/paths.ts";
import { VersionError } from "../../src/index.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { cleanUpAfterEach, directory } from "../store/fresh.ts";
import { Child, endProcesses } from "../store/process.ts";
import { temporaryFolder } from "../support/program.ts";
import { installForTests } from "./installed.ts";
import { createApp, env, serve } from "./live.ts";
import { openPeer, type Peer } from "./peer.ts";
import { LATER_RELEASES } from "./releases.ts";

// Live processes of a release beside those of this version, as during a rolling upgrade. Processes share a store only if
// their cores have the same layout. If the release has another, its TypeScript runs on the core of this version for those cases.

cleanUpAfterEach();

/** Prints the results of a task, a nested task and an actor, and the copy of the package that the worker runs. */
const APP = `
  import { actor, Pool, task } from "plasmid-store/tasks";
  const add = task(import.meta, "add", (a, b) => a + b);
  const double = task(import.meta, "double", x => Pool.current.get(add.submit(x, x)));
  const fail = task(import.meta, "fail", () => { throw new RangeError("no"); });
  const program = task(import.meta, "program", () => Bun.main);
  const Echo = actor(import.meta, "Echo", class { echo(x) { return x; } });
  if (import.meta.main) {
    await using pool = await Pool.connect("main", { directory: process.argv[2] });
    await using echo = await Echo.create();
    const results = [double.submit(2), fail.submit(), program.submit()].map(ref => pool.get(ref).catch(error => error.cause.name));
    console.log(JSON.stringify([await echo.echo(1), ...(await Promise.all(results))]));
  }`;

/** Uses the actor features that came with 0.3, as far as they can work with the server. */
const ACTOR_APP = `
  import { Actor, actor, Pool } from "plasmid-store/tasks";
  const Counter = actor(import.meta, "Counter", class { count = 0; add() { return ++this.count; } wait() { return Bun.sleep(100); } });
  if (import.meta.main) {
    await using pool = await Pool.connect("main", { directory: process.argv[2] });
    const counters = await Promise.all([1, 2].map(() => Counter.getOrCreate({ name: "one" })));
    const failing = [Counter.create({ name: "one" }), Actor.list(), counters[0].with({ timeoutMs: 1 }).wait()];
    const errors = await Promise.all(failing.map(work => work.then(() => "none", error => error.name)));
    console.log(JSON.stringify([...errors, await counters[0].add(), await counters[1].add()]));
  }`;

async function startPeer(checkout: string, name: string, lifetime = "last-close", runtime = "Bun"): Promise<Peer> {
  const program = runtime === "Bun" ? process.execPath : await installNode();
  const child = new Child([program, join(import.meta.dir, "peer.ts"), checkout], env);
  const call = async (...message: unknown[]) => {
    child.send(JSON.stringify(message));
    return (await child.json<{ result: unknown }>()).result;
  };
  await call("open", directory, name, lifetime);
  return new Proxy({} as Peer, { get: (_, method) => (method === "then" ? undefined : call.bind(null, method)) });
}

for (const release of LATER_RELEASES) {
  describe.skipIf(!release.runs)(`${release.name} beside this version`, () => {
    const runtimes = release.isAtLeast("0.4") ? ["Bun", "Node.js"] : ["Bun"];
    const installed = installForTests(release, { forNode: runtimes.includes("Node.js") });
    const sharing = release.hasThisLayout ? installed : installForTests(release, { onThisCore: true });

    test("this version continues with the store, cache, channel and synchronization of a killed process", async () => {
      const old = await startPeer(installed.path, `kept-${release.name}`, "explicit");
      const ref = await old.put("a", 2);
      await old.set("a", "written", ["a"]);
      await old.sendAll([1, 2, 3]);
      expect([await old.add(2), await old.take(2), await old.tryLock()]).toEqual([2, true, true]);
      if (!release.hasThisLayout)
        await expect(openPeer(root, directory, `kept-${release.name}`, "explicit")).rejects.toThrow(VersionError);
      await endProcesses();

      const peer = await openPeer(root, directory, `kept-${release.name}`, "explicit");
      expect([await peer.sum("a"), await peer.sum(ref)]).toEqual([20_000, 20_000]);
      expect(await peer.getOrSet("a", "computed")).toBe("written");
      expect(await peer.receiveAll()).toEqual([1, 2, 3]);
      expect([await peer.add(3), await peer.tryLock()]).toEqual([5, true]);
      expect([await peer.take(2), await peer.take(1)]).toEqual([false, true]);
      await peer.close();
    });

    if (release.isAtLeast("0.4"))
      test("the release does not evict a limiter that this version grew and closed", async () => {
        const name = `idle-${release.name}`;
        const first = await startPeer(root, name, "explicit");
        expect([await first.admit(0, 15_000), await first.admit(0, 15_000)]).toEqual([15_000, 15_000]);
        await endProcesses();
        const filler = await startPeer(sharing.path, name, "explicit");
        for (let i = 0; i < 30; i++) await filler.fill(300_000);
        // Until they are collected, its views take the room that the limiter needs for new keys.
        await endProcesses();
        const old = await startPeer(sharing.path, name, "explicit");
        expect([await old.admit(0, 15_000), await old.admit(15_000, 15_100)]).toEqual([0, 100]);
        await old.close();
      }, 60_000);

    if (!release.hasThisLayout) {
      test("a server of this version does not start workers of the release on the release's core", async () => {
        using app = createApp(installed.path, { "app.js": APP });
        using stores = new TestFolder();
        await using server = await ServeProcess.start(stores.path, ["--workers", "1", "--modules", app.path]);
        expect(server.log).toMatch(new RegExp(`ERR_PLASMID_VERSION.*store layout ${release.layout}.*Install`, "s"));
        expect(await server.child.exited).toBe(2);
      });
    }

    test("JSON refs from an exited process of the release do not fill the store for this version", async () => {
      const old = await startPeer(installed.path, `logs-${release.name}`, "explicit");
      const texts = await old.log(30);
      await endProcesses();
      const peer = await openPeer(root, directory, `logs-${release.name}`, "explicit");
      expect(await peer.sum(texts[0]!)).toBe(12_000);
      expect(await peer.fill(2_000_000)).toBe(2_000_000);
      await peer.close();
    });

    test("neither misses a wake-up from the other while it waits for many channels and names", async () => {
      for (const oldWaits of [false, true]) {
        const name = `crowd-${release.name}-${oldWaits}`;
        const [old, current] = [await startPeer(sharing.path, name), await openPeer(root, directory, name)];
        const [waiter, server] = oldWaits ? [old, current] : [current, old];
        const count = oldWaits ? 40 : 150;
        const [replies] = await Promise.all([waiter.beUsers(count), server.serveUsers(count)]);
        expect(replies).toEqual(Array.from({ length: count }, (_, i) => i));
        await Promise.all([old.close(), current.close()]);
      }
    }, 60_000);

    test.each(runtimes.flatMap(runtime => ["the release", "this version"].map(creator => [creator, runtime] as const)))(
      "they share the store, cache, channel and synchronization that %s created, with the release on %s",
      async (creator, runtime) => {
        const open = [
          () => startPeer(sharing.path, creator, "last-close", runtime),
          () => openPeer(root, directory, creator),
        ];
        if (creator === "this version") open.reverse();
        const [first, second] = [await open[0]!(), await open[1]!()];

        // The channel holds four, so both sides wait and wake each other.
        const messages = Array.from({ length: 50 }, (_, i) => i);
        const [received] = await Promise.all([second.receiveAll(), first.sendAll(messages)]);
        expect(received).toEqual(messages);

        for (const [key, writer, reader] of [
          ["a", first, second],
          ["b", second, first],
        ] as const) {
          const waiting = reader.sum(key);
          const ref = await writer.put(key, 2);
          expect([await waiting, await reader.sum(ref)]).toEqual([20_000, 20_000]);

          await writer.set(key, "written", [key]);
          expect(await reader.getOrSet(key, "computed")).toBe("written");
          await reader.deleteByTag(key);
          expect([await writer.getOrSet(key, "again"), await reader.getOrSet(key, "computed")]).toEqual([
            "again",
            "again",
          ]);

          expect([await writer.tryLock(), await reader.tryLock()]).toEqual([true, false]);
          await writer.unlock();
        }
        expect([await first.add(2), await second.add(3), await first.add(0)]).toEqual([2, 5, 5]);
        expect([await first.take(2), await second.take(2), await second.take(1), await first.take(1)]).toEqual([
          true,
          false,
          true,
          false,
        ]);
        await first.close();
        await second.close();
      },
      60_000,
    );

    if (release.isAtLeast("0.6")) {
      test("after a reboot, neither version keeps a file that the other has loaded", async () => {
        using files = temporaryFolder("snapshots");
        const file = join(files.path, "shop.save");
        for (let boot = 0; boot < 3; boot++) {
          const sides = [await openPeer(root, directory, "boots"), await startPeer(sharing.path, "boots")];
          const [loader, saver] = [sides[boot % 2]!, sides[1 - (boot % 2)]!];
          expect([await loader.loadOnce(file), await saver.add(1)]).toEqual([boot > 0, boot + 1]);
          await saver.save(file);
          for (const side of sides) await side.close();
        }
        expect(readdirSync(files.path)).toEqual(["shop.save"]);
      }, 60_000);
    }

    if (release.isAtLeast("0.4")) {
      test("both versions take turns saving to one file, and the release preserves a dead ref", async () => {
        using files = temporaryFolder("snapshots");
        const file = join(files.path, "shop.save");
        const [first, second] = [await openPeer(root, directory, "dead-1"), await openPeer(root, directory, "dead-2")];
        await first.putDeadRef();
        await first.save(file);
        const old = await startPeer(sharing.path, "dead-2");
        expect(await old.loadOnce(file)).toBe(true);
        expect(await old.readDeadRef()).toMatch(
          release.isAtLeast("0.5") ? /^ERR_PLASMID_FREED$/ : /^ERR_PLASMID_(DECODE|FREED)$/,
        );
        for (const saver of [old, second, old, second, old]) await saver.save(file);
        expect(readdirSync(files.path)).toEqual(["shop.save"]);
        const third = await openPeer(root, directory, "dead-3");
        await third.loadOnce(file);
        expect(await third.readDeadRef()).toBe("ERR_PLASMID_FREED");
        for (const side of [first, second, third, old]) await side.close();
      }, 60_000);

      test.each(runtimes)(
        "they grow one limiter, update one map and load each other's snapshots, with the release on %s",
        async runtime => {
          const name = `both-${runtime}`;
          const [old, peer] = [
            await startPeer(sharing.path, name, "last-close", runtime),
            await openPeer(root, directory, name),
          ];
          const { bytes } = await peer.limiterStats();
          expect([await old.admit(0, 13_000), await peer.admit(0, 18_000)]).toEqual([13_000, 18_000]);
          expect([await old.admit(0, 18_000), await peer.admit(0, 18_000)]).toEqual([5000, 0]);
          expect(await old.limiterStats()).toEqual(await peer.limiterStats());
          expect((await peer.limiterStats()).bytes).toBeGreaterThan(bytes);

          const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);
          const expectStock = async (side: Peer) =>
            expect([await side.stockOf("old"), await side.stockOf("new"), await side.stockOf("initial")]).toEqual([
              range(0, 20),
              range(20, 40),
              range(40, 2000),
            ]);
          await old.createStock(2000);
          for (let i = 0; i < 20; i += 5)
            await Promise.all([old.moveStock("old", i, i + 5), peer.moveStock("new", 20 + i, 25 + i)]);
          for (const side of [old, peer]) await expectStock(side);
          for (const [i, side] of [peer, old, peer, old, peer].entries())
            expect(await side.markPages(4 * i, 4 * i + 4)).toBe("xxxx".repeat(i + 1));

          await old.fail(1);
          await peer.fail(2);
          await old.add(7);
          using files = temporaryFolder("snapshots");
          for (const [i, saver] of [old, peer].entries()) {
            const [file, target] = [join(files.path, `${i}.save`), `${name}-${i}`];
            await saver.save(file);
            const sides = [
              await openPeer(root, directory, target),
              await startPeer(sharing.path, target, "last-close", runtime),
            ];
            const [loader, other] = [sides[i]!, sides[1 - i]!];
            expect([await loader.loadOnce(file), await other.loadOnce(file)]).toEqual([true, false]);
            await expectStock(other);
            expect(await other.add(0)).toBe(7);
            expect(await other.deadLetters()).toEqual([
              [1, "jobs"],
              [2, "jobs"],
            ]);
            expect(await other.requeue()).toEqual({ requeued: 2, left: 0 });
            expect((await Promise.all([loader.receiveAll(), other.sendAll([3])]))[0]).toEqual([1, 2, 3]);
            for (const side of sides) await side.close();
          }
          await old.close();
          await peer.close();
        },
        60_000,
      );
    }

    if (!release.isAtLeast("0.4"))
      test("no key exceeds its limit when this version grows a limiter that the release uses", async () => {
        const name = `limits-${release.name}`;
        const [old, peer] = [await startPeer(sharing.path, name), await openPeer(root, directory, name)];
        expect([await old.admit(0, 500), await peer.admit(0, 30_000)]).toEqual([500, 30_000]);
        expect([await old.admit(0, 500), await peer.admit(0, 500)]).toEqual([0, 0]);
        // Each of the others has one use left. The release evicts keys meanwhile, so some get none.
        let admitted = 0;
        for (const side of [peer, old, peer, old]) admitted += await side.admit(500, side === old ? 30_000 : 600);
        admitted += await peer.admit(500, 30_000);
        expect(admitted).toBeWithin(100, 29_501);
        expect([await old.admit(500, 30_000), await peer.admit(500, 600)]).toEqual([0, 0]);
        await old.close();
        await peer.close();
      }, 60_000);

    if (release.hasThisLayout && !release.isAtLeast("0.4"))
      test("the release receives dead letters as plain values, and its own dead letters inherit no failure", async () => {
        const [old, peer] = [await startPeer(sharing.path, "dead"), await openPeer(root, directory, "dead")];
        await peer.fail(1);
        await peer.fail(2);
        expect(await old.receiveDeadLetter()).toBe(1);
        await old.fail(3);
        expect(await peer.deadLetters()).toEqual([
          [2, "jobs"],
          [3, undefined],
        ]);
        await old.close();
        await peer.close();
      }, 60_000);

    test.each(["this version", "the release"])(
      "a server of %s works with the other version's workers, actors and clients",
      async owner => {
        const [serverCopy, appCopy] = owner === "this version" ? [root, sharing.path] : [sharing.path, root];
        using app = createApp(appCopy, { "app.js": APP, "actors.js": ACTOR_APP });
        using stores = new TestFolder();
        await using _server = await serve(serverCopy, stores.path, [
          "--capacity",
          "16MiB",
          "--workers",
          "1",
          "--modules",
          app.path,
        ]);
        const run = async (program: string) => {
          const client = new Child(app.command(program, stores.path), env);
          const printed = await client.json<unknown>();
          expect(await client.exited).toBe(0);
          return printed;
        };
        expect(await run("app.js")).toEqual([1, 4, "RangeError", join(appCopy, "src/tasks/worker/main.ts")]);

        // A client of 0.2 has no getOrCreate, and a server of 0.2 cannot list actors.
        if (appCopy !== root && !release.isAtLeast("0.3")) return;
        const listError = release.isAtLeast("0.3") ? "none" : "VersionError";
        expect(await run("actors.js")).toEqual(["ActorNameTakenError", listError, "TaskCancelledError", 1, 2]);
      },
      60_000,
    );
  });
}
