import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import type { DrainStatus } from "../../src/cluster/drain/drain.ts";
import { Store } from "../../src/index.ts";
import { PATIENT } from "../cluster/cluster.ts";
import { GUEST, LinkNode, SECRET } from "../cluster/link/link-node.ts";
import { type ServeProcess, TestFolder } from "../server/serve.ts";
import { Child, endProcesses } from "../store/process.ts";
import { startDirectory, withoutDirectory } from "../support/directory.ts";
import { timeoutsEnv } from "../support/timeouts.ts";
import { until } from "../support/until.ts";
import { installForTests } from "./installed.ts";
import { type App, clusterFlags, createApp, env, serve, untilJoined } from "./live.ts";
import { LATER_RELEASES } from "./releases.ts";

// A node of a release beside one of this version. Each has its own store, so the release runs on its own core.

afterEach(endProcesses);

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

/** Runs on both nodes at once. Prints what becomes of tasks that need the other node, of its actor and of its published name. */
const TASKS_APP = `
  import { appendFileSync, readFileSync } from "node:fs";
  import { SharedMap } from "plasmid-store/collections";
  import { actor, Pool, task } from "plasmid-store/tasks";
  const echo = task(import.meta, "echo", (...args) => ({ server: process.ppid, worker: Bun.main, args }));
  const fail = task(import.meta, "fail", () => { throw new RangeError("no"); });
  const flaky = task(import.meta, "flaky", file => { appendFileSync(file, "x"); throw new Error("no"); }, { retries: 2, retryDelayMs: 1, retryOn: () => true });
  const count = task(import.meta, "count", function* (to) { for (let i = 1; i <= to; i++) yield i; });
  const Host = actor(import.meta, "Host", class { server() { return process.ppid; } });
  if (import.meta.main) {
    const [directory, own, other] = process.argv.slice(2);
    const pool = await Pool.connect("main", { directory });
    const placesActors = "isWorker" in (await import("plasmid-store/tasks"));
    await Host.create({ name: own, ...(placesActors && { cpus: 0 }) });
    await pool.store.putAsync(own, { name: own, pin: true, anywhere: true });
    const published = await pool.store.get(other, { anywhere: true });

    const far = { resources: { [other]: 1 } };
    // Message format 2, a collection, and an argument and a result that are too large to travel with the call.
    const rows = Array.from({ length: 100 }, (_, id) => ({ id, kind: "a repeated string" }));
    const samples = new Float64Array(10_000).fill(2);
    const { server, worker, args } = await pool.run(echo.with(far), rows, SharedMap.from({ a: [1] }), pool.store.put(samples));
    // This version stores these in format 3, although they are small enough to travel with the call.
    const { args: [compact] } = await pool.run(echo.with(far), SharedMap.from({ a: Object.freeze({ b: 1 }) }));
    console.log(JSON.stringify({
      published,
      server,
      worker,
      echoed: Bun.deepEquals([args[0], args[1].get("a"), args[2], compact.getIn("a", "b")], [rows, [1], samples, 1], true),
      error: await pool.run(fail.with(far)).catch(error => error.cause.name),
      attempts: await pool.run(flaky.with(far), directory + "/attempts").catch(() => readFileSync(directory + "/attempts").length),
      stream: await pool.store.get(await Array.fromAsync(count.with(far).submit(3))),
      actor: await (await Host.lookup(other)).server(),
      placed: placesActors ? await Host.create(far).then(host => host.server(), error => error.message) : "unsupported",
    }));
    await Bun.stdin.text();
  }`;

/** Runs a line of code with the store of a node, and prints its result. */
const STORE_APP = `
  import { connect } from "plasmid-store/cluster";
  import { SharedMap } from "plasmid-store/collections";
  using node = await connect("main", { directory: process.argv[2] });
  const { store } = node;
  for await (const line of console) console.log(JSON.stringify(await eval(line)));`;

/** Places an actor on the node that has an object. */
const ACTOR_APP = `
  import { actor, Pool } from "plasmid-store/tasks";
  const Mover = actor(import.meta, "Mover", class {});
  if (import.meta.main) {
    const pool = await Pool.connect("main", { directory: process.argv[2] });
    await Mover.create({ name: "mover", near: pool.store.parse(JSON.parse(process.argv[3])), restarts: 1 });
    console.log("placed");
    await Bun.stdin.text();
  }`;

/** Sends the other node a burst whose arguments and results exceed both stores. Prints the last byte of each result. */
const BURST_APP = `
  import { Pool, task } from "plasmid-store/tasks";
  const grow = task(import.meta, "grow", (frame, bytes) => new Uint8Array(bytes).fill(frame.at(-1)));
  if (import.meta.main) {
    await using pool = await Pool.connect("main", { directory: process.argv[2] });
    const far = grow.with({ resources: { [process.argv[3]]: 1 } });
    const call = async (_, i) => (await pool.run(far, new Uint8Array(2 ** 20).fill(i), 2 ** 20)).at(-1);
    console.log(JSON.stringify(await Promise.all(Array.from({ length: 40 }, call))));
  }`;

const PROGRAMS = {
  "burst.js": BURST_APP,
  "actor.js": ACTOR_APP,
  "cluster.js": CLUSTER_APP,
  "refs.js": REFS_APP,
  "tasks.js": TASKS_APP,
  "store.js": STORE_APP,
};

interface Node {
  /** The name of the resource that only this node has. */
  readonly resource: string;
  readonly checkout: string;
  readonly directory: string;
  readonly app: App;
  readonly server: ServeProcess;
}

for (const release of LATER_RELEASES) {
  describe.skipIf(!release.runs)(`a node of ${release.name} and one of this version`, () => {
    const installed = installForTests(release);

    // Without a tunnel, messages fall back to HTTP requests, so a working cluster does not prove that tunnels open.
    test("open tunnels to each other", async () => {
      const load = (file: string) => import(join(installed.path, "src", file));
      await using home = await LinkNode.start();
      const { LinkClient } = await load("cluster/link/link-client.ts");
      using oldClient = new LinkClient(home.address, { node: GUEST, secret: SECRET });
      await until(async () => (await oldClient.send("/echo", 1)) === 1 && home.inTunnels > 0);

      const serveTunnel = release.isAtLeast("0.4")
        ? (await load("cluster/link/tunnel-server.ts")).serveTunnel
        : (await load("cluster/link/channel-server.ts")).serveChannel;
      const options = release.isAtLeast("0.3")
        ? { upgrades: { serveTunnel, routeUpgrades: (await load("rpc/accept.ts")).routeUpgrades } }
        : { released: serveTunnel };
      await using oldHome = await LinkNode.start({}, options);
      using client = oldHome.client();
      await until(async () => (await client.send("/echo", 2)) === 2 && oldHome.inTunnels > 0);
    });

    const withDirectory = describe.skipIf(withoutDirectory);
    withDirectory("in one cluster", () => {
      const stack = new AsyncDisposableStack();
      /** Each node with the other one, starting with the release's. */
      let pairs: [own: Node, other: Node][];

      beforeAll(async () => {
        const redis = stack.use(await startDirectory());
        // Release 0.2 has fixed timeouts.
        const timeouts = release.isAtLeast("0.3") ? timeoutsEnv(PATIENT) : {};
        const start = async (checkout: string, resource: string): Promise<Node> => {
          const [app, stores] = [stack.use(createApp(checkout, PROGRAMS)), stack.use(new TestFolder())];
          const flags = [...clusterFlags(redis, app.path), "--capacity", "16MiB", "--workers", "1", "--allow-code"];
          flags.push("--modules", app.path, "--resources", `${resource}=1`);
          // A killed server leaves the bundles of other nodes in its temporary directory.
          const server = stack.use(await serve(checkout, stores.path, flags, { ...timeouts, TMPDIR: app.path }));
          return { resource, checkout, directory: stores.path, app, server };
        };
        const [old, current] = [await start(installed.path, "old"), await start(root, "new")];
        await untilJoined(old.server, current.server);
        pairs = [
          [old, current],
          [current, old],
        ];
      }, 60_000);
      afterAll(() => stack.disposeAsync());

      test("fetch, keep, release and free each other's objects", async () => {
        const homes = pairs.map(
          ([own, other]) =>
            new Child(own.app.command("refs.js", own.directory, other.directory, join(other.app.path, "refs.js")), env),
        );
        for (const home of homes) expect(await home.json<number>()).toBe(100_000);
      }, 60_000);

      if (release.isAtLeast("0.6")) {
        test("run each other's bursts", async () => {
          for (const [own, other] of pairs) {
            const client = new Child(own.app.command("burst.js", own.directory, other.resource), {
              ...env,
              TMPDIR: own.app.path,
            });
            expect(await client.json<number[]>()).toEqual(Array.from({ length: 40 }, (_, i) => i));
          }
        }, 60_000);
      }

      if (release.isAtLeast("0.4")) {
        test("change each other's layered collections, and fetch only the new layer", async () => {
          const [old, current] = pairs[0]!.map(node => new Child(node.app.command("store.js", node.directory), env));
          const run = async (child: Child, line: string) => JSON.parse(await child.ask(line)) as unknown;
          const rows = `SharedMap.from(Array.from({ length: 5000 }, (_, id) => [["row", id], Object.freeze({ id })]))`;
          for (const [writer, reader] of [
            [old!, current!],
            [current!, old!],
          ] as const) {
            const put = (child: Child, map: string) => run(child, `store.put(globalThis.map = ${map}).export()`);
            const get = (child: Child, ref: unknown) =>
              run(
                child,
                `store.get(store.parse("${ref}")).then(got => [(globalThis.map = got).size, got.get(["row", 7]), got.get(["new", 1]), got.has(["row", 2])])`,
              );
            const first = await put(writer, `${rows}.without([["row", 2]])`);
            await get(writer, first);
            expect(await get(reader, first)).toEqual([4999, { id: 7 }, null, false]);
            const second = await put(writer, `map.with([[["new", 1], "added"]])`);
            const sizes = "[...store.objects()].filter(({ bytes }) => bytes > 16_384).map(({ ref }) => String(ref))";
            const before = (await run(reader, sizes)) as string[];
            expect(await get(reader, second)).toEqual([5000, { id: 7 }, "added", false]);
            expect(before).not.toBeEmpty();
            expect(before).toContainValues((await run(reader, sizes)) as string[]);
            const third = await put(reader, `map.with([[["row", 7], "changed"]])`);
            expect(await get(writer, third)).toEqual([5000, "changed", "added", false]);
          }
        }, 60_000);
      }

      if (release.isAtLeast("0.3")) {
        test("run each other's tasks, call each other's actors and read each other's names", async () => {
          const clients = pairs.map(
            ([own, other]) => new Child(own.app.command("tasks.js", own.directory, own.resource, other.resource), env),
          );
          for (const [i, [own, other]] of pairs.entries()) {
            // Releases before 0.5 neither place actors nor host those of other nodes.
            const refusal = own.checkout === root ? expect.stringContaining("cannot host") : "unsupported";
            expect(await clients[i]!.json<unknown>()).toEqual({
              published: other.resource,
              server: other.server.child.pid,
              worker: join(other.checkout, "src/tasks/worker/main.ts"),
              echoed: true,
              error: "RangeError",
              attempts: 3,
              stream: [1, 2, 3],
              actor: other.server.child.pid,
              placed: release.isAtLeast("0.5") ? other.server.child.pid : refusal,
            });
          }
          if (!release.isAtLeast("0.5")) return;
          // Each lists the other, although 0.5 does not announce what is in use.
          const [old, current] = await Promise.all(
            pairs.map(async ([own]) => (await own.server.fetch("/v1/cluster")).json()),
          );
          expect(old).toMatchObject({ nodes: [{ isSelf: true }, { state: "active" }] });
          const used = release.isAtLeast("0.6") ? expect.any(Number) : null;
          expect(current).toMatchObject({ nodes: [{ isSelf: true }, { resources: { old: { used, total: 1 } } }] });
        }, 60_000);

        test("hand their objects over to each other when they are drained", async () => {
          for (const [own, other] of pairs) {
            const [writer, reader] = [own, other].map(
              node => new Child(node.app.command("store.js", node.directory), env),
            );
            writer!.send(`String(store.put("of ${own.resource}", { pin: true }))`);
            const ref = await writer!.line();
            await writer!.kill();
            const drain = async (method: string) =>
              (await (await own.server.fetch("/v1/cluster/drain", { method })).json()) as DrainStatus;
            await drain("POST");
            await until(async () => (await drain("GET")).state !== "draining");
            expect(await drain("GET")).toMatchObject({ state: "drained" });
            // Unlike a get, a peek cannot fetch the object from the drained node.
            reader!.send(`store.peek(store.parse(${ref}))`);
            expect(await reader!.json<unknown>()).toBe(`of ${own.resource}`);
            await reader!.kill();
            await drain("DELETE");
            await until(async () => {
              const { nodes } = (await (await other.server.fetch("/v1/cluster")).json()) as {
                nodes: { state: string }[];
              };
              return nodes.every(({ state }) => state === "active");
            });
          }
        }, 60_000);

        if (release.name === "0.5")
          test("do not call a drain safe if an actor's owner cannot say where it has gone", async () => {
            const [old, current] = pairs[0]!;
            const writer = new Child(current.app.command("store.js", current.directory), env);
            writer.send("String(store.put(1, { pin: true }))");
            await new Child(old.app.command("actor.js", old.directory, await writer.line()), env).line();
            const drain = async (method: string) =>
              (await (await current.server.fetch("/v1/cluster/drain", { method })).json()) as DrainStatus;
            await drain("POST");
            await until(async () => (await drain("GET")).state !== "draining");
            expect((await drain("GET")).actors).toMatchObject([{ type: "Mover", state: "unconfirmed" }]);
            await drain("DELETE");
          }, 60_000);
      } else {
        test("run their own tasks with each other's objects, and call each other's actors", async () => {
          for (const [own, other] of pairs) {
            const args = [own.directory, other.directory, join(other.app.path, "cluster.js"), other.resource];
            const client = new Child(own.app.command("cluster.js", ...args), env);
            expect(await client.json<unknown>()).toEqual([
              [own.server.child.pid, 10_000],
              expect.stringContaining(own.checkout === root ? "it runs another release" : 'needs 1 of "new"'),
              other.server.child.pid,
              true,
            ]);
          }
        }, 60_000);
      }
    });

    if (!release.isAtLeast("0.3")) {
      test.skipIf(withoutDirectory)(
        "a drain does not hand objects over to the old node, and fails if the old node holds a ref to one",
        async () => {
          await using redis = await startDirectory();
          using oldStores = new TestFolder();
          using newStores = new TestFolder();
          const flags = [...clusterFlags(redis, newStores.path), "--capacity", "16MiB", "--workers", "1"];
          await using _oldNode = await serve(installed.path, oldStores.path, [...flags, "--modules", oldStores.path]);
          await using node = await serve(root, newStores.path, [...flags, "--modules", newStores.path]);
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
    }
  });
}
