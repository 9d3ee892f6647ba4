import { afterAll, expect, expectTypeOf, mock, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { Channel } from "../../../src/channel/index.ts";
import { InvalidArgumentError, type ObjectRef } from "../../../src/index.ts";
import { TaskCancelledError, TaskError } from "../../../src/tasks/index.ts";
import { hasOverflowed } from "../../support/overflow.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import {
  batch,
  batches,
  count,
  lastByte,
  linesIn,
  Model,
  mapGroup,
  type Step,
  step,
  unencodable,
} from "../batch-jobs.ts";
import { onEachPool } from "../pool-kinds.ts";

const range = (length: number) => Array.from({ length }, (_, i) => i);
const steps = (length: number): Step[] => range(length).map(value => ({ value }));
const never = new Promise<never>(() => undefined);

/** An endless source that counts its items, and records that it was closed. */
function endless<T>(itemAt: (index: number) => T) {
  const state = { pulled: 0, isClosed: false };
  async function* items() {
    try {
      for (;;) yield itemAt(state.pulled++);
    } finally {
      await Bun.sleep(1);
      state.isClosed = true;
    }
  }
  return Object.assign(state, { items: items() });
}

const folder = temporaryFolder("stream");
afterAll(() => folder[Symbol.dispose]());
const newFile = () => join(folder.path, crypto.randomUUID());

onEachPool(poolOf => {
  const isIdle = () => poolOf().progress().running + poolOf().progress().waiting === 0;

  test.each([1, 3])("yields the results of a task and of a method in order, in chunks of %d", async chunk => {
    const pool = poolOf();
    await using model = await Model.create();
    const items = [...steps(9), pool.store.put({ value: 9 })];
    const values = await Array.fromAsync(pool.mapIterable(step, items, { chunk }));
    expectTypeOf(values).toEqualTypeOf<number[]>();
    expect(values).toEqual(range(10));
    expect(await Array.fromAsync(pool.mapIterable(model.call.step, items, { chunk }))).toEqual(range(10));
    expect(await pool.map(model.step, items, { chunk })).toEqual(range(10));
    const refs = await Array.fromAsync(pool.mapIterable(model.call.step, items, { chunk, refs: true }));
    expectTypeOf(refs).toEqualTypeOf<ObjectRef<number>[]>();
    expect(await pool.get(refs)).toEqual(range(10));
    expect(await Array.fromAsync(pool.mapIterable(step, [], { chunk }))).toEqual([]);
  });

  test.each([1, 2])("gives each item its own args, in chunks of %d", async chunk => {
    const pool = poolOf();
    await using model = await Model.create();
    for (const seen of [[7], pool.store.put([7])]) {
      expect(await pool.map(count, range(4), { chunk, args: [seen] })).toEqual([2, 2, 2, 2]);
      expect(await pool.map(model.call.count, range(4), { chunk, args: [seen] })).toEqual([2, 2, 2, 2]);
    }
  });

  test.each([1, 3])("reports the index of the item that fails, in chunks of %d", async chunk => {
    const pool = poolOf();
    await using model = await Model.create();
    const items = steps(9).with(4, { value: 4, fails: true });
    const failure = { name: "TaskError", index: 4 };
    await expect(pool.map(step, items, { chunk })).rejects.toMatchObject(failure);
    await expect(pool.map(model.call.step, items, { chunk })).rejects.toMatchObject(failure);
    const flags = range(9).map(i => i === 4);
    await expect(pool.map(unencodable, flags, { chunk })).rejects.toMatchObject(failure);
    for (const refs of [false, true])
      await expect(Array.fromAsync(pool.mapIterable(step, items, { chunk, refs }))).rejects.toMatchObject(failure);
  });

  test.each([1, 3])("an item that cannot be encoded fails with its index, in chunks of %d", async chunk => {
    const pool = poolOf();
    await using model = await Model.create();
    const items = range(400).map(value => ({ value, lock: value === 304 ? new WeakMap() : undefined }));
    const failure = { name: "EncodeError", index: 304, path: "$[304].lock" };
    for (const target of [step, model.call.step] as (typeof step)[]) {
      await expect(pool.map(target, items, { chunk })).rejects.toMatchObject(failure);
      await expect(Array.fromAsync(pool.mapIterable(target, items, { chunk }))).rejects.toMatchObject(failure);
    }
  });

  test.each([1, 4])("yields results while the source waits for them, in chunks of %d", async chunk => {
    using channel = Channel.open<Step>(poolOf().store, `requests ${chunk}`);
    await channel.send({ value: 0 });
    for await (const value of poolOf().mapIterable(step, channel, { chunk })) {
      if (value === 3) break;
      await channel.send({ value: value + 1 });
    }
    await channel.send({ value: 9 });
    expect((await channel[Symbol.asyncIterator]().next()).value).toEqual({ value: 9 });
  });

  test("closes the source and cancels the running calls of all stages when the loop is left", async () => {
    const pool = poolOf();
    const [log, gate] = [newFile(), newFile()];
    await using model = await Model.create();
    const source = endless(value => (value === 0 ? { value } : { value, log, gate }));
    const first = pool.mapIterable(step, source.items, { refs: true });
    for await (const _ of pool.mapIterable(model.call.count, first, { args: [[]] })) {
      await until(() => linesIn(log).length > 0);
      break;
    }
    await until(() => source.isClosed && linesIn(log).includes("cancelled") && isIdle());
  });

  test("closes a stream that is silent when the loop is left, and unlocks one that has ended", async () => {
    const pool = poolOf();
    const readable = new Readable({ objectMode: true, read() {} });
    readable.push({ value: 0 });
    const cancel = mock();
    const web = new ReadableStream<Step>({
      start: controller => controller.enqueue({ value: 0 }),
      cancel,
    });
    for (const source of [readable, web]) for await (const _ of pool.mapIterable(step, source)) break;
    expect([readable.destroyed, cancel.mock.calls.length, web.locked]).toEqual([true, 1, false]);
    const whole = Readable.toWeb(Readable.from(steps(9)));
    expect(await pool.map(step, whole)).toEqual(range(9));
    expect(whole.locked).toBe(false);
  });

  test("stops calling actors when the task that runs it is cancelled", async () => {
    const [log, gate] = [newFile(), newFile()];
    await using group = await Model.createGroup({ size: 1 });
    const items = range(9).map(value => ({ value, log, gate }));
    const result = mapGroup.submit(group, items);
    await until(() => linesIn(log).length > 0);
    poolOf().cancel(result);
    await expect(poolOf().get(result)).rejects.toThrow(TaskCancelledError);
    await until(() => linesIn(log).includes("cancelled") && isIdle());
  });

  test("has closed the source when it throws a failure, and then ends", async () => {
    const source = endless(value => ({ value, fails: value === 5 }));
    const results = poolOf().mapIterable(step, source.items);
    await expect(Array.fromAsync(results)).rejects.toThrow(TaskError);
    expect(source.isClosed).toBe(true);
    expect(await results.next()).toEqual({ done: true, value: undefined });
  });

  test("stops for its signal, its timeout, the timeout of a call, or an error of its source", async () => {
    const pool = poolOf();
    const waiting = { [Symbol.asyncIterator]: () => ({ next: () => never }) };
    const stop = new AbortController();
    const pending = pool.mapIterable(step, waiting, { signal: stop.signal }).next();
    stop.abort();
    await expect(pending).rejects.toThrow(TaskCancelledError);
    await expect(pool.mapIterable(step, waiting, { signal: stop.signal }).next()).rejects.toThrow(TaskCancelledError);
    await expect(pool.mapIterable(step, waiting, { timeout: 5 }).next()).rejects.toThrow(/longer than 5 ms/);
    await using model = await Model.create();
    const slow = [{ value: 0, log: newFile(), gate: newFile() }];
    await expect(pool.map(model.with({ timeout: 5 }).call.step, slow)).rejects.toMatchObject({ index: 0 });
    const broken = steps(3)
      .values()
      .map(item => (item.value === 2 ? JSON.parse("{") : item));
    await expect(Array.fromAsync(pool.mapIterable(step, broken))).rejects.toThrow(SyntaxError);
  });

  test("ends a pending next when it is closed, and settles concurrent ones in order", async () => {
    const results = poolOf().mapIterable(step, [...steps(3), never as never], { chunk: 2 });
    const nexts = range(4).map(() => results.next());
    expect((await Promise.all(nexts.slice(0, 3))).map(({ value }) => value)).toEqual(range(3));
    await results.return();
    expect((await nexts[3]!).done).toBe(true);
  });

  test.each([1, 2 ** 20])("stays near a slow reader, with results of %d bytes", async bytes => {
    const source = endless(i => i);
    await using results = poolOf().mapIterable(batch, source.items, { args: [bytes], refs: true });
    for (let i = 0; i < 10; i++) {
      using _ = (await results.next()).value!;
      await until(isIdle);
      expect(source.pulled - i).toBeLessThanOrEqual(bytes === 1 ? 130 : 6);
    }
  });

  test.each(["a map", "a generator"])(
    "moves ten times the store from %s to an actor, and frees it",
    async from => {
      const pool = poolOf();
      await using model = await Model.create();
      const bytes = 2 ** 20;
      const first = from === "a map" ? pool.mapIterable(batch, range(160), { args: [bytes], refs: true }) : undefined;
      const scores = pool.mapIterable(model.call.lastByte, first ?? batches.submit(160, bytes));
      expect(await Array.fromAsync(scores)).toEqual(range(160));
      expect(hasOverflowed(pool.store)).toBe(false);
      expect([...pool.store.objects()].filter(one => one.state === "sealed" && one.bytes >= bytes)).toEqual([]);
    },
    60_000,
  );

  test("leaves the refs that its caller has seen", async () => {
    const pool = poolOf();
    const refs = await Array.fromAsync(pool.mapIterable(batch, range(3), { args: [10], refs: true }));
    for (const _ of range(2)) expect(await pool.map(lastByte, refs)).toEqual(range(3));
  });

  test("refuses invalid arguments at once", async () => {
    const pool = poolOf();
    await using model = await Model.create();
    expect(model.run).toBeFunction();
    expect(() => pool.mapIterable(model as never, [])).toThrow(/method of an actor/);
    for (const options of [
      { ordered: 0 },
      { refs: "yes" },
      { chunk: 0 },
      { batch: 0 },
      { batch: Infinity },
      { onError: "skip" },
      { concurrency: 2 },
    ])
      expect(() => pool.mapIterable(step, [], options as never)).toThrow(InvalidArgumentError);
    expect(() => pool.mapIterable(step, 1 as never)).toThrow(/the items are 1/i);
    expect(() => pool.mapIterable(async () => 1, [])).toThrow(/method of an actor/);
  });

  test("yields results as they finish without `ordered`", async () => {
    await using model = await Model.create({ concurrency: 2 });
    const [log, gate] = [newFile(), newFile()];
    const values: number[] = [];
    const items = steps(300).with(0, { value: 0, log, gate });
    for await (const value of poolOf().mapIterable(model.call.step, items, { ordered: false }))
      if (values.push(value) === 299) writeFileSync(gate, "");
    expect(values.at(-1)).toBe(0);
    expect(values.toSorted((a, b) => a - b)).toEqual(range(300));
  }, 60_000);

  test("runs a bounded number of items past a slow one, and without `ordered` fails behind it", async () => {
    await using model = await Model.create({ concurrency: 2 });
    const [log, gate] = [newFile(), newFile()];
    const source = endless(value => (value === 0 ? { value, log, gate } : { value, log }));
    await using results = poolOf().mapIterable(model.call.step, source.items);
    const first = results.next();
    await until(() => linesIn(log).length === 128);
    await model.place();
    expect(source.pulled).toBe(128);
    writeFileSync(gate, "");
    expect((await first).value).toBe(0);
    const items = [
      { value: 0, log, gate: newFile() },
      { value: 1, fails: true },
    ];
    const unordered = poolOf().mapIterable(model.call.step, items, { ordered: false });
    await expect(unordered.next()).rejects.toMatchObject({ index: 1 });
  }, 60_000);
});
