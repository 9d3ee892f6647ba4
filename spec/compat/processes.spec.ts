import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { Store, VersionError } from "../../src/index.ts";
import { GUEST, LinkNode, SECRET } from "../cluster/link/link-node.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { cleanUpAfterEach, directory } from "../store/fresh.ts";
import { Child, endProcesses } from "../store/process.ts";
import { startDirectory, withoutDirectory } from "../support/directory.ts";
import { isLong } from "../support/long.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { openPeer, type Peer } from "./peer.ts";
import { LATER_RELEASES } from "./releases.ts";
import { createProject } from "./run.ts";

// Live processes of a release beside those of this version, as during a rolling upgrade. Processes share a store only if
// their cores have the same layout, so for those cases the release's TypeScript runs on the core of this version.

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

/** Prints what becomes of a task near the other node's object, of one that needs its resource, and of its actor. */
const CLUSTER_APP = `
  import { actor, Pool, task } from "plasmid-store/tasks";
  const host = task(import.meta, "host", rows => [process.ppid, rows.length]);
  const Host = actor(import.meta, "Host", class { pid() { return process.ppid; } echo(x) { return x; } });
  const [here, there, otherScript, resource] = process.argv.slice(2);
  if (import.meta.main && there === undefined) {
    await using pool = await Pool.connect("main", { directory: here });
    await using far = await Host.create({ name: "far" });
    console.log(String(pool.store.put(new Float64Array(10_000), { pin: true })));
    await Bun.stdin.text();
  } else if (import.meta.main) {
    const other = Bun.spawn([process.execPath, otherScript, there], { stdin: "pipe" });
    const ref = new TextDecoder().decode((await other.stdout.getReader().read()).value).trim();
    await using pool = await Pool.connect("main", { directory: here });
    const rows = pool.store.parse(ref);
    const needy = pool.get(host.with({ resources: { [resource]: 1 } }).submit(rows)).catch(error => error.message);
    const results = [pool.get(host.with({ near: rows }).submit(rows)), needy, (await Host.lookup("far")).pid()];
    // This version stores these in message format 2.
    const records = Array.from({ length: 100 }, (_, id) => ({ id, kind: "a repeated string" }));
    results.push((await Host.lookup("far")).echo(records).then(echoed => Bun.deepEquals(echoed, records)));
    const printed = JSON.stringify(await Promise.all(results));
    await Promise.all([other.stdin.end(), other.exited]);
    console.log(printed);
  }`;

/** As a home, prints the pins of an object as another node holds and drops it, and whether that node freed a second one. */
const REFS_APP = `
  import { ObjectRef } from "plasmid-store";
  import { connect } from "plasmid-store/cluster";
  const [here, there, otherScript] = process.argv.slice(2);
  using node = await connect("main", { directory: here });
  const { store } = node;
  const until = async holds => { while (!holds()) await Bun.sleep(10); };
  if (otherScript === undefined) {
    const [held, freed] = there.split(",").map(text => store.parse(text));
    console.log((await store.get(freed)).length);
    await Bun.stdin.text();
    store.free(freed);
    held[Symbol.dispose]();
  } else {
    const texts = [1, 2].map(() => String(store.put(new Uint8Array(100_000), { pin: true })));
    const pins = () => store.holders(ObjectRef.parse(texts[0])).reduce((sum, { kind, count }) => sum + (kind === "pin" ? count : 0), 0);
    const other = Bun.spawn([process.execPath, otherScript, there, texts.join()], { stdin: "pipe" });
    const length = Number(new TextDecoder().decode((await other.stdout.getReader().read()).value));
    await until(() => pins() === 2);
    other.stdin.end();
    await until(() => pins() === 1 && !store.contains(ObjectRef.parse(texts[1])));
    console.log(length);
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

async function startPeer(checkout: string, name: string, lifetime = "last-close"): Promise<Peer> {
  const child = new Child([process.execPath, join(import.meta.dir, "peer.ts"), checkout], env);
  const call = async (...message: unknown[]) => {
    child.send(JSON.stringify(message));
    return (await child.json<{ result: unknown }>()).result;
  };
  await call("open", directory, name, lifetime);
  return new Proxy({} as Peer, { get: (_, method) => (method === "then" ? undefined : call.bind(null, method)) });
}

for (const release of LATER_RELEASES) {
  describe.skipIf(!release.runs)(`${release.commit} beside this version`, () => {
    let installed: ReturnType<typeof temporaryFolder>;
    let onThisCore: ReturnType<typeof temporaryFolder>;
    beforeAll(() => {
      [installed, onThisCore] = [temporaryFolder("release"), temporaryFolder("release")];
      release.install(installed.path);
      release.installOnThisCore(onThisCore.path);
    });
    afterAll(() => {
      installed[Symbol.dispose]();
      onThisCore[Symbol.dispose]();
    });

    test("this version continues with the store, cache, channel and synchronization of a killed process", async () => {
      const old = await startPeer(installed.path, "kept", "explicit");
      const ref = await old.put("a", 2);
      await old.set("a", "written", ["a"]);
      await old.sendAll([1, 2, 3]);
      expect([await old.add(2), await old.take(2), await old.tryLock()]).toEqual([2, true, true]);
      await expect(openPeer(root, directory, "kept", "explicit")).rejects.toThrow(VersionError);
      await endProcesses();

      const peer = await openPeer(root, directory, "kept", "explicit");
      expect([await peer.sum("a"), await peer.sum(ref)]).toEqual([20_000, 20_000]);
      expect(await peer.getOrSet("a", "computed")).toBe("written");
      expect(await peer.receiveAll()).toEqual([1, 2, 3]);
      expect([await peer.add(3), await peer.tryLock()]).toEqual([5, true]);
      expect([await peer.take(2), await peer.take(1)]).toEqual([false, true]);
      await peer.close();
    });

    test("a server of this version does not start workers of the release on the release's core", async () => {
      using app = createApp(installed.path, APP);
      using stores = new TestFolder();
      await using server = await ServeProcess.start(stores.path, ["--workers", "1", "--modules", app.path]);
      expect(server.log).toMatch(/ERR_PLASMID_VERSION.*store layout 6.*Install/s);
      expect(await server.child.exited).toBe(2);
    });

    test("JSON refs from an exited process of the release do not fill the store for this version", async () => {
      const old = await startPeer(installed.path, "logs", "explicit");
      const texts = await old.log(30);
      await endProcesses();
      const peer = await openPeer(root, directory, "logs", "explicit");
      expect(await peer.sum(texts[0]!)).toBe(12_000);
      expect(await peer.fill(2_000_000)).toBe(2_000_000);
      await peer.close();
    });

    test.each(["the release", "this version"])(
      "they share the store, cache, channel and synchronization that %s created",
      async creator => {
        const open = [() => startPeer(onThisCore.path, creator), () => openPeer(root, directory, creator)];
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
        const [serverCopy, appCopy] = owner === "this version" ? [root, onThisCore.path] : [onThisCore.path, root];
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
      await using _server = await serve(onThisCore.path, stores.path, app.path);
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

    test.skipIf(withoutDirectory)(
      "their nodes fetch, keep, release and free each other's objects",
      async () => {
        await using redis = await startDirectory();
        using oldApp = createApp(installed.path, REFS_APP);
        using app = createApp(root, REFS_APP);
        using oldStores = new TestFolder();
        using newStores = new TestFolder();
        const tokens = join(app.path, "tokens");
        writeFileSync(tokens, "write only-known-in-this-test\n", { mode: 0o600 });
        const flags = ["--cluster", redis.url, "--listen", "127.0.0.1:0", "--token-file", tokens];
        await using _oldNode = await serve(installed.path, oldStores.path, oldApp.path, ...flags);
        await using _newNode = await serve(root, newStores.path, app.path, ...flags);
        const homes = [
          new Child([process.execPath, oldApp.script, oldStores.path, newStores.path, app.script], env),
          new Child([process.execPath, app.script, newStores.path, oldStores.path, oldApp.script], env),
        ];
        for (const home of homes) expect(await home.json<number>()).toBe(100_000);
      },
      60_000,
    );

    test.skipIf(!isLong || withoutDirectory)(
      "their nodes form a cluster, run their own tasks with each other's objects, and call each other's actors",
      async () => {
        await using redis = await startDirectory();
        // Each node has its own store, so the release runs on its own core.
        using oldApp = createApp(installed.path, CLUSTER_APP);
        using app = createApp(root, CLUSTER_APP);
        using oldStores = new TestFolder();
        using newStores = new TestFolder();
        const tokens = join(app.path, "tokens");
        writeFileSync(tokens, "write only-known-in-this-test\n", { mode: 0o600 });
        const flags = ["--cluster", redis.url, "--listen", "127.0.0.1:0", "--token-file", tokens, "--allow-code"];
        await using oldNode = await serve(
          installed.path,
          oldStores.path,
          oldApp.path,
          ...flags,
          "--resources",
          "old=1",
        );
        await using newNode = await serve(root, newStores.path, app.path, ...flags, "--resources", "new=1");
        for (const [stores, { script }, own, otherStores, other, resource, reason] of [
          [oldStores, oldApp, oldNode, newStores, newNode, "new", 'needs 1 of "new"'],
          [newStores, app, newNode, oldStores, oldNode, "old", "it runs another release"],
        ] as const) {
          const otherScript = script === app.script ? oldApp.script : app.script;
          const client = new Child(
            [process.execPath, script, stores.path, otherStores.path, otherScript, resource],
            env,
          );
          expect(await client.json<unknown>()).toEqual([
            [own.child.pid, 10_000],
            expect.stringContaining(reason),
            other.child.pid,
            true,
          ]);
        }
      },
      60_000,
    );

    test.skipIf(!isLong || withoutDirectory)(
      "a drain does not hand objects over to their nodes, and fails if they need one",
      async () => {
        await using redis = await startDirectory();
        using oldStores = new TestFolder();
        using newStores = new TestFolder();
        const tokens = join(newStores.path, "tokens");
        writeFileSync(tokens, "write only-known-in-this-test\n", { mode: 0o600 });
        const flags = ["--cluster", redis.url, "--listen", "127.0.0.1:0", "--token-file", tokens];
        await using _oldNode = await serve(installed.path, oldStores.path, oldStores.path, ...flags);
        await using node = await serve(root, newStores.path, newStores.path, ...flags);
        await node.logged("node joined");
        using store = Store.open("main", { directory: newStores.path, mustExist: true });
        const pinned = store.put("pinned", { pin: true });
        await node.fetch("/v1/cluster/drain", { method: "POST" });
        await node.logged("drain failed");
        expect(node.log).toContain("no other node can take 1 object");

        const program = `
          import { Store } from ${JSON.stringify(join(installed.path, "src/index.ts"))};
          const store = Store.open("main", { directory: ${JSON.stringify(oldStores.path)}, mustExist: true });
          const ref = store.parse(${JSON.stringify(String(pinned))});
          setInterval(() => ref, 1000);`;
        const holder = Bun.spawn([process.execPath, "-e", program], { env, stdio: ["ignore", "ignore", "inherit"] });
        using _ = { [Symbol.dispose]: () => holder.kill("SIGKILL") };
        await until(() => [...store.objects()].some(({ pins }) => pins === 2));
        await node.fetch("/v1/cluster/drain", { method: "POST" });
        await node.logged("must be upgraded first");
        expect((await node.fetch("/readyz")).status).toBe(200);
      },
      60_000,
    );
  });
}
