/** The tests of generator methods, which run on each kind of pool and on each route through a cluster. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { Readable } from "node:stream";
import {
  ActorDiedError,
  type ActorOptions,
  type ActorProxy,
  Pool,
  type PoolClient,
  RefStream,
  TaskCancelledError,
  TaskError,
} from "../../src/tasks/index.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { linesIn } from "./batch-jobs.ts";
import { errorOf } from "./pool-kinds.ts";
import { callTokens, drain, type Tokenizer, valuesOf } from "./streaming-actors.ts";

type Create = (options?: ActorOptions<[]>) => Promise<ActorProxy<Tokenizer>>;

const range = (length: number) => Array.from({ length }, (_, i) => i);

/** Checks a generator like `Tokenizer.stallsAfter`, of which only one runs at a time. */
export async function checkClosing(start: (count: number, log: string) => RefStream<number>): Promise<void> {
  using folder = temporaryFolder("closing");
  const closers: [number, (stream: RefStream<number>, waits: () => Promise<unknown>) => Promise<unknown>][] = [
    [0, (stream, waits) => waits().then(() => Readable.from(stream).destroy())],
    [
      3,
      (stream, waits) =>
        waits().then(() =>
          Readable.from(stream)
            .on("error", () => {})
            .destroy(new Error("gone")),
        ),
    ],
    ...[0, 1, 20].map((count): (typeof closers)[number] => [
      count,
      async (stream, waits) => {
        const iterator = stream[Symbol.asyncIterator]();
        for (const _ of range(count)) await iterator.next();
        const pending = iterator.next();
        await waits();
        expect([(await iterator.return()).done, (await pending).done]).toEqual([true, true]);
      },
    ]),
    [
      2,
      async (stream, waits) => {
        for await (const _ of stream) if (await waits().then(() => true)) break;
        expect(await Pool.current.get(stream.done)).toBe(2);
      },
    ],
  ];
  // Held, so that no garbage collection cancels them.
  const streams: RefStream<number>[] = [];
  for (const [i, [count, close]] of closers.entries()) {
    const [log, queuedLog] = [join(folder.path, `${i}`), join(folder.path, `queued-${i}`)];
    const waits = () => until(() => linesIn(log).includes("waits"));
    const stream = start(count, log);
    await until(() => linesIn(log).length > 0);
    const queued = start(0, queuedLog);
    streams.push(stream, queued);
    await queued[Symbol.asyncIterator]().return();
    expect(await errorOf(Pool.current.get(queued.done))).toBeInstanceOf(TaskCancelledError);
    await close(stream, waits);
    await until(() => linesIn(log).includes("closed"));
    expect(linesIn(queuedLog)).toEqual([]);
  }
  await Promise.allSettled(streams.map(({ done }) => Pool.current.get(done)));
}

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
    expect(await pool().map(model.tokens, [1, 2])).toEqual([0, 0, 1]);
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

  test("closing its stream cancels it at once, whether it is queued, unread or busy", async () => {
    await using model = await create();
    await checkClosing((count, log) => model.stallsAfter(count, log));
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
