/** What arrives is the value as it was at the call, `return` or `yield`. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { capture } from "../../../src/codec/index.ts";
import type { ObjectRef } from "../../../src/index.ts";
import { privateCopy } from "../../../src/object/encoded.ts";
import { Pool, task } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import * as tasks from "../scratch-tasks.ts";

cleanUpAfterEach();

const upTo = (count: number, first = 1) => Array.from({ length: count }, (_, i) => first + i);
const stateOf = (id: number) => ({ id, seen: [id] });

describe.each([1, 0])("a pool with %d workers", workers => {
  let pool: Pool;
  beforeAll(async () => {
    const options = { workers, queue: 32, capacity: "16MiB", lifetime: "last-close", directory } as const;
    pool = await Pool.open(`handover-${workers}`, options);
  });
  afterAll(() => pool.close());

  /** Reads and frees a large result. */
  async function take(ref: ObjectRef<Uint8Array>) {
    await pool.store.wait([ref]);
    const byte = pool.store.lease(ref).use(tasks.bytesIn);
    pool.store.free(ref);
    return byte;
  }

  /** Takes large results in the order of their arrival, once the store is full and further ones have had time to wait. */
  async function takeAll(refs: ObjectRef<Uint8Array>[]) {
    await pool.store.wait(refs, { count: 4 });
    await Bun.sleep(50);
    const bytes = new Map<string, unknown>();
    for await (const ref of pool.asCompleted(refs)) bytes.set(String(ref), await take(ref));
    return refs.map(ref => bytes.get(String(ref)));
  }

  test.each([tasks.render, tasks.renderBuffer])(
    "keeps the bytes of results that wait for space: $name",
    async render => {
      const refs = upTo(10).map(id => render.with({ cpus: workers }).submit(id));
      expect(await takeAll(refs as ObjectRef<Uint8Array>[])).toEqual(upTo(10));
    },
  );

  test("keeps all results of a task while one of them waits for space", async () => {
    const pairs = upTo(10).map(id => tasks.renderTwo.with({ cpus: workers }).submit(id));
    expect(await takeAll(pairs.map(pair => pair[1] as ObjectRef<Uint8Array>))).toEqual(upTo(10));
    expect(await Promise.all(pairs.map(pair => pool.get(pair[0])))).toEqual(upTo(10).map(stateOf));
  });

  test("keeps the results of an actor that wait for space", async () => {
    await using renderer = await tasks.Renderer.create({ concurrency: 10 });
    expect(await takeAll(upTo(10).map(id => renderer.call.render(id)))).toEqual(upTo(10));
    expect(await Promise.all(upTo(10).map(id => renderer.describe(id)))).toEqual(upTo(10).map(stateOf));
  });

  test.each([tasks.describe, tasks.describeAsync, tasks.describeSoon, tasks.describeLater])(
    "snapshots the results of tasks that run at the same time: $name",
    async each => {
      const refs = upTo(8).map(id => each.with({ cpus: 0 }).submit(id));
      expect(await Promise.all(refs.map(ref => pool.get(ref)))).toEqual(upTo(8).map(stateOf));
    },
  );

  test.each([tasks.states, tasks.asyncStates])("snapshots each value of concurrent generators: $name", async each => {
    const read = async (first: number) => {
      const values = [];
      for await (const ref of each.with({ cpus: 0 }).submit(first, 5)) values.push(await pool.get(ref));
      return values;
    };
    expect(await Promise.all([read(1), read(11)])).toEqual([upTo(5).map(stateOf), upTo(5, 11).map(stateOf)]);
  });

  test("keeps a yielded value that waits for space", async () => {
    const filler = pool.store.put(new Uint8Array(14_000_000));
    const stream = tasks.frames.with({ cpus: 0 }).submit(1, 2);
    await Bun.sleep(50);
    await pool.get(tasks.renderSmall.with({ cpus: 0 }).submit(99));
    pool.store.free(filler);
    const bytes = [];
    for await (const ref of stream) bytes.push(await take(ref));
    expect(bytes).toEqual([1, 2]);
  });

  test("map snapshots each result of a chunk", async () => {
    expect((await pool.map(tasks.render, upTo(4), { chunk: 2 })).map(tasks.bytesIn)).toEqual(upTo(4));
    expect((await pool.map(tasks.renderSmall, upTo(7), { chunk: 3 })).map(tasks.bytesIn)).toEqual(upTo(7));
    for (const each of [tasks.describe, tasks.describeAsync, tasks.describeSoon, tasks.describeLater])
      expect(await pool.map(each as typeof tasks.describe, upTo(7), { chunk: 3 })).toEqual(upTo(7).map(stateOf));
  });

  test.each([1, 3])("map snapshots items as they are yielded, in chunks of %d", async chunk => {
    const item = { id: 0, bytes: new Uint8Array(40_000) };
    function* items(first: number) {
      for (const id of upTo(7, first)) yield Object.assign(item, { id, bytes: item.bytes.fill(id) });
    }
    async function* later() {
      yield* items(21);
    }
    const map = async (source: Iterable<unknown> | AsyncIterable<unknown>) =>
      ((await pool.map(tasks.echo, source, { chunk })) as (typeof item)[]).map(one => [
        one.id,
        tasks.bytesIn(one.bytes),
      ]);
    const pairs = (first: number) => upTo(7, first).map(id => [id, id]);
    expect(await Promise.all([map(items(1)), map(items(11))])).toEqual([pairs(1), pairs(11)]);
    expect(await map(later())).toEqual(pairs(21));
  });

  test.each([1, 3])("map snapshots a collection at call time, in chunks of %d", async chunk => {
    const items = upTo(20).map(id => ({ id, bytes: new Uint8Array(40_000).fill(id) }));
    const expected = structuredClone(items);
    const [set, numbers] = [new Set(items), Buffer.from(upTo(20))];
    const maps = [items, set, numbers].map(source => pool.map(tasks.echo, source as Iterable<unknown>, { chunk }));
    for (const item of items.splice(0)) Object.assign(item, { id: 0 }).bytes.fill(0);
    set.clear();
    numbers.fill(0);
    expect(await Promise.all(maps)).toEqual([expected, expected, upTo(20)]);
  });

  test("snapshots the errors of calls that run at the same time", async () => {
    const stateIn = (error: Error) => (error.cause as { state: unknown }).state;
    const refs = upTo(8).map(id => tasks.fail.with({ cpus: 0 }).submit(id));
    expect(await Promise.all(refs.map(ref => pool.get(ref).catch(stateIn)))).toEqual(upTo(8).map(stateOf));
    await using renderer = await tasks.Renderer.create({ concurrency: 8 });
    expect(await Promise.all(upTo(8).map(id => renderer.fail(id).catch(stateIn)))).toEqual(upTo(8).map(stateOf));
  });

  test.each([1, 12])("map gives each item and result its own copy of a shared object, in chunks of %d", async chunk => {
    const table = { words: ["one", "two"] };
    const items = upTo(12).map(id => ({ id, table }));
    const results = (await pool.map(tasks.echo, items.values(), { chunk })) as typeof items;
    expect(results).toEqual(items);
    expect(new Set(results.map(result => result.table)).size).toBe(12);
  });

  test.each([1, 3])("map snapshots the items next to a promise at call time, in chunks of %d", async chunk => {
    const item = stateOf(2);
    const mapped = pool.map(tasks.echo, [Promise.resolve(1), item, null], { chunk });
    item.seen.push(3);
    expect(await mapped).toEqual([1, stateOf(2), null]);
  });

  test("map awaits items that are promises, and reports an item or a result that cannot be encoded", async () => {
    expect(await pool.map(tasks.echo, [Promise.resolve(1), 2, Promise.resolve(3)], { chunk: 2 })).toEqual([1, 2, 3]);
    const items = [...upTo(9).map(stateOf), { lock: new WeakMap() }, {}];
    await expect(pool.map(tasks.echo, items, { chunk: 3 })).rejects.toMatchObject({ path: "$[9].lock" });
    await expect(pool.map(tasks.echo, items.values(), { chunk: 3 })).rejects.toMatchObject({ path: "$[9].lock" });
  });

  test("a retry in map gets the item as it was sent", async () => {
    const items = upTo(3).map(id => ({ id, lines: [`line ${id}`] }));
    expect(await pool.map(tasks.consume, items, { chunk: 2 })).toEqual(items.map(({ lines }) => lines));
    expect(await pool.get(tasks.consume.submit({ id: 4, lines: ["alone"] }))).toEqual(["alone"]);
  });

  test("submitAsync snapshots its arguments at call time, even while the queue is full", async () => {
    const query = { page: 0, bytes: new Uint8Array(40_000) };
    const calls = upTo(50).map(page =>
      tasks.echo.submitAsync(Object.assign(query, { page, bytes: query.bytes.fill(page) })),
    );
    const values = (await Promise.all(calls.map(async call => pool.get(await call)))) as (typeof query)[];
    expect(values.map(({ page, bytes }) => [page, tasks.bytesIn(bytes)])).toEqual(upTo(50).map(page => [page, page]));
  });

  test("submitAsync snapshots its arguments while the store is full", async () => {
    const bytes = Buffer.alloc(3_000_000);
    const calls = upTo(10).map(id => tasks.firstByte.submitAsync(bytes.fill(id)));
    bytes.fill(0);
    expect(await Promise.all(calls.map(async call => pool.get(await call)))).toEqual(upTo(10));
  });

  test("a task with `code` gets the values that its variables have at each call", async () => {
    let factor = 0;
    const run = capture(
      (n: number) => n * factor,
      () => ({ factor }),
    );
    const scale = task(import.meta, "scale", run, { code: true });
    const refs = [];
    for (factor of [1, 2, 2, 3]) refs.push(scale.submit(10));
    const mapped = pool.map(scale, upTo(9));
    factor = 4;
    expect(await Promise.all(refs.map(ref => pool.get(ref)))).toEqual([10, 20, 20, 30]);
    expect(await mapped).toEqual(upTo(9).map(n => n * 3));
  });

  test("a task with `code` gets the current values of large variables, or is refused", async () => {
    let data: object = new Uint8Array(300_000);
    const run = capture(
      () => (data as unknown[]).length,
      () => ({ data }),
    );
    const length = task(import.meta, "length", run, { code: true });
    const refs = [length.submit()];
    data = new WeakMap();
    expect(() => length.submit()).toThrow("WeakMap");
    data = [1];
    expect(await pool.get([...refs, length.submit()])).toEqual([300_000, 1]);
  });
});

test("waiting calls with the same bytes share one copy", () => {
  const bytes = new Uint8Array(100).fill(1);
  const first = privateCopy(bytes);
  expect(first.buffer).not.toBe(bytes.buffer);
  expect(privateCopy(bytes.subarray())).toBe(first);
  expect(privateCopy(first)).toBe(first);
  expect(privateCopy(bytes.fill(2, 99))).toEqual(bytes);
  expect(first[99]).toBe(1);
});
