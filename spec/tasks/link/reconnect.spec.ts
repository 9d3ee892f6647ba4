import { expect, spyOn, test } from "bun:test";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createConnection, createServer } from "node:net";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { InvalidArgumentError, NodeUnavailableError, ObjectLostError } from "../../../src/base/errors.ts";
import { Store } from "../../../src/index.ts";
import type { HostReport } from "../../../src/server/tasks/host-report.ts";
import { ActorDiedError, type ConnectOptions, Pool, TaskCancelledError, task } from "../../../src/tasks/index.ts";
import { PATIENT, reportOf, TestCluster, TestNode } from "../../cluster/cluster.ts";
import { patiently, StuckLock } from "../../paused/injector.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { outputOf } from "../../support/child-output.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../defined.ts";

const ARGS = ["--capacity", "16MiB", "--modules", join(root, "spec", "tasks"), "--allow-code"];

/** Starts a server with one worker, and connects a pool to it. */
async function connect(options: ConnectOptions = {}) {
  const stack = new AsyncDisposableStack();
  const directory = stack.use(new TestFolder()).path;
  const files = stack.use(temporaryFolder("reconnect")).path;
  const start = async (workers = 1) => {
    app.server = stack.use(await ServeProcess.start(directory, [...ARGS, "--workers", String(workers)]));
  };
  const app = {
    directory,
    gate: join(files, "gate"),
    log: join(files, "log"),
    server: undefined as unknown as ServeProcess,
    start,
    async kill() {
      await app.server[Symbol.asyncDispose]();
      await until(() => !pool.isConnected);
    },
    /** Waits until the server has this many unfinished tasks. */
    has: (count: number) =>
      until(async () => {
        const { waiting, running } = (await (await app.server.fetch("/v1/stores/main/tasks")).json()) as HostReport;
        return waiting + running === count && running > 0;
      }),
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
  await start();
  const pool = stack.use(await Pool.connect("main", { directory, ...options }));
  return Object.assign(app, { pool });
}

const errorOf = (work: Promise<unknown>) => work.catch(error => error) as Promise<Error>;
const runsIn = (log: string) => (existsSync(log) ? readFileSync(log, "utf8").length : 0);

test("an idempotent task also runs again if the store's lock is stuck when its server dies", async () => {
  await using app = await connect({ lockTimeout: 200 });
  const running = tasks.gatedAgain.submit(app.gate, "first");
  await app.has(1);
  const lock = new StuckLock(app.pool.store, app.directory);
  lock.pause();
  await app.kill();
  lock.resume();
  writeFileSync(app.gate, "");
  await app.start();
  expect(await patiently(() => app.pool.get(running, { timeout: 20_000 }))).toBe("first");
}, 60_000);

test("after kill -9, idempotent tasks run again, the others fail, and new calls wait", async () => {
  await using app = await connect();
  const { pool, gate, log } = app;
  const finished = await pool.get(tasks.markAgain.submit(log));
  const counter = await tasks.Counter.create({ name: "counter", detached: true });
  const running = tasks.gatedAgain.submit(gate, "first");
  const dependent = tasks.gatedAgain.submit(gate, running);
  const mapped = pool.map(tasks.patiently, [1, 2, 3, 4, 5]);
  tasks.markAgain.submit(log)[Symbol.dispose]();
  const once = tasks.mark.submit(log);
  const stream = tasks.numbers.submit(3);
  const cancelled = tasks.markAgain.submit(log);
  await app.has(8);
  await app.kill();

  expect((await errorOf(pool.get(once))).message).toMatch(/server unless it is idempotent/);
  expect(await errorOf(Array.fromAsync(stream))).toBeInstanceOf(ObjectLostError);
  pool.cancel(cancelled);
  expect(await errorOf(pool.get(cancelled))).toBeInstanceOf(TaskCancelledError);
  const aborted = errorOf(pool.run(tasks.mark.with({ signal: AbortSignal.timeout(1) }), log));
  expect(await aborted).toBeInstanceOf(TaskCancelledError);
  const added = pool.run(tasks.add, 1, 2);
  const numbers = Array.fromAsync(tasks.numbers.submit(3), ref => pool.get(ref));
  const stale = errorOf(counter.add(1));
  const created = tasks.Counter.create({ name: "counter", args: [5] });
  writeFileSync(gate, "");
  await app.start(2);

  expect(await pool.store.get([running, dependent])).toEqual(["first", "first"]);
  expect([finished, await mapped, await added, await numbers]).toEqual([1, [1, 2, 3, 4, 5], 3, [0, 1, 2]]);
  expect(await stale).toBeInstanceOf(ActorDiedError);
  expect((await stale).message).toMatch(/server has restarted/);
  expect(await (await created).add(1)).toBe(6);
  await until(() => pool.progress().done === 17);
  expect(pool.progress()).toEqual({ waiting: 0, running: 0, done: 17, failed: 3 });
  expect([runsIn(log), pool.workers, pool.isConnected]).toEqual([2, 2, true]);
});

test("after SIGTERM, running tasks finish with their subtasks, and queued idempotent ones move on", async () => {
  await using app = await connect();
  const { pool, gate, log } = app;
  const parent = tasks.gatedParent.submit(gate);
  await app.has(3);
  const queued = Array.from({ length: 1500 }, (_, i) => tasks.gatedAgain.submit(gate, `item ${i}`));
  const [once, cancelled] = [tasks.mark.submit(log), tasks.markAgain.submit(log)];
  await app.has(1505);
  app.server.child.kill("SIGTERM");
  await until(() => !pool.isConnected);
  const late = tasks.mark.submit(log);
  pool.cancel(cancelled);
  writeFileSync(gate, "");
  expect(await pool.get(parent)).toEqual(["a", "b"]);
  expect(await app.server.child.exited).toBe(0);
  for (const ref of [once, cancelled]) expect(await errorOf(pool.get(ref))).toBeInstanceOf(TaskCancelledError);
  await app.start();
  expect(await pool.store.get(queued)).toEqual(queued.map((_, i) => `item ${i}`));
  expect([await pool.get(late), runsIn(log)]).toEqual([1, 1]);
  await until(() => pool.progress().done === 1504);
  expect(pool.progress()).toEqual({ waiting: 0, running: 0, done: 1504, failed: 0 });
});

test("a call waits only for reconnectTimeout, but the pool reconnects later too", async () => {
  await using app = await connect({ reconnectTimeout: 100, queue: 1 });
  const { pool } = app;
  const running = pool.run(tasks.gatedAgain, app.gate, "never");
  await app.has(1);
  const calls = [running, pool.run(tasks.add, 1, 2), pool.map(tasks.sleep, [1])].map(errorOf);
  await app.kill();
  for (const error of await Promise.all([...calls, errorOf(pool.trace()), errorOf(tasks.Counter.lookup("any"))])) {
    expect(error).toBeInstanceOf(NodeUnavailableError);
    expect(error.message).toMatch(/server has stopped, and .+ waited 100 ms/);
  }
  await app.start();
  await until(() => pool.isConnected);
  expect(await pool.run(tasks.add, 1, 2)).toBe(3);
  await expect(Pool.connect("main", { reconnectTimeout: -1 })).rejects.toThrow(InvalidArgumentError);
});

test("a task that keeps killing its server is resubmitted only `retries` times", async () => {
  await using app = await connect();
  const failure = errorOf(app.pool.run(tasks.killsHost));
  await app.server.child.exited;
  await app.start();
  expect((await failure).message).toMatch(/server died 2 times while it had task "killsHost"/);
});

test("closing a pool during an outage cancels its calls for other readers", async () => {
  await using app = await connect();
  using other = Store.open("main", { directory: app.directory });
  const sent = tasks.gatedAgain.submit(app.gate, "never");
  await app.has(1);
  await app.kill();
  const refs = [sent, tasks.add.submit(1, 2)].map(ref => other.parse(String(ref)));
  await app.pool.close({ drain: false });
  for (const ref of refs) expect(await errorOf(other.get(ref))).toBeInstanceOf(TaskCancelledError);
  expect(() => tasks.add.with({ pool: app.pool }).submit(1, 2)).toThrow(/pool is closed/);
});

test.each([
  ["deleted", (directory: string) => rmSync(directory, { recursive: true })],
  ["destroyed", (directory: string) => Store.destroy("main", { directory })],
])("a pool moves to the new store if its own was %s", async (_, remove) => {
  using warning = spyOn(process, "emitWarning").mockImplementation(() => undefined);
  await using app = await connect();
  const { pool } = app;
  const sent = task(import.meta, "sent", (value: number) => value + 1, { code: true });
  expect(await pool.run(sent, 1)).toBe(2);
  using old = pool.store;
  const running = errorOf(pool.run(tasks.gatedAgain, app.gate, "never"));
  await app.has(1);
  await app.kill();
  remove(app.directory);
  await app.start();
  expect((await running).message).toMatch(/store was recreated|was destroyed/);
  await until(() => pool.isConnected);
  expect(pool.store).not.toBe(old);
  expect([await pool.run(sent, 2), await pool.run(tasks.patiently, 1)]).toEqual([3, 1]);
  expect(warning.mock.calls.join()).toMatch(/has recreated the store "main"/);
});

test.skipIf(withoutDirectory)(
  "a restart of its own node leaves a client its tasks and actors on other nodes",
  async () => {
    using files = temporaryFolder("reconnect");
    const [gate, log] = [join(files.path, "gate"), join(files.path, "log")];
    await using cluster = await TestCluster.start(0);
    // The way of the client's node to the directory. While `mayJoin` is pending, it holds back a registration.
    let mayJoin: Promise<unknown> = Promise.resolve();
    await using _proxy = createServer(node => {
      const directory = createConnection(cluster.directory.socket);
      let sent: Promise<unknown> = Promise.resolve();
      node.on("data", bytes => {
        if (bytes.includes("REPLACED")) sent = sent.then(() => mayJoin);
        sent = sent.then(() => void directory.write(bytes));
      });
      for (const socket of [node, directory]) socket.on("error", () => {}).on("close", () => node.destroy());
      node.on("close", () => directory.destroy());
      directory.pipe(node);
    })
      .listen(`${cluster.directory.socket}-proxy`)
      .unref();
    await using home = new TestNode({ url: `${cluster.directory.url}-proxy` }, [...ARGS, "--workers", "1"], {
      timeouts: PATIENT,
    });
    await home.start();
    await home.connect();
    const other = await cluster.add([...ARGS, "--workers", "1", "--resources", "other=1"]);
    await until(async () => (await home.connection.nodes()).length === 2);
    await using remote = await Pool.connect("main", { directory: other.folder.path });
    await tasks.Counter.create({ name: "far", args: [5], pool: remote });
    await using pool = await Pool.connect("main", { directory: home.folder.path });
    const counter = await tasks.Counter.lookup("far");
    const there = { resources: { other: 1 } };
    const finished = tasks.markAgain.with(there).submit(log);
    await until(() => pool.progress().done === 1);
    const running = tasks.gatedAgain.with(there).submit(gate, "again");
    await until(async () => (await reportOf(other)).running === 1);
    await home.kill();
    // Let the client reach the new server before that can join the cluster.
    using opens = spyOn(Store, "open");
    mayJoin = until(() => opens.mock.calls.length > 0);
    await home.start();
    writeFileSync(gate, "");
    expect([await pool.get(running), await pool.get(finished), runsIn(log)]).toEqual(["again", 1, 1]);
    expect(await counter.add(1)).toBe(6);
  },
  60_000,
);

test("a program that never closes its pool exits once its server is gone and its calls have expired", async () => {
  await using app = await connect();
  const program = [process.execPath, join(import.meta.dir, "../client.ts"), app.directory, "outage"];
  await using child = Bun.spawn(program, { stdio: ["ignore", "pipe", "inherit"] });
  await app.has(1);
  await app.kill();
  expect([(await outputOf(child)).stdout, await child.exited]).toEqual(["NodeUnavailableError\n", 0]);
});
