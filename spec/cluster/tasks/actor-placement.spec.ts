import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import {
  Actor,
  ActorDiedError,
  type ConnectedPool,
  Pool,
  TaskCancelledError,
  TaskError,
} from "../../../src/tasks/index.ts";
import { ACTOR_STOP_GRACE_MS } from "../../../src/tasks/timeouts.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { temporaryFolder } from "../../support/program.ts";
import { FOREVER_MS, until } from "../../support/until.ts";
import { linesOf } from "../../tasks/actor-classes.ts";
import { flaky, gated, gradient, Model, step, train, trainGiven } from "../../tasks/actor-programs.ts";
import { Clerks } from "../../tasks/closing-tasks.ts";
import { FAST_DEATH, failureOf, reportOf, TestCluster, type TestNode } from "../cluster.ts";
import { drainRequest, drainResult } from "../drain.ts";

const OPTIONS = ["--capacity", "32MiB", "--workers", "1", "--modules", join(root, "spec")];
const GPU = { resources: { gpu: 1 } };

let files: ReturnType<typeof temporaryFolder>;
beforeAll(() => {
  files = temporaryFolder("models");
});
afterAll(() => files[Symbol.dispose]());

const newFile = () => join(files.path, crypto.randomUUID());
const range = (length: number) => Array.from({ length }, (_, i) => i);
const connect = (node: TestNode) => Pool.connect("main", { directory: node.folder.path });
const errorOf = async (work: Promise<unknown>) => (await failureOf(work)).error as Error;

/** Starts n0 without GPUs, and a node with each of these numbers of them. */
async function startCluster(gpus: number[], options: Parameters<typeof TestCluster.start>[2] = {}) {
  await using onFailure = new AsyncDisposableStack();
  const cluster = onFailure.use(await TestCluster.start(1, OPTIONS, options));
  for (const [i, count] of gpus.entries())
    await cluster.add([...OPTIONS, "--resources", `gpu=${count}`, "--node-name", `n${i + 1}`]);
  await cluster.untilComplete();
  onFailure.move();
  return cluster;
}

describe.skipIf(withoutDirectory)("an actor on another node", () => {
  let cluster: TestCluster;
  let pool: ConnectedPool;
  beforeAll(async () => {
    // A disposal that waits for too much makes its test hang.
    cluster = await startCluster([1, 1], { timeouts: { ...DEFAULT_TIMEOUTS, closeMs: FOREVER_MS } });
    pool = await connect(cluster.nodes[0]!);
  }, 60_000);
  afterAll(async () => {
    await pool?.close();
    await cluster?.[Symbol.asyncDispose]();
  });
  const untilGone = () =>
    until(async () => (await Promise.all(cluster.nodes.map(reportOf))).every(({ actors }) => actors.length === 0));

  test("is placed by `resources` or `near`, and stays on its creator's node without either option", async () => {
    const log = newFile();
    await using plain = await Model.create({ args: [log] });
    const weights = pool.store.put(new Float64Array(100_000).fill(3));
    const models = await Promise.all([1, 2].map(() => Model.create({ args: [log, weights], ...GPU })));
    const places = await Promise.all([plain, ...models].map(model => model.place()));
    expect(places.map(({ node }) => node).sort()).toEqual(["n0", "n1", "n2"]);
    expect(places[1]).toMatchObject({ attempt: 1, resources: { gpu: [0] }, isRestart: false });
    expect((await Actor.list()).map(({ node }) => node)).toEqual([undefined, places[1]!.node, places[2]!.node]);
    expect(await models[0]!.scale(new Float64Array(50_000).fill(2))).toEqual(new Float64Array(50_000).fill(6));

    const waiting = Model.create({ args: [log], ...GPU });
    await until(async () => (await reportOf(cluster.nodes[0]!)).tasks.some(({ task }) => task === "Model"));
    await models[1]![Symbol.asyncDispose]();
    expect(linesOf(log)).toEqual([`disposed ${places[2]!.node}`]);
    await using third = await waiting;
    expect((await third.place()).node).toBe(places[2]!.node);
    await models[0]![Symbol.asyncDispose]();

    const near = pool.store.parse(cluster.nodes[2]!.store.put(new Uint8Array(100_000)).export());
    await using close = await Model.create({ args: [log], near });
    expect((await close.place()).node).toBe("n2");
  }, 60_000);

  test("does not wait for its own call when it disposes of itself", async () => {
    const clerk = await Clerks.create(GPU);
    await expect(clerk.resign(clerk)).rejects.toThrow("is gone");
    await untilGone();
  }, 60_000);

  test("reports why it cannot be created, and leaves nothing behind", async () => {
    const failed = await errorOf(Model.create({ args: [newFile(), new Float64Array()], ...GPU, restarts: 2 }));
    expect([failed.constructor, (failed.cause as Error).message]).toEqual([TaskError, "no weights"]);
    const lacking = await errorOf(Model.create({ args: [newFile()], resources: { tpu: 1 }, restarts: 2 }));
    expect(lacking.message).toContain('Actor "Model" needs 1 of "tpu", which no live node has');
    await untilGone();
  }, 60_000);

  test("takes calls from all nodes in each caller's order, and is not blocked by a pending argument", async () => {
    const count = scaled(50, 200);
    await using model = await Model.create({ args: [newFile()], ...GPU, name: "shared" });
    for (const node of cluster.nodes) {
      await using own = await connect(node);
      const found = await Model.lookup("shared", { pool: own });
      expect(["place" in found, Reflect.get(found, "onModuleInit")]).toEqual([true, undefined]);
      const before = (await found.get()).length;
      const gate = newFile();
      const calls = [found.apply(gated.with({ cpus: 0 }).submit(gate, -1)), ...range(count).map(i => found.apply(i))];
      expect(await own.run(gradient, found)).toBe(`after ${before}`);
      writeFileSync(gate, "");
      await Promise.all([...calls, found.apply(gradient.submit(found))]);
      await own.run(step, found);
      expect((await found.get()).slice(before, before + count + 1)).toEqual([-1, ...range(count)]);
      expect(await found.scale(new Float64Array(20_000).fill(1))).toEqual(new Float64Array(20_000).fill(2));
    }
    expect(await model.get()).toHaveLength(3 * (count + 3));
  }, 60_000);

  test("cancels calls with their subtasks, and keeps its queue when its process restarts", async () => {
    const [log, file] = [newFile(), newFile()];
    const model = await Model.create({ args: [log], ...GPU, restarts: 1 });
    const { node } = await model.place();
    const controller = new AbortController();
    const cancelled = errorOf(model.with({ signal: controller.signal }).run(file, newFile()));
    await until(() => linesOf(file).length > 0);
    controller.abort();
    expect(await cancelled).toBeInstanceOf(TaskCancelledError);
    await until(() => linesOf(file).at(-1) === "aborted");

    const [crashed, ...queued] = [errorOf(model.crash()), ...range(5).map(i => model.apply(i))];
    expect(await crashed).toBeInstanceOf(ActorDiedError);
    expect(await Promise.all(queued)).toEqual([1, 2, 3, 4, 5]);
    expect(await model.place()).toMatchObject({ node, attempt: 2, isRestart: true });
    const errors = await Promise.all([model.crash(), model.get(), model.get()].map(errorOf));
    for (const error of [...errors, await errorOf(model.get())]) expect(error.message).toContain("exit code 1");
    await untilGone();
  }, 60_000);

  test("stops when its last handle is gone, or an operator on its node stops it", async () => {
    const client = await connect(cluster.nodes[0]!);
    await Model.create({ args: [newFile()], ...GPU, restarts: 5 });
    await client.close();
    await untilGone();
    const model = await Model.create({ args: [newFile()], ...GPU, restarts: 5 });
    const node = cluster.nodes[Number((await model.place()).node!.slice(1))]!;
    const { id } = (await reportOf(cluster.nodes[0]!)).actors[0]!;
    expect((await reportOf(node)).actors).toMatchObject([{ id }]);
    await node.server.fetch(`/v1/stores/main/actors/${id}`, { method: "DELETE" });
    await untilGone();
    expect((await errorOf(model.get())).message).toContain("stopped by an operator");
  }, 60_000);

  test("stops when its handle is dropped or its caller dies, and does not hold up a retry", async () => {
    await using held = await Model.create({ args: [newFile()], ...GPU });
    await (await Model.create({ args: [newFile()], ...GPU })).get();
    await errorOf(pool.run(train, newFile(), newFile(), "crash"));
    expect(await pool.run(flaky.with(GPU))).toBe((await held.place()).node === "n1" ? "n2" : "n1");
  }, 60_000);

  test("stops when its caller on another node dies, unless that has passed on the result", async () => {
    const [shared, dropped, gate] = [newFile(), newFile(), newFile()];
    for (const log of [shared, dropped])
      await errorOf(pool.run(trainGiven.with(GPU), await Model.create({ args: [log] }), log, gate, log === shared));
    await until(() => {
      Bun.gc(true);
      return linesOf(dropped).join().includes("disposed");
    });
    expect(linesOf(shared).join()).not.toContain("disposed");
    writeFileSync(gate, "");
    await untilGone();
  }, 60_000);

  test("moves off a draining node only if `restarts` allows it, and the move fails no call", async () => {
    const log = newFile();
    const half = { args: [log] as [string], resources: { gpu: 0.5 } };
    const near = pool.store.parse(cluster.nodes[1]!.store.put(new Uint8Array(100_000)).export());
    await using moving = await Model.create({ ...half, near, restarts: 1, name: "moving" });
    await using staying = await Model.create({ ...half, near });
    const gate = newFile();
    const calls = [moving.infer("first", 1, gate), ...range(20).map(i => moving.infer(`later${i}`, i))];
    await until(() => linesOf(log).length > 0);
    await drainRequest(cluster.nodes[1]!, "POST");
    await until(async () => (await drainRequest(cluster.nodes[1]!, "GET")).detail !== undefined);
    writeFileSync(gate, "");
    expect(await Promise.all(calls)).toEqual([2, ...range(20).map(i => 2 * i)]);
    expect(linesOf(log)).toEqual(["first n1", "disposed n1", ...range(20).map(i => `later${i} n2`)]);
    expect(await drainResult(cluster.nodes[1]!)).toMatchObject({ state: "drained", actors: [{ type: "Model" }] });
    expect(await (await Model.lookup("moving")).place()).toMatchObject({ node: "n2", attempt: 2, isRestart: true });
    expect((await staying.place()).node).toBe("n1");
    await cluster.nodes[1]!.stop();
    expect(await errorOf(staying.place())).toBeInstanceOf(ActorDiedError);
  }, 60_000);

  test("stops with the node that has created it", async () => {
    const log = newFile();
    await Model.create({ args: [log], ...GPU, restarts: 5, name: "detached", detached: true });
    await cluster.nodes[0]!.stop();
    await until(() => linesOf(log).at(-1) === "disposed n2");
  }, 60_000);
});

test.skipIf(withoutDirectory)(
  "inference on three nodes gets every result by retrying, while one node dies and another is drained",
  async () => {
    await using cluster = await startCluster([1, 1, 1], { timeouts: FAST_DEATH });
    await using pool = await connect(cluster.nodes[0]!);
    const log = newFile();
    const weights = pool.store.put(new Float64Array(100_000).fill(3));
    const options = { args: [log, weights] as [string, typeof weights], ...GPU, restarts: Infinity };
    const models = await Promise.all(range(3).map(() => Model.create(options)));
    await cluster.add([...OPTIONS, "--resources", "gpu=2", "--node-name", "spare"]);
    const results = new Map<number, number>();
    let [next, attempts, retries, isEnough] = [0, 0, 0, false];
    const infer = async (model: (typeof models)[number], x: number): Promise<unknown> =>
      // Every other result is too large to travel with its report.
      (x % 2 ? model.infer(`call${attempts++}`, x) : model.scale(new Float64Array(5000).fill(x))).then(
        value => results.set(x, typeof value === "number" ? value : value[4999]!),
        error => retry(error, model, x),
      );
    const retry = (error: unknown, model: (typeof models)[number], x: number) =>
      error instanceof ActorDiedError && ++retries ? infer(model, x) : Promise.reject(error);
    const clients = [...models, ...models, ...models].map(async model => {
      while (!isEnough) await infer(model, next++);
    });
    const nodesOf = async () => (await Promise.all(models.map(model => model.place()))).map(({ node }) => node).sort();
    expect(await nodesOf()).toEqual(["n1", "n2", "n3"]);
    // The clients may all be between two calls when the node dies, so another actor there has a call that must fail.
    const near = pool.store.parse(cluster.nodes[1]!.store.put(new Uint8Array(2 << 20)).export());
    const held = await Model.create({ args: options.args, near, restarts: Infinity });
    const x = next++;
    const interrupted = held.infer("held", x, newFile()).catch(error => retry(error, held, x));
    await until(() => results.size > 30 && linesOf(log).includes("held n1"));
    await cluster.nodes[1]!.kill();
    await drainRequest(cluster.nodes[2]!, "POST");
    await interrupted;
    await held[Symbol.asyncDispose]();
    await until(async () => String((await Actor.list()).map(({ node }) => node).sort()) === "n3,spare,spare");
    expect(await nodesOf()).toEqual(["n3", "spare", "spare"]);
    expect(await drainResult(cluster.nodes[2]!)).toMatchObject({ state: "drained", actors: [] });
    isEnough = true;
    await Promise.all(clients);
    expect(range(next).map(x => results.get(x))).toEqual(range(next).map(x => 3 * x));
    const started = linesOf(log).flatMap(line => (line.startsWith("call") ? line.split(" ", 1) : []));
    expect(new Set(started).size).toBe(started.length);
    expect(retries).toBeGreaterThan(0);
  },
  120_000,
);

test.skipIf(withoutDirectory)(
  "a stopping node lets its actor's running call finish, and later calls run on the actor's new node",
  async () => {
    await using cluster = await startCluster([1, 1]);
    await using _pool = await connect(cluster.nodes[0]!);
    const [log, gate] = [newFile(), newFile()];
    await using model = await Model.create({ args: [log], ...GPU, restarts: 1 });
    const node = cluster.nodes[Number((await model.place()).node!.slice(1))]!;
    const running = model.infer("running", 1, gate);
    await until(() => linesOf(log).length > 0);
    const stopped = node.stop();
    await node.server.logged("stopping");
    const later = model.infer("later", 2);
    await Bun.sleep(1.5 * ACTOR_STOP_GRACE_MS);
    writeFileSync(gate, "");
    expect(await Promise.all([running, later])).toEqual([2, 4]);
    await stopped;
  },
  120_000,
);

test.skipIf(withoutDirectory)(
  "a node that was cut off stops its instance, which gets no more calls",
  async () => {
    await using cluster = await startCluster([1, 1], { timeouts: FAST_DEATH, isSeparated: true });
    await using _pool = await connect(cluster.nodes[0]!);
    const [log, gate] = [newFile(), newFile()];
    await using model = await Model.create({ args: [log], ...GPU, restarts: 1 });
    const { node: name } = await model.place();
    const node = cluster.nodes[Number(name!.slice(1))]!;
    const [running, queued] = [errorOf(model.infer("running", 1, gate)), model.infer("queued", 2)];
    await until(() => linesOf(log).length > 0);
    if (cluster.network === undefined) node.server.child.kill("SIGSTOP");
    else cluster.network.unplug(node.host!);
    expect(await running).toBeInstanceOf(ActorDiedError);
    expect(await queued).toBe(4);
    if (cluster.network === undefined) node.server.child.kill("SIGCONT");
    else cluster.network.plug(node.host!);
    await until(async () => (await reportOf(node)).actors.length === 0 && linesOf(log).length === 3);
    const other = name === "n1" ? "n2" : "n1";
    expect(await model.infer("later", 3)).toBe(6);
    expect(linesOf(log)).toEqual([`running ${name}`, `queued ${other}`, `disposed ${name}`, `later ${other}`]);
  },
  120_000,
);

test.skipIf(withoutDirectory)(
  "an operator sees an actor lose its node, wait for another, and have nowhere to go",
  async () => {
    await using cluster = await startCluster([1], { timeouts: FAST_DEATH });
    const [home, first] = cluster.nodes as [TestNode, TestNode];
    await using _pool = await connect(home);
    const view = async () => (await (await home.server.fetch("/v1/cluster")).json()) as { deadNodes: unknown[] };
    const add = (name: string, options = OPTIONS) =>
      cluster.add([...options, "--resources", "gpu=1", "--node-name", name]);
    await using model = await Model.create({ args: [newFile()], ...GPU, restarts: 3, name: "big" });
    await until(async () => (await home.connection.nodes())[1]!.resources!.gpu!.used === 1);
    expect((await home.connection.nodes())[1]!.workers).toEqual({ used: 0, total: 1 });

    expect((await reportOf(first)).actors).toMatchObject([{ name: "big" }]);

    await first.kill();
    await until(async () => (await reportOf(home)).tasks.length > 0);
    const note = 'node n1 has left; waits for a node that has 1 of "gpu"';
    expect(await reportOf(home)).toMatchObject({ waiting: 1, actors: [{ state: "waiting", pid: 0, note }] });
    expect((await view()).deadNodes).toMatchObject([{ name: "n1" }]);
    const rebooted = await add("n1");
    expect(await model.place()).toMatchObject({ node: "n1", attempt: 2 });
    expect(await reportOf(home)).toMatchObject({ waiting: 0, actors: [{ state: "running", node: "n1" }] });
    expect((await view()).deadNodes).toEqual([]);
    await home.server.logged("actor restarted");
    expect(home.server.log).toMatch(/actor died .*actor="big" .*node="n1" .*willRestart=true/);

    // This node has room, but not the code.
    await add("bare", [...OPTIONS.slice(0, -1), files.path]);
    await until(async () => (await rebooted.connection.nodes()).length === 3);
    await drainRequest(rebooted, "POST");
    expect(await drainResult(rebooted)).toMatchObject({
      state: "drained",
      actors: [{ name: "big", state: "waiting" }],
    });
    await drainRequest(rebooted, "DELETE");
    expect(await model.place()).toMatchObject({ node: "n1", attempt: 3 });
  },
  120_000,
);

test.skipIf(withoutDirectory).each(["before", "during"])(
  "a drain lists an actor that has stopped because its owner was paused %s it",
  async when => {
    await using cluster = await startCluster([1], { timeouts: FAST_DEATH });
    const [home, host] = cluster.nodes as [TestNode, TestNode];
    await using _pool = await connect(home);
    await using model = await Model.create({ args: [newFile()], ...GPU, restarts: 3, name: "big" });
    const drain = () => drainRequest(host, "POST").then(() => drainResult(host));
    if (when === "during") expect((await drain()).actors).toMatchObject([{ name: "big" }]);

    home.server.child.kill("SIGSTOP");
    try {
      await host.server.logged("node died");
      await until(async () => (await reportOf(host)).actors.length === 0);
      expect((await drain()).actors).toMatchObject([{ name: "big", state: "unconfirmed" }]);
    } finally {
      home.server.child.kill("SIGCONT");
    }
    await until(async () => (await drain()).actors[0]?.state === "waiting");
    await drainRequest(host, "DELETE");
    expect(await model.place()).toMatchObject({ node: "n1" });
  },
  120_000,
);
