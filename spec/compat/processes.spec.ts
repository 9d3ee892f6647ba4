import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { connect } from "../../src/cluster/index.ts";
import { Store } from "../../src/index.ts";
import { GUEST, LinkNode, SECRET } from "../cluster/link/link-node.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { cleanUpAfterEach, directory } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { startDirectory, withoutDirectory } from "../support/directory.ts";
import { isLong } from "../support/long.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { openPeer, type Peer } from "./peer.ts";
import { LATER_RELEASES } from "./releases.ts";
import { createProject } from "./run.ts";

// Live processes of a release beside those of this version, as during a rolling upgrade.

cleanUpAfterEach();

/** Each copy of the package loads its own library. */
const { PLASMID_LIBRARY: _, ...env } = process.env;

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

/** Uses the actor features that the release lacks, as far as they can work with its server. */
const ACTOR_APP = `
  import { Actor, actor, Pool } from "plasmid-store/tasks";
  const Counter = actor(import.meta, "Counter", class { count = 0; add() { return ++this.count; } wait() { return Bun.sleep(100); } });
  if (import.meta.main) {
    await using pool = await Pool.connect("main", { directory: process.argv[2] });
    const counters = await Promise.all([1, 2].map(() => Counter.getOrCreate({ name: "one" })));
    const failing = [Counter.create({ name: "one" }), Actor.list(), counters[0].with({ timeoutMs: 1 }).wait()];
    const errors = await Promise.all(failing.map(work => work.catch(error => error.name)));
    console.log(JSON.stringify([...errors, await counters[0].add(), await counters[1].add()]));
  }`;

/** Prints the result of a task that needs a resource, so that only the node that has it can run it. */
const CLUSTER_APP = `
  import { Pool, task } from "plasmid-store/tasks";
  const host = task(import.meta, "host", rows => [process.ppid, rows.length]);
  if (import.meta.main) {
    await using pool = await Pool.connect("main", { directory: process.argv[2] });
    const bound = host.with({ resources: { [process.argv[3]]: 1 } });
    console.log(JSON.stringify(await pool.get(bound.submit(pool.store.put(new Float64Array(10_000))))));
  }`;

function createApp(checkout: string, text: string): { path: string; script: string } & Disposable {
  const app = temporaryFolder("app");
  createProject(app.path, "plasmid-store", checkout);
  writeFileSync(join(app.path, "app.js"), text);
  return { ...app, script: join(app.path, "app.js") };
}

async function serve(checkout: string, stores: string, modules: string, ...more: string[]): Promise<ServeProcess> {
  const args = ["--capacity", "16MiB", "--workers", "1", "--modules", modules, ...more];
  const server = await ServeProcess.startProgram(
    [process.execPath, join(checkout, "src/cli/main.ts")],
    stores,
    args,
    env,
  );
  expect(server.log).toContain(" ready ");
  return server;
}

async function startPeer(checkout: string, name: string): Promise<Peer> {
  const child = new Child([process.execPath, join(import.meta.dir, "peer.ts"), checkout], env);
  const call = async (...message: unknown[]) => {
    child.send(JSON.stringify(message));
    return (await child.json<{ result: unknown }>()).result;
  };
  await call("open", directory, name);
  return new Proxy({} as Peer, { get: (_, method) => (method === "then" ? undefined : call.bind(null, method)) });
}

for (const release of LATER_RELEASES) {
  describe.skipIf(!release.runs)(`${release.commit} beside this version`, () => {
    let installed: ReturnType<typeof temporaryFolder>;
    beforeAll(() => {
      installed = temporaryFolder("release");
      release.install(installed.path);
    });
    afterAll(() => installed[Symbol.dispose]());

    test("JSON refs from an exited process of this version do not fill the store for the release", async () => {
      const old = await startPeer(installed.path, "logs");
      const texts: string[] = [];
      {
        using store = Store.open("logs", { directory });
        for (let i = 0; i < 30; i++) texts.push(store.put(new Float64Array(12_000).fill(1)).toJSON());
      }
      expect(await old.sum(texts[0]!)).toBe(12_000);
      expect(await old.fill(2_000_000)).toBe(2_000_000);
      await old.close();
    });

    test.each(["the release", "this version"])(
      "they share the store, cache, channel and synchronization that %s created",
      async creator => {
        const open = [() => startPeer(installed.path, creator), () => openPeer(root, directory, creator)];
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

    test.each(["this version", "the release"])(
      "a server of %s has workers and clients of the other",
      async owner => {
        const [serverCopy, appCopy] = owner === "this version" ? [root, installed.path] : [installed.path, root];
        using app = createApp(appCopy, APP);
        using stores = new TestFolder();
        await using _server = await serve(serverCopy, stores.path, app.path);
        const client = new Child([process.execPath, app.script, stores.path], env);
        expect(await client.json<unknown>()).toEqual([1, 4, "RangeError", join(appCopy, "src/tasks/worker/main.ts")]);
        expect(await client.exited).toBe(0);
      },
      60_000,
    );

    test("a server of the release shares an actor among callers of getOrCreate", async () => {
      using app = createApp(root, ACTOR_APP);
      using stores = new TestFolder();
      await using _server = await serve(installed.path, stores.path, app.path);
      const client = new Child([process.execPath, app.script, stores.path], env);
      expect(await client.json<unknown>()).toEqual(["ActorNameTakenError", "VersionError", "TaskCancelledError", 1, 2]);
      expect(await client.exited).toBe(0);
    }, 60_000);

    // Without a channel, messages fall back to HTTP requests, so a working cluster does not prove that channels open.
    test("their nodes open channels to each other", async () => {
      const load = (file: string) => import(join(installed.path, "src/cluster/link", file));
      await using home = await LinkNode.start();
      using oldClient = new (await load("link-client.ts")).LinkClient(home.address, { node: GUEST, secret: SECRET });
      await until(async () => (await oldClient.send("/echo", 1)) === 1 && home.inChannels > 0);

      await using oldHome = await LinkNode.start({}, { released: (await load("channel-server.ts")).serveChannel });
      using client = oldHome.client();
      await until(async () => (await client.send("/echo", 2)) === 2 && oldHome.inChannels > 0);
    });

    test.skipIf(!isLong || withoutDirectory)(
      "their nodes form a cluster, and run each other's tasks with each other's objects",
      async () => {
        await using redis = await startDirectory();
        using app = createApp(root, CLUSTER_APP);
        using oldStores = new TestFolder();
        using newStores = new TestFolder();
        const tokens = join(app.path, "tokens");
        writeFileSync(tokens, "write only-known-in-this-test\n", { mode: 0o600 });
        const flags = ["--cluster", redis.url, "--listen", "127.0.0.1:0", "--token-file", tokens];
        await using oldNode = await serve(installed.path, oldStores.path, app.path, ...flags, "--resources", "old=1");
        await using newNode = await serve(root, newStores.path, app.path, ...flags, "--resources", "new=1");
        for (const [stores, resource, other] of [
          [oldStores, "new", newNode],
          [newStores, "old", oldNode],
        ] as const) {
          using node = await connect("main", { directory: stores.path });
          while ((await node.nodes()).length < 2) await Bun.sleep(10);
          const client = new Child([process.execPath, app.script, stores.path, resource], env);
          expect(await client.json<unknown>()).toEqual([other.child.pid, 10_000]);
        }
      },
      60_000,
    );
  });
}
