import { afterEach, describe, expect, mock, spyOn, test } from "bun:test";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Store, StoreDestroyedError } from "../../../src/index.ts";
import { MAX_INLINE_BYTES } from "../../../src/object/inline-ref.ts";
import { ActorDiedError, Pool, type PoolOptions, WorkerDiedError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName } from "../../store/fresh.ts";
import fc from "../../support/fast-check.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { pidOf } from "../defined.ts";
import { type Order, Performer, perform, performer, tickCount } from "../inline-tasks.ts";

cleanUpAfterEach();
afterEach(() => void mock.restore());

const openPool = (options?: PoolOptions) =>
  Pool.open(freshName(), { workers: 1, capacity: "32MiB", lifetime: "last-close", directory, ...options });

type Call = (order: Order) => Promise<unknown>;

const WAYS: Record<string, (pool: Pool) => Promise<Call>> = {
  task: async pool => order => pool.run(performer, order),
  actor: async () => (await Performer.create({ restarts: 1 })).perform,
  group: async pool => (await Performer.createGroup({ size: pool.workers, restarts: 1 })).perform,
};

/** Makes enough short calls that the pool sends further ones in advance. */
const warmUp = (call: Call) => Promise.all(Array.from({ length: 500 }, () => call({})));

const outcomeOf = (run: () => unknown) =>
  Promise.try(run).then(
    value => ({ value }),
    error => ({ error: (error.cause ?? error).message }),
  );

describe.each(Object.keys(WAYS))("through a %s", way => {
  const inFlightError = way === "task" ? WorkerDiedError : ActorDiedError;

  test("any number of callers get what the function returns, on both sides of each limit", async () => {
    await using pool = await openPool({ workers: 2 });
    const call = await WAYS[way]!(pool);
    const { objects } = pool.store.stats();
    const size = fc.oneof(
      fc.nat(40),
      fc.integer({ min: -40, max: 8 }).map(n => MAX_INLINE_BYTES + n),
      fc.constant(9000),
    );
    const payload = fc.oneof(
      size.map(length => Uint8Array.from({ length }, (_, i) => i * 7)),
      fc.jsonValue({ maxDepth: 2 }),
    );
    const order = fc.record({ payload, padding: size, throws: fc.nat(7).map(n => n === 0), isAsync: fc.boolean() });
    const orders = fc.array(order, { minLength: 1, maxLength: 5 });
    await fc.assert(
      fc.asyncProperty(fc.constantFrom(1, 2, 3, 9, 70, 600), orders, async (callers, orders) => {
        const all = Array.from({ length: Math.max(callers, 12) }, (_, i) => orders[i % orders.length]!);
        const rest = all.entries();
        const outcomes: unknown[] = [];
        const loop = async () => {
          for (const [i, order] of rest) outcomes[i] = await outcomeOf(() => call(order));
        };
        await Promise.all(Array.from({ length: callers }, loop));
        expect(outcomes).toEqual(await Promise.all(all.map(order => outcomeOf(() => perform(order)))));
      }),
      { numRuns: 12 },
    );
    await until(() => pool.store.stats().objects <= objects);
  });

  test("small values are not stored, and are captured at the call", async () => {
    await using pool = await openPool();
    const call = await WAYS[way]!(pool);
    const [reads, { used }] = [spyOn(pool.store, "get"), pool.store.stats()];
    const payload = { text: "x".repeat(2000) };
    const result = call({ payload });
    payload.text = "changed";
    expect(pool.store.stats().used).toBe(used);
    expect(await result).toEqual([{ text: "x".repeat(2000) }, ""]);
    expect(reads).not.toHaveBeenCalled();
  });

  test.each([0, 20_000])("results of %i bytes survive a later call that kills the process", async padding => {
    await using pool = await openPool();
    const call = await WAYS[way]!(pool);
    await warmUp(call);
    const results = Array.from({ length: 20 }, (_, payload) => call({ payload, padding }));
    const killer = call({ dies: true }).catch(error => error);
    expect(await Promise.all(results)).toEqual(results.map((_, payload) => perform({ payload, padding })));
    expect(await killer).toBeInstanceOf(inFlightError);
  });

  test.each([0, 20_000])("results of %i bytes arrive while a later call blocks the process", async padding => {
    using folder = temporaryFolder("inline");
    const blocksOn = join(folder.path, "blocked");
    await using pool = await openPool();
    const call = await WAYS[way]!(pool);
    await warmUp(call);
    const results = Array.from({ length: 20 }, (_, payload) => call({ payload, padding }));
    const blocker = call({ blocksOn });
    expect(await Promise.all(results)).toEqual(results.map((_, payload) => perform({ payload, padding })));
    await until(() => existsSync(blocksOn));
    rmSync(blocksOn);
    await blocker;
  });

  test("a caller does not wait for a call whose store is destroyed", async () => {
    using folder = temporaryFolder("inline");
    const blocksOn = join(folder.path, "blocked");
    await using pool = await openPool();
    const result = (await WAYS[way]!(pool))({ blocksOn });
    await until(() => existsSync(blocksOn));
    Store.destroy(pool.store.name, { directory });
    await expect(result).rejects.toThrow(StoreDestroyedError);
    rmSync(blocksOn);
  });
});

test("a call that seemed tiny does not hold up the next while another worker is idle", async () => {
  using folder = temporaryFolder("inline");
  const blocksOn = join(folder.path, "blocked");
  await using pool = await openPool({ workers: 2 });
  const call = await WAYS.task!(pool);
  for (let round = 0; round < 6; round++) await warmUp(call);
  const blocker = call({ blocksOn });
  expect(await call({ payload: 1 })).toEqual([1, ""]);
  await until(() => existsSync(blocksOn));
  rmSync(blocksOn);
  await blocker;
});

test.each([true, false])("a worker's timers run between steady calls, with polling: %p", async polling => {
  await using pool = await openPool({ polling });
  while ((await pool.run(tickCount)) < 20);
  expect(await pool.run(tickCount)).toBeGreaterThanOrEqual(20);
});

test("an idle worker stops waking", async () => {
  await using pool = await openPool();
  const pid = await pool.run(pidOf);
  await warmUp(await WAYS.task!(pool));
  const runs = () => readFileSync(`/proc/${pid}/status`, "latin1").match(/ctxt_switches:\s*\d+/g);
  const isRunning = () => /^State:\s*R/m.test(readFileSync(`/proc/${pid}/status`, "latin1"));
  await until(async () => {
    const before = runs();
    await Bun.sleep(50);
    return !isRunning() && Bun.deepEquals(runs(), before);
  });
});
