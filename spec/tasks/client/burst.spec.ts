import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { NodeUnavailableError, StoreFullError } from "../../../src/index.ts";
import { useClock } from "../../../src/runtime/time/clock.ts";
import { realClock } from "../../../src/runtime/time/real-clock.ts";
import { PUT_ASYNC_TIMEOUT_MS } from "../../../src/store/timeouts.ts";
import { Pool, type PoolOptions, TaskCancelledError, TaskQueueFullError } from "../../../src/tasks/index.ts";
import { requestedErrors } from "../../../src/tasks/protocol/failure.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../../store/fresh.ts";
import fc from "../../support/fast-check.ts";
import { scaled } from "../../support/long.ts";
import { ownTimeouts, workerTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/until.ts";
import {
  type Burst,
  burst,
  eachFrame,
  expectedOf,
  gated,
  gatedIdempotent,
  meet,
  meetAfter,
  meetAll,
  meetAndRetry,
  nestedBurst,
  Resizer,
  resize,
  runGraph,
  submitAll,
  viaActor,
  WAYS,
} from "../burst-tasks.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;
const TIMEOUT_MS = scaled(60_000, 600_000);

const open = (options?: PoolOptions) =>
  Pool.open(freshName(), { capacity: 8 * MIB, lifetime: "last-close", directory, workers: 1, ...options });
const serve = (path: string, capacity = 8 * MIB) =>
  ServeProcess.start(path, ["--capacity", `${capacity}`, "--workers", "2", "--modules", join(root, "spec", "tasks")]);
const indexes = (length: number) => Array.from({ length }, (_, i) => i % 256);
const outcomes = (calls: Promise<Uint8Array>[]): Promise<unknown[]> =>
  Promise.all(calls.map(call => call.then(([first]) => first).catch(error => error.constructor)));

/** Checks bursts whose arguments exceed the store, although each call fits. Sizes are in thousandths of the capacity. */
function forBursts(
  ways: readonly Burst["way"][],
  check: (shape: Burst, capacity: number) => Promise<void>,
): Promise<void> {
  const property = fc.property(
    fc.constantFrom(...ways),
    fc.integer({ min: 4, max: scaled(8, 32) }).map(mib => mib * MIB),
    fc.integer({ min: scaled(40, 5), max: scaled(100, 200) }),
    fc.integer({ min: 1, max: scaled(150, 300) }),
    fc.integer({ min: 1200, max: scaled(1500, 3000) }),
    (way, capacity, argument, result, total) => {
      const bytes = (share: number) => Math.floor((capacity * share) / 1000);
      return check(
        { way, count: Math.ceil(total / argument), argumentBytes: bytes(argument), resultBytes: bytes(result) },
        capacity,
      );
    },
  );
  return fc.assert(property, { numRuns: scaled(1, 6), endOnFailure: true });
}

describe("calls that succeed one by one succeed all at once", () => {
  test.each([...WAYS])(
    "with %s",
    way =>
      forBursts([way], async (shape, capacity) => {
        await using pool = await open({ capacity, workers: 2 });
        expect(await burst(shape, pool)).toEqual(indexes(shape.count));
      }),
    TIMEOUT_MS,
  );

  test(
    "from several clients of a server, and from one of its tasks",
    () =>
      forBursts(["run", "submit", "actor"], async (shape, capacity) => {
        using folder = new TestFolder();
        await using _server = await serve(folder.path, capacity);
        await using first = await Pool.connect("main", { directory: folder.path });
        await using second = await Pool.connect("main", { directory: folder.path });
        const results = await Promise.all([first.run(nestedBurst, shape), burst(shape, first), burst(shape, second)]);
        for (const result of results) expect(result).toEqual(indexes(shape.count));
      }),
    TIMEOUT_MS,
  );

  test.each(["an embedded pool", "a pool without workers", "a server's pool"])(
    "in random graphs of tasks, actors and callers that keep results, in %s",
    kind => {
      const node = fc.record({
        runsOn: fc.constantFrom("task", "actor"),
        isRef: fc.boolean(),
        isKept: fc.boolean(),
        bytes: fc.oneof(fc.integer({ min: 1, max: 4096 }), fc.integer({ min: MIB / 8, max: 2 * MIB })),
        inputs: fc.array(fc.nat(), { maxLength: 2 }),
      });
      const graphs = fc.array(node, { minLength: 2, maxLength: scaled(4, 8) });
      const property = fc.property(graphs, fc.integer({ min: 10, max: scaled(16, 100) }), async (nodes, count) => {
        using folder = new TestFolder();
        await using server = kind === "a server's pool" ? await serve(folder.path) : undefined;
        await using pool = await (server
          ? Pool.connect("main", { directory: folder.path })
          : open({ workers: kind === "an embedded pool" ? 2 : 0 }));
        expect(await runGraph(nodes, count, pool)).toEqual(indexes(count).map(item => expectedOf(nodes, item)));
      });
      return fc.assert(property, { numRuns: scaled(1, 12), endOnFailure: true });
    },
    TIMEOUT_MS,
  );

  test.each([
    ["run", true],
    ["actor", true],
    ["run", false],
    ["actor", false],
  ] as const)(
    "with %s, if a result needs the space of the queued calls, with overflow: %p",
    async (way, overflow) => {
      using _ = workerTimeouts(overflow ? {} : { keptArgumentsMs: 50 });
      await using pool = await open({ overflow });
      expect(await burst({ way, count: 4, argumentBytes: MIB, resultBytes: 6.5 * MIB }, pool)).toEqual(indexes(4));
    },
    TIMEOUT_MS,
  );

  test(
    "if they all wait for a slow actor",
    async () => {
      await using pool = await open({ capacity: 32 * MIB });
      const resizer = await Resizer.create();
      const opened = resizer.awaitGate();
      const results = outcomes(eachFrame(40, MIB, frame => pool.run(viaActor, resizer, frame)));
      await Bun.sleep(6000);
      pool.store.put(true, { name: "gate", pin: true });
      await opened;
      expect(await results).toEqual(indexes(40));
    },
    TIMEOUT_MS,
  );

  test.each(["run", "submitAsync", "map"] as const)(
    "with %s, if they are small, but exceed the object table",
    async way => {
      await using pool = await open({ maxObjects: 256 });
      expect(await burst({ way, count: 1000, argumentBytes: 1, resultBytes: 1 }, pool)).toEqual(indexes(1000));
    },
  );
});

describe("calls that wait", () => {
  let shorter: Disposable;
  beforeAll(() => {
    shorter = ownTimeouts({ stalledCallsMs: 10 });
  });
  afterAll(() => shorter[Symbol.dispose]());

  test("for each other all start and can be retried, although an actor has queued calls", async () => {
    await using pool = await open();
    await using resizer = await Resizer.create();
    const queued = [resizer.awaitGate(), resizer.awaitGate()];
    expect(await Promise.all(eachFrame(6, MIB, frame => pool.run(meetAndRetry, frame, 6)))).toEqual(indexes(6));
    pool.store.put(true, { name: "gate", pin: true });
    await Promise.all(queued);
  });

  test("for each other all start behind calls whose arguments are pending", async () => {
    await using pool = await open();
    await using resizer = await Resizer.create();
    const [gate, input] = [resizer.call.awaitGate(), resize.submit(Uint8Array.of(1), 1)];
    const call = meetAfter.with({ timeout: TIMEOUT_MS });
    const behindGate = eachFrame(8, MIB / 4, frame => pool.run(call, frame, 0, gate));
    expect(await Promise.all(eachFrame(4, MIB, frame => pool.run(call, frame, 4, input)))).toEqual(indexes(4));
    pool.store.put(true, { name: "gate", pin: true });
    await Promise.all(behindGate);
  });

  test.each(["task", "inline task", "idempotent task", "actor"])("leave room for their results: %s", async way => {
    using _ = workerTimeouts({ keptArgumentsMs: 50 });
    await using pool = await open({ workers: way === "inline task" ? 0 : 1 });
    await using resizer = way === "actor" ? await Resizer.create({ concurrency: 100 }) : undefined;
    const task = way === "idempotent task" ? gatedIdempotent : gated;
    const results = eachFrame(20, MIB / 2, async frame => (await (resizer?.gated(frame) ?? pool.run(task, frame)))[0]);
    // Only 15 fit. Calls that may be retried keep their arguments for as long as possible.
    await pool.store.wait([task === gated ? "started/19" : "started/14"]);
    pool.store.put(true, { name: "gate", pin: true });
    expect(await Promise.all(results)).toEqual(indexes(20));
  });
});

describe("held calls", () => {
  test("are sent if the running calls wait for them", async () => {
    await using pool = await open();
    expect(await Promise.all(eachFrame(4, MIB / 2, frame => pool.run(meet, frame, 4)))).toEqual(indexes(4));
    pool.store.free("last");
    expect(await pool.run(meetAll, 4, MIB / 2)).toEqual(indexes(4));
  });

  test.each([0, 1])("outlive the task that made them, with %d workers", async workers => {
    await using pool = await open({ workers });
    const refs = await pool.run(submitAll, 10, MIB);
    expect(await outcomes(refs.map(ref => pool.get(ref)))).toEqual(indexes(10));
  });

  test("of an actor stay in order, and run before it is disposed", async () => {
    await using _pool = await open();
    const resizer = await Resizer.create();
    const calls = eachFrame(10, MIB, (frame, i) => resizer.resize(i % 2 ? frame.slice(0, 1) : frame, 1));
    const [seen] = await Promise.all([resizer.seen(), resizer[Symbol.asyncDispose](), ...calls]);
    expect(seen).toEqual(indexes(10));
  });

  test("of an actor that outlives its client are delivered when that closes", async () => {
    using folder = new TestFolder();
    await using _server = await serve(folder.path);
    const connect = () => Pool.connect("main", { directory: folder.path });
    await using first = await connect();
    const resizer = await Resizer.create({ name: "log", detached: true, pool: first });
    eachFrame(24, MIB, frame => resizer.call.resize(frame, 1));
    await first.close();
    await using second = await connect();
    const found = await Resizer.getOrCreate({ name: "log", pool: second });
    await until(async () => (await found.seen()).length === 24);
    expect(await found.seen()).toEqual(indexes(24));
  });

  test("keep their retries while other calls wait for space", async () => {
    using _ = workerTimeouts({ keptArgumentsMs: 10 });
    using _own = ownTimeouts({ stalledCallsMs: 10 });
    await using pool = await open();
    expect(await Promise.all(eachFrame(12, MIB, frame => pool.run(meetAndRetry, frame, 12)))).toEqual(indexes(12));
  });

  test("count as queued, and can be cancelled", async () => {
    await using pool = await open({ queue: 12 });
    const controller = new AbortController();
    const abortable = resize.with({ signal: controller.signal });
    const refs = eachFrame(10, MIB, frame => resize.submit(frame, 1));
    const aborted = [pool.run(abortable, new Uint8Array(1), 1), pool.get(abortable.submit(new Uint8Array(1), 1))];
    expect(pool.progress().waiting).toBe(12);
    expect(() => resize.submit(new Uint8Array(1), 1)).toThrow(TaskQueueFullError);
    pool.cancel(refs[9]!);
    controller.abort();
    expect(await outcomes([...refs.map(ref => pool.get(ref)), ...aborted])).toEqual([
      ...indexes(9),
      ...Array(3).fill(TaskCancelledError),
    ]);
  });

  test("cause no warning of an unread failure if they were cancelled", async () => {
    await using pool = await open();
    const last = eachFrame(10, MIB, frame => resize.submit(frame, 1))[9]!;
    pool.cancel(last);
    expect(requestedErrors.has(await pool.get(last).catch(error => error))).toBe(true);
  });

  test("are overtaken by urgent tasks, and by the consumers of their results", async () => {
    await using pool = await open();
    const results = eachFrame(12, MIB, frame => resize.submit(frame, MIB)).map(ref => {
      using frame = ref;
      return pool.get(resize.submit(frame, 1));
    });
    await pool.run(resize.with({ priority: 1 }), new Uint8Array(MIB), 1);
    expect(pool.progress().done).toBeLessThan(12);
    expect(await outcomes(results)).toEqual(indexes(12));
  });

  test("do not wait behind calls whose arguments are pending", async () => {
    await using pool = await open();
    await using resizer = await Resizer.create();
    const gate = resizer.call.awaitGate();
    const waiting = eachFrame(7, MIB, frame => pool.run(resize, frame, gate as never));
    expect([...(await pool.run(resize, resize.submit(Uint8Array.of(7), 1), 1))]).toEqual([7]);
    pool.store.put(true, { name: "gate", pin: true });
    await Promise.all(waiting);
  });

  test("that overtake others have a share of their own, and can be cancelled while they wait for it", async () => {
    using _ = ownTimeouts({ stalledCallsMs: TIMEOUT_MS });
    await using pool = await open();
    await using resizer = await Resizer.create();
    const [gate, input] = [resizer.call.awaitGate(), resize.submit(Uint8Array.of(1), 1)];
    const behindGate = eachFrame(2, 0.75 * MIB, frame => pool.run(meetAfter, frame, 0, gate));
    const refs = eachFrame(5, 0.75 * MIB, frame => meetAfter.submit(frame, 0, input));
    await until(() => pool.store.stats().used > 3 * MIB);
    for (const ref of refs.slice(2)) pool.cancel(ref);
    for (const name of ["last", "gate"]) pool.store.put(true, { name, pin: true });
    expect(await Promise.all([...behindGate, ...refs.slice(0, 2).map(ref => pool.get(ref))])).toEqual([0, 1, 0, 1]);
    for (const ref of refs.slice(2)) await expect(pool.get(ref)).rejects.toThrow(TaskCancelledError);
  });

  test.each([1, -1])("leave room for results if each has its own priority, in steps of %d", async step => {
    await using pool = await open();
    const calls = eachFrame(
      30,
      MIB / 2,
      async (frame, i) => (await pool.run(resize.with({ priority: step * i }), frame, MIB))[0],
    );
    expect(pool.store.stats().used).toBeLessThan(7 * MIB);
    expect(await Promise.all(calls)).toEqual(indexes(30));
  });

  test("do not include calls that can run at once", async () => {
    await using pool = await open();
    await using resizer = await Resizer.create({ concurrency: 5 });
    const calls = eachFrame(5, MIB, frame => resizer.awaitGate(frame));
    expect(pool.store.stats().used).toBeGreaterThan(5 * MIB);
    pool.store.put(true, { name: "gate", pin: true });
    await Promise.all(calls);
  });

  test("retain the objects that their arguments refer to", async () => {
    await using pool = await open();
    const ref = resize.submit(Uint8Array.of(10), 1);
    await pool.get(ref);
    await until(() => pool.progress().done === 1);
    const calls = [...eachFrame(10, MIB, frame => pool.run(resize, frame, 1)), pool.run(resize, ref, 1)];
    ref[Symbol.dispose]();
    expect(await outcomes(calls)).toEqual(indexes(11));
  });

  test.each([true, false])("settle when the pool closes with drain: %p", async drain => {
    await using pool = await open();
    const results = outcomes(
      eachFrame(10, MIB, (frame, i) => (i % 2 ? pool.run(resize, frame, 1) : pool.get(resize.submit(frame, 1)))),
    );
    await pool.close({ drain });
    expect(await results).toEqual(drain ? indexes(10) : Array(10).fill(TaskCancelledError));
  });

  test("are sent before getSync blocks, and fail if the server stays away", async () => {
    using folder = new TestFolder();
    await using server = await serve(folder.path);
    await using pool = await Pool.connect("main", { directory: folder.path, reconnectTimeout: 50 });
    const refs = eachFrame(6, MIB, frame => resize.submit(frame, 1));
    expect(pool.store.getSync(resize.submit(refs[5]!, 1))[0]).toBe(5);
    await server[Symbol.asyncDispose]();
    await until(() => !pool.isConnected);
    expect(await outcomes(eachFrame(10, MIB, frame => pool.run(resize, frame, 1)))).toEqual(
      Array(10).fill(NodeUnavailableError),
    );
  });
});

describe("a burst of", () => {
  test("sends leaves space for what the receiver writes", async () => {
    const store = freshStore({ capacity: 8 * MIB });
    using channel = Channel.open<Uint8Array>(store, "frames", { capacity: 1 });
    const sent = Promise.all([...eachFrame(24, MIB / 2, frame => channel.send(frame)), channel.end()]);
    const seen: number[] = [];
    for await (const frame of channel) {
      store.free(store.put(new Uint8Array(2 * MIB)));
      seen.push(frame[0]!);
    }
    await sent;
    expect(seen).toEqual(indexes(24));
  });

  test("putAsync calls times out only once none of them gets space", async () => {
    const store = freshStore({ capacity: 8 * MIB });
    const timeouts: (() => void)[] = [];
    using _ = useClock({
      ...realClock,
      startTimeout(work, ms) {
        if (ms > PUT_ASYNC_TIMEOUT_MS / 2) timeouts.push(work);
        return realClock.startTimeout(work, ms);
      },
    });
    const puts = eachFrame(4, 5 * MIB, frame => store.putAsync(frame));
    for (const i of [0, 1]) {
      store.free(await puts[i]!);
      await puts[i + 1];
      for (const expire of timeouts.splice(0).slice(1)) expire();
      await until(() => timeouts.length === 2 - i);
    }
    timeouts[0]!();
    await expect(puts[3]).rejects.toThrow(StoreFullError);
    expect(store.contains(await puts[2]!)).toBe(true);
  });

  test("getOrSet calls returns all values, although they exceed the cache", async () => {
    using cache = Cache.open<Uint8Array>(freshName(), { capacity: 8 * MIB, directory, lifetime: "last-close" });
    const values = indexes(20).map(i => cache.getOrSet(`${i}`, async () => new Uint8Array(MIB).fill(i)));
    expect(await outcomes(values)).toEqual(indexes(20));
  });
});
