/** The tests of generator methods, which run on each kind of pool and on each route through a cluster. */
import { expect, test } from "bun:test";
import {
  ActorDiedError,
  type ActorOptions,
  type ActorProxy,
  type PoolClient,
  RefStream,
  TaskCancelledError,
  TaskError,
} from "../../src/tasks/index.ts";
import { until } from "../support/until.ts";
import { errorOf } from "./pool-kinds.ts";
import { callTokens, drain, type Tokenizer, valuesOf } from "./streaming-actors.ts";

type Create = (options?: ActorOptions<[]>) => Promise<ActorProxy<Tokenizer>>;

const range = (length: number) => Array.from({ length }, (_, i) => i);

export function testGeneratorMethods(pool: () => PoolClient, create: Create): void {
  test("a generator method returns a stream, which a task can read too", async () => {
    await using model = await create();
    const stream = model.tokens(40);
    expect(stream).toBeInstanceOf(RefStream);
    expect(await valuesOf(stream)).toEqual(range(40));
    expect(await pool().get(stream.done)).toBe(40);
    expect(await valuesOf(model.call.tokens(0))).toEqual([]);
    expect(await valuesOf(model.with({ timeout: "1h" }).inherited())).toEqual(["base"]);
    expect(await pool().run(drain, model.tokens(pool().store.put(2)))).toEqual([0, 1]);
    expect(await pool().run(callTokens, model)).toEqual([0, 1, 2]);
  }, 60_000);

  test("its error follows the values before it", async () => {
    await using model = await create();
    for (const count of [0, 2]) {
      const values: number[] = [];
      const error = await errorOf(valuesOf(model.fails(count), values));
      expect([values, error.constructor, error.cause.message]).toEqual([range(count), TaskError, "out of tokens"]);
    }
    expect((await errorOf(model.disguised())).message).toContain("async *disguised()");
    expect((await errorOf(pool().map(model.tokens as never, [1]))).message).toContain("cannot run the generator");
    expect(() => (model.state() as never as RefStream)[Symbol.asyncIterator]()).toThrow("not a generator function");
  }, 60_000);

  test("it waits for its reader, stops when that leaves, and passes more than the store holds", async () => {
    await using model = await create({ concurrency: 2 });
    for await (const _ of model.tokens(Infinity)) {
      await until(async () => (await model.state()).produced > 16);
      break;
    }
    await until(async () => (await model.state()).closed === 1);
    expect((await model.state()).produced).toBeLessThanOrEqual(32);
    let count = 0;
    for await (using ref of model.tokens(24, 2 ** 20)) expect(((await pool().get(ref)) as Uint8Array)[0]).toBe(count++);
    expect(count).toBe(24);
  }, 60_000);

  test("it can be cancelled while it runs or is queued, and the actor goes on", async () => {
    await using model = await create();
    const [running, queued] = [model.stalls(), model.tokens(1)];
    const iterator = running[Symbol.asyncIterator]();
    await iterator.next();
    for (const { done } of [queued, running]) pool().cancel(done);
    const unsent = model.with({ signal: AbortSignal.abort() }).tokens(1);
    for (const read of [iterator.next(), valuesOf(queued), valuesOf(unsent)].map(errorOf))
      expect(await read).toBeInstanceOf(TaskCancelledError);
    expect((await errorOf(valuesOf(model.with({ timeout: 50 }).stalls()))).message).toContain("longer than 50 ms");
    expect((await model.state()).produced).toBe(0);
  }, 60_000);

  test("a signal or a crash ends a stream that is stuck", async () => {
    await using model = await create({ restarts: 1, concurrency: 2 });
    const { pid } = await model.state();
    const controller = new AbortController();
    const stuck = [model.with({ signal: controller.signal }).stalls(true), model.stalls(true)];
    const [aborted, killed] = stuck.map(stream => stream[Symbol.asyncIterator]());
    await Promise.all([aborted!.next(), killed!.next()]);
    const errors = [aborted!.next(), killed!.next()].map(errorOf);
    controller.abort();
    expect(await errors[0]).toBeInstanceOf(TaskCancelledError);
    process.kill(pid, "SIGKILL");
    expect(await errors[1]).toBeInstanceOf(ActorDiedError);
    expect(await valuesOf(model.tokens(2))).toEqual([0, 1]);
  }, 60_000);

  test("disposal waits for a stream that is being read, but not for an unread one", async () => {
    const model = await create();
    const [read, unread] = [valuesOf(model.tokens(50)), model.tokens(Infinity)];
    await model[Symbol.asyncDispose]();
    expect(await read).toEqual(range(50));
    expect(await errorOf(valuesOf(unread))).toBeInstanceOf(TaskCancelledError);
    expect(await errorOf(valuesOf(model.tokens(1)))).toBeInstanceOf(ActorDiedError);
  }, 60_000);
}
