import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { InvalidArgumentError, Store, TimedOutError } from "../../../src/index.ts";
import { useClock } from "../../../src/runtime/time/clock.ts";
import { realClock } from "../../../src/runtime/time/real-clock.ts";
import {
  Actor,
  ActorDiedError,
  type ConnectedPool,
  Pool,
  type PoolOptions,
  TaskCancelledError,
  TaskError,
  TaskQueueFullError,
} from "../../../src/tasks/index.ts";
import { ACTOR_STOP_GRACE_MS, ARGUMENT_SPACE_TIMEOUT_MS, RETRY_DELAY_MS } from "../../../src/tasks/timeouts.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { collected } from "../../store/fresh.ts";
import { scaled } from "../../support/long.ts";
import { temporaryFolder } from "../../support/program.ts";
import { ownTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/until.ts";
import { linesOf } from "../actor-classes.ts";
import {
  Database,
  Delegator,
  flood,
  floodAndRecord,
  gated,
  gradient,
  Model,
  Params,
  recorded,
  step,
  units,
} from "../actor-programs.ts";

let files: ReturnType<typeof temporaryFolder>;
let stores: TestFolder;
beforeAll(() => {
  files = temporaryFolder("actors");
  stores = new TestFolder();
});
afterAll(() => {
  files[Symbol.dispose]();
  stores[Symbol.dispose]();
});

const MAX_OBJECTS = scaled(1024, 4096);
const GPU = { resources: { gpu: 1 } };

const newFile = () => join(files.path, crypto.randomUUID());
const touch = (file: string) => writeFileSync(file, "");
const range = (length: number) => Array.from({ length }, (_, i) => i);
const errorOf = (work: Promise<unknown>) =>
  work.then(
    () => undefined,
    error => error,
  );
const open = (options: PoolOptions) =>
  Pool.open(crypto.randomUUID(), {
    capacity: "16MiB",
    maxObjects: MAX_OBJECTS,
    resources: { gpu: 2 },
    lifetime: "last-close",
    directory: stores.path,
    ...options,
  });
const connect = (queue?: number) => Pool.connect("main", { directory: stores.path, ...(queue && { queue }) });

describe.each(["a pool", "a pool without workers", "a server"])("in %s", kind => {
  let server: ServeProcess | undefined;
  let pool: Pool | ConnectedPool;
  beforeAll(async () => {
    const work = ["--workers", "2", "--resources", "gpu=2", "--modules", join(import.meta.dir, "..")];
    if (kind === "a server") {
      Store.open("main", { capacity: "16MiB", maxObjects: MAX_OBJECTS, directory: stores.path }).close();
      server = await ServeProcess.start(stores.path, work);
    }
    pool = server === undefined ? await open({ workers: kind === "a pool" ? 2 : 0 }) : await connect();
  });
  afterAll(async () => {
    await pool.close();
    await server?.[Symbol.asyncDispose]();
  });

  test("a call that waits for an argument holds up only the later calls of its caller", async () => {
    await using params = await Params.create();
    expect(await params.apply(gradient.submit(params))).toBe(1);
    expect(await pool.run(step, params)).toBe(2);
    const gate = newFile();
    const [first, second] = [params.apply(gated.with({ cpus: 0 }).submit(gate, "first")), params.apply("second")];
    expect(await pool.run(gradient, params)).toBe("after 2");
    const cancelled = params.call.apply("cancelled");
    pool.cancel(cancelled);
    expect(await errorOf(pool.get(cancelled))).toBeInstanceOf(TaskCancelledError);
    touch(gate);
    await Promise.all([first, second]);
    expect(await params.get()).toEqual(["after 0", "after 1", "first", "second"]);
  });

  test("a call that times out while it waits for an argument lets the next one run", async () => {
    await using params = await Params.create();
    const gate = newFile();
    const late = errorOf(params.with({ timeout: 20 }).apply(gated.submit(gate, "late")));
    expect(await params.apply("next")).toBe(1);
    expect(await late).toBeInstanceOf(TaskCancelledError);
    touch(gate);
  });

  test("getSync returns the result of a call, also of one that is held back or waits for an argument", async () => {
    await using params = await Params.create();
    expect(pool.store.getSync(params.call.apply("first"))).toBe(1);
    const refs = range(MAX_OBJECTS / 4).map(i => params.call.apply(i));
    try {
      expect(pool.store.getSync(refs.at(-1)!)).toBe(refs.length + 1);
    } catch (error) {
      // The calls ahead of it may overflow the socket's buffer.
      expect([kind, String(error)]).toEqual(["a server", expect.stringContaining("cannot be sent to the server")]);
      await pool.get(refs.at(-1)!);
    }
    expect(pool.store.getSync(params.call.apply(params.call.apply(0)))).toBe(refs.length + 3);
    for (const ref of refs) ref[Symbol.dispose]();
  });

  test("a backlog of calls leaves room for other work, and stays in order", async () => {
    await using params = await Params.create();
    await using other = await Params.create();
    const gate = newFile();
    const count = 3 * MAX_OBJECTS;
    const calls = [params.wait(gate), other.wait(gate), ...range(count).map(i => params.apply(i))];
    const refs = range(MAX_OBJECTS / 4).map(i => other.call.apply(i));
    expect((await Actor.list()).reduce((sum, { calls }) => sum + calls, 0)).toBeLessThan(MAX_OBJECTS / 4);
    expect(await pool.map(units, range(200) as never[])).toHaveLength(200);
    pool.cancel(refs.pop()!);
    touch(gate);
    await Promise.all(calls);
    expect([await params.get(), await other.get()]).toEqual([range(count), range(refs.length)]);
    for (const ref of refs) ref[Symbol.dispose]();
  });

  test("calls that return refs are refused before they fill the object table", async () => {
    await using params = await Params.create();
    const gate = newFile();
    const refs: Disposable[] = [params.call.wait(gate)];
    expect(() => range(MAX_OBJECTS).map(i => refs.push(params.call.apply(i)))).toThrow(TaskQueueFullError);
    expect(refs.length).toBeGreaterThanOrEqual(MAX_OBJECTS / 2);
    expect(await pool.run(gated, files.path, 1)).toBe(1);
    touch(gate);
    expect(await params.get()).toHaveLength(refs.length - 1);
    for (const ref of refs) ref[Symbol.dispose]();
  });

  test("the calls that a task has made are sent before its result appears", async () => {
    // The worker would wait only 100 ms for this process to collect the refs of earlier tests.
    const ownRefs = () => pool.store.holders().find(({ pid }) => pid === process.pid)?.handledCount ?? 0;
    await collected(() => ownRefs() < MAX_OBJECTS / 16);
    await using params = await Params.create();
    const gate = newFile();
    const waiting = params.wait(gate);
    await pool.run(flood, params, MAX_OBJECTS / 4);
    await until(async () => (await Actor.list())[0]!.calls > MAX_OBJECTS / 4);
    touch(gate);
    await waiting;
    expect(await params.get()).toEqual(range(MAX_OBJECTS / 4));
  });

  test("a task that makes more calls than the object table holds returns once they have been sent", async () => {
    await using params = await Params.create();
    const gate = newFile();
    const waiting = params.wait(gate);
    const flooded = pool.run(flood, params, MAX_OBJECTS, false);
    await until(async () => (await Actor.list())[0]!.calls > MAX_OBJECTS / 4);
    expect(await pool.map(units, range(20) as never[])).toHaveLength(20);
    touch(gate);
    expect(await flooded).toEqual({ count: MAX_OBJECTS });
    await waiting;
    await until(async () => (await params.get()).length === MAX_OBJECTS);
    expect(await params.get()).toEqual(range(MAX_OBJECTS));
  });

  // A call takes two entries, so the last free one is that of its arguments for one of these counts.
  test.each([0, 1])("held calls wait for entries if other objects fill the table (%d)", async more => {
    await using params = await Params.create();
    const others = pool.store.putMany(range(MAX_OBJECTS / 2 + more));
    const gate = newFile();
    const waiting = params.wait(gate);
    const flooded = pool.run(flood, params, MAX_OBJECTS / 2, false);
    await until(() => pool.store.stats().objects > MAX_OBJECTS - 16);
    touch(gate);
    await Promise.all([flooded, waiting]);
    for (const ref of others) pool.store.free(ref);
    for (const ref of others) ref[Symbol.dispose]();
    await until(async () => (await params.get()).includes(MAX_OBJECTS / 2 - 1));
    expect(await params.get()).toEqual(range(MAX_OBJECTS / 2));
  });

  test("disposing of an actor rejects all held calls, even more than fit in the object table", async () => {
    const params = await Params.create();
    const calls = [params.wait(newFile()), ...range(2 * MAX_OBJECTS).map(i => params.apply(i))].map(errorOf);
    using _ = ownTimeouts({ closeMs: 20 });
    await expect(params[Symbol.asyncDispose]()).rejects.toMatchObject({ count: calls.length });
    expect(await pool.run(units)).toEqual({});
    expect(new Set((await Promise.all(calls)).map(error => error.constructor))).toEqual(new Set([ActorDiedError]));
  });

  test.each(["times out", "is disposed", "dies"])("the subtasks of a call are cancelled if it %s", async how => {
    await using delegator = await Delegator.create();
    const [file, gate, pid] = [newFile(), newFile(), await delegator.pid()];
    const controller = new AbortController();
    const failed = errorOf(delegator.with({ signal: controller.signal }).run(file, gate));
    await until(() => linesOf(file).length > 0);
    using _ = ownTimeouts({ closeMs: 20 });
    if (how === "times out") controller.abort();
    else if (how === "dies") process.kill(pid, "SIGKILL");
    else await expect(delegator[Symbol.asyncDispose]()).rejects.toMatchObject({ count: 1 });
    expect(await failed).toBeInstanceOf(how === "times out" ? TaskCancelledError : ActorDiedError);
    await until(() => linesOf(file).at(-1) === "aborted");
  });

  test("a subtask whose call has returned outlives its actor", async () => {
    const delegator = await Delegator.create();
    const gate = newFile();
    const { ref } = await delegator.start(newFile(), gate);
    await delegator[Symbol.asyncDispose]();
    touch(gate);
    expect(await pool.get(ref)).toBe("finished");
  });

  test("actors hold their resources for life, also across a restart", async () => {
    const first = await Model.create({ args: [newFile()], ...GPU, restarts: 1 });
    await using second = await Model.create({ args: [newFile()], ...GPU });
    expect([(await first.place()).resources, (await second.place()).resources]).toEqual([{ gpu: [0] }, { gpu: [1] }]);
    let isCreated = false;
    const third = Model.create({ args: [newFile()], ...GPU }).finally(() => (isCreated = true));
    expect(await pool.run(units)).toEqual({});
    expect(await errorOf(first.crash())).toBeInstanceOf(ActorDiedError);
    expect(await first.place()).toMatchObject({ attempt: 2, resources: { gpu: [0] }, isRestart: true });
    expect(isCreated).toBe(false);
    await first[Symbol.asyncDispose]();
    expect((await (await third).place()).resources).toEqual({ gpu: [0] });
    await (await third)[Symbol.asyncDispose]();
    const error = await errorOf(Model.create({ args: [newFile(), new Float64Array()], ...GPU }));
    expect([error.constructor, error.cause.message]).toEqual([TaskError, "no weights"]);
    expect(await pool.run(units.with(GPU))).toEqual({ gpu: [0] });
  });

  if (kind === "a pool without workers") return;

  test("tasks cannot use an actor's cpus, and a task that waits for them does not block other tasks", async () => {
    const model = await Model.create({ args: [newFile()], cpus: 1 });
    const wide = units.with({ cpus: 2 }).submit();
    expect(await pool.map(units, range(20) as never[])).toHaveLength(20);
    expect((await pool.store.wait([wide], { timeout: 0 })).ready).toEqual([]);
    await model[Symbol.asyncDispose]();
    await pool.get(wide);
    for (const options of [{ cpus: 3 }, { resources: { tpu: 1 } }, { cpus: -1 }, { near: 1 as never }])
      expect(await errorOf(Model.create({ args: [newFile()], ...options }))).toBeInstanceOf(InvalidArgumentError);
  });

  test("restarts back off, and calls get the constructor's error as their cause", async () => {
    using _quiet = spyOn(process, "emitWarning").mockImplementation(() => undefined);
    const [log, down] = [newFile(), newFile()];
    await using database = await Database.create({ args: [log, down], restarts: 3 });
    touch(down);
    const [crashed, queued] = await Promise.all([errorOf(database.crash()), errorOf(database.attempt())]);
    expect([crashed.constructor, crashed.cause]).toEqual([ActorDiedError, undefined]);
    for (const error of [queued, await errorOf(database.attempt())]) {
      expect(error).toBeInstanceOf(ActorDiedError);
      expect(error.message).toContain("the database is down");
      expect(error.cause).toMatchObject({ name: "RangeError", code: "ECONNREFUSED" });
    }
    const times = linesOf(log).map(Number);
    expect(times).toHaveLength(4);
    expect(times[3]! - times[2]!).toBeGreaterThanOrEqual(4 * RETRY_DELAY_MS);
  });

  test("with unlimited restarts, calls wait until the constructor succeeds", async () => {
    using warn = spyOn(process, "emitWarning").mockImplementation(() => undefined);
    const [log, down] = [newFile(), newFile()];
    await using database = await Database.create({ args: [log, down], restarts: Infinity });
    touch(down);
    const [crashed, attempt] = [errorOf(database.crash()), database.attempt()];
    await until(() => linesOf(log).length >= 3);
    rmSync(down);
    expect(await attempt).toBe(linesOf(log).length);
    expect(await crashed).toBeInstanceOf(ActorDiedError);
    expect((await Actor.list()).map(({ restarts }) => restarts)).toEqual([linesOf(log).length - 1]);
    await server?.logged("failed to restart");
    expect(server?.log ?? String(warn.mock.calls)).toContain("failed to restart");
  });

  if (kind !== "a server") return;

  test.each([{}, { name: "named" }])("a client's exit cancels the subtasks of its actor %j", async options => {
    const client = await connect();
    const delegator = await Delegator.create({ ...options, pool: client });
    const [running, background, gate] = [newFile(), newFile(), newFile()];
    await delegator.start(background, gate);
    void errorOf(delegator.run(running, gate));
    await until(() => linesOf(running).length + linesOf(background).length === 2);
    await client.close({ drain: false });
    await until(() => [running, background].every(file => linesOf(file).at(-1) === "aborted"));
  });

  test("a closing client delivers its held calls, and cancels its actors that are not placed yet", async () => {
    await using _holder = await Model.create({ args: [newFile()], resources: { gpu: 2 } });
    const client = await connect(5);
    const params = await Params.create({ name: "detached", detached: true, pool: client });
    const gate = newFile();
    void errorOf(Model.create({ args: [newFile()], ...GPU, pool: client }));
    params.call.wait(gate);
    for (const i of range(100)) params.call.apply(i);
    await until(async () => (await Actor.list({ pool })).length === 3);
    const closed = client.close();
    touch(gate);
    await using found = await Params.lookup("detached", { pool });
    await until(async () => (await found.get()).length === 100);
    expect(await found.get()).toEqual(range(100));
    await Promise.all([closed, client.close({ drain: false })]);
    await until(async () => (await Actor.list()).length === 2);
  });
});

test("the option queue limits an actor's calls, but never those that can run", async () => {
  await using _pool = await open({ workers: 0, queue: 4 });
  await using params = await Params.create();
  const gate = newFile();
  const calls = [params.wait(gate), ...range(50).map(i => params.apply(i))];
  expect((await Actor.list())[0]!.calls).toBe(4);
  touch(gate);
  await Promise.all(calls);
  await using barrier = await Params.create({ concurrency: 20 });
  await Promise.all(range(20).map(() => barrier.meet(20)));
});

test("the limits on an actor's calls grow with the store", async () => {
  await using pool = await open({ workers: 0, maxObjects: undefined });
  await using params = await Params.create();
  const gate = newFile();
  const refs: Disposable[] = [params.call.wait(gate)];
  const { capacity, maxObjects } = pool.store.stats();
  const callMany = () => range(maxObjects).map(i => refs.push(params.call.apply(i)));
  expect(callMany).toThrow(TaskQueueFullError);
  pool.store.resize(2 * capacity);
  expect(callMany).toThrow(TaskQueueFullError);
  expect(refs.length).toBeGreaterThanOrEqual(pool.store.stats().maxObjects / 2);
  expect(refs.length).toBeGreaterThan(maxObjects / 2);
  touch(gate);
  expect(await params.get()).toHaveLength(refs.length - 1);
});

test("a task eventually returns even if an actor never accepts its calls, and the unsent calls fail", async () => {
  await using pool = await open({ workers: 0 });
  await using params = await Params.create();
  const gate = newFile();
  const waiting = params.wait(gate);
  const flooded = pool.run(floodAndRecord, params, MAX_OBJECTS);
  await until(async () => (await Actor.list())[0]!.calls > MAX_OBJECTS / 4);
  {
    using _ = useClock({ ...realClock, now: () => realClock.now() + ARGUMENT_SPACE_TIMEOUT_MS });
    await flooded;
  }
  touch(gate);
  await waiting;
  const outcomes = await Promise.all(recorded.map(errorOf));
  const sent = await params.get();
  expect(sent).toEqual(range(sent.length));
  expect(outcomes.filter(error => error instanceof TaskQueueFullError)).toHaveLength(MAX_OBJECTS - sent.length);
  expect(sent.length).toBeWithin(MAX_OBJECTS / 4, MAX_OBJECTS / 2);
});

test.each(["actor call", "map"])("the store keeps no space free for a cancelled %s", async kind => {
  await using pool = await open({ workers: 0, capacity: "4MiB", fullTimeout: 0 });
  await using params = await Params.create();
  const { store } = pool;
  store.put(new Uint8Array(2_500_000), { pin: true });
  const large = new Uint8Array(3_800_000);
  if (kind === "map") {
    await expect(pool.map(units, [large as never], { timeout: 20 })).rejects.toThrow(TaskCancelledError);
  } else {
    const result = params.call.apply(large);
    pool.cancel(result);
    await expect(pool.get(result)).rejects.toThrow(TaskCancelledError);
  }
  await new Promise(setImmediate);
  expect(store.peek(store.put(new Uint8Array(1_000_000)))).toHaveLength(1_000_000);
});

test("closing a pool rejects pending actor calls with ActorDiedError, not with an error of the store", async () => {
  const pool = await open({ workers: 0 });
  const actors = await Promise.all(range(3).map(() => Params.create()));
  const errors = actors.map(params => errorOf(params.wait(newFile())));
  await pool.close({ drain: false });
  for (const error of await Promise.all(errors)) expect(error).toBeInstanceOf(ActorDiedError);
});

test("a stopping server gives actor calls the same grace period as tasks", async () => {
  await using server = await ServeProcess.start(stores.path, [
    "--workers",
    "1",
    "--modules",
    join(import.meta.dir, ".."),
  ]);
  await using _pool = await connect();
  const [log, gate] = [newFile(), newFile()];
  const result = (await Model.create({ args: [log] })).infer("call", 2, gate);
  await until(() => linesOf(log).length > 0);
  server.child.kill("SIGTERM");
  await server.logged("stopping");
  await Bun.sleep(1.5 * ACTOR_STOP_GRACE_MS);
  touch(gate);
  expect(await result).toBe(4);
});

test("getSync refuses a call that cannot start, and a timeout leaves the actor usable", async () => {
  await using pool = await open({ workers: 1 });
  await using params = await Params.create({ restarts: 1 });
  await pool.run(units);
  const stuck = params.call.apply(gradient.submit(params));
  expect(() => pool.store.getSync(stuck, { timeout: 50 })).toThrow(TimedOutError);
  expect(await pool.get(stuck)).toBe(1);
  await errorOf(params.crash());
  expect(() => pool.store.getSync(params.call.get())).toThrow("the actor cannot start the call");
});

test("a restart keeps all queued calls, even more than the maximum number of arguments of a function", async () => {
  const count = scaled(2000, 150_000);
  await using pool = await open({ workers: 0, capacity: "256MiB", maxObjects: 32 * count, queue: 2 * count });
  await using params = await Params.create({ restarts: 1 });
  const gate = newFile();
  const calls = [params.wait(gate), errorOf(params.crash())];
  const last = range(count).reduce(() => params.call.apply(0), params.call.apply(0));
  touch(gate);
  await Promise.all(calls);
  expect(await pool.get(last)).toBe(count + 1);
}, 120_000);
