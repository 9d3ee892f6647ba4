// Asynchronous updates of one Store that wait for each other. The first call stores at once, and the others queue.

import { expect, spyOn, test } from "bun:test";
import { AsyncLocalStorage } from "node:async_hooks";
import { encode } from "../../../src/codec/index.ts";
import { SharedList, SharedMap } from "../../../src/collections/index.ts";
import {
  AbortedError,
  EncodeError,
  InvalidArgumentError,
  type ObjectRef,
  register,
  type Store,
  StoreClosedError,
  StoreFullError,
} from "../../../src/index.ts";
import { useClock } from "../../../src/runtime/time/clock.ts";
import { realClock } from "../../../src/runtime/time/real-clock.ts";
import fc from "../../support/fast-check.ts";
import { cleanUpAfterEach, freshStore } from "../fresh.ts";

cleanUpAfterEach();

type Change = (old: never) => unknown;
const increment = (count = 0) => count + 1;
const push =
  (item: unknown) =>
  (list: unknown[] = []) =>
    Object.assign(list, { [list.length]: item });

class Ledger {
  count = 0;
  readonly self: Ledger = this;
  readonly list = SharedList.from([1, 2]);
  rows = SharedMap.from(Array.from({ length: 5000 }, (_, i) => [i, i] as const));

  add(): this {
    this.rows = this.rows.with([[-++this.count, this.count]]);
    return this;
  }
}
register("update-batches.Ledger", Ledger);

/** Returns the result or error of each update, and the number of puts. Time stands still, so it ends no batch. */
async function updateAll(store: Store, changes: (Change | [Change, object])[]) {
  using _ = useClock({ ...realClock, now: () => 1 });
  using put = spyOn(store.internals.writer, "putAsync");
  const update = (change: Change, options?: object) =>
    store.updateAsync("n", change as never, options).catch(error => error);
  const results = await Promise.all(
    changes.map(change => (Array.isArray(change) ? update(...change) : update(change))),
  );
  return { results, puts: put.mock.calls.length };
}

test("waiting functions are applied in order and stored once, whether or not they are async", async () => {
  const store = freshStore();
  const add =
    (key: number) =>
    (map = SharedMap.from<number, number>([])) =>
      map.with([[key, map.size]]);
  const changes = Array.from({ length: 16 }, (_, i): Change => (i % 3 === 2 ? async map => add(i)(map) : add(i)));
  const { results, puts } = await updateAll(store, changes);
  expect([results.map(map => (map as SharedMap).size), puts]).toEqual([changes.map((_, i) => i + 1), 2]);
  expect([...store.peek<SharedMap>("n")!]).toEqual(changes.map((_, i) => [i, i]));
});

test("a function changes neither an earlier result nor the store if it fails", async () => {
  const store = freshStore();
  const failure = new Error("of the function");
  const fail = (list: unknown[]) => {
    (list[0] as unknown[]).push("partial");
    throw failure;
  };
  const forget = (list: unknown[]) => void list.push("partial");
  const { results, puts } = await updateAll(store, [
    push([]),
    push(1),
    fail,
    push(2),
    async list => fail(list),
    forget,
  ]);
  expect(results).toEqual([[[]], [[], 1], failure, [[], 1, 2], failure, expect.any(InvalidArgumentError)]);
  expect([store.peek("n"), puts]).toEqual([[[], 1, 2], 2]);
});

test.each([
  ["a small typed array is copied for", () => new Uint8Array(1), 2],
  ["a Buffer of 256 KiB is copied for", () => Buffer.alloc(1 << 18), 2],
  ["an array of megabytes is stored before", () => new Uint8Array(1 << 21), 3],
])("%s the next function", async (_, create, expectedPuts) => {
  const bump = (bytes: Uint8Array = create()) => bytes.fill(bytes[0]! + 1, 0, 1);
  const { results, puts } = await updateAll(freshStore({ capacity: "16MiB" }), [bump, bump, bump]);
  expect([results.map(bytes => (bytes as Uint8Array)[0]), puts]).toEqual([[1, 2, 3], expectedPuts]);
});

test("instances, cycles and nested collections are batched", async () => {
  const store = freshStore();
  const { results, puts } = await updateAll(
    store,
    Array(4).fill((old = new Ledger()) => old.add()),
  );
  const last = store.peek<Ledger>("n")!;
  expect([results.map(ledger => (ledger as Ledger).count), puts]).toEqual([[1, 2, 3, 4], 2]);
  expect([last.self === last, last.count, last.rows.size, last.rows.get(-4), last.list.at(1)]).toEqual([
    true,
    4,
    5004,
    4,
    2,
  ]);
});

test("each result of a batch has refs of its own", async () => {
  const store = freshStore();
  const refs = [1, 2, 3, 4].map(value => store.put(value));
  const { results, puts } = await updateAll(
    store,
    refs.map(ref => () => ({ ref })),
  );
  for (const ref of refs) ref[Symbol.dispose]();
  expect([results.map(result => store.peek((result as { ref: ObjectRef }).ref)), puts]).toEqual([[1, 2, 3, 4], 2]);
});

test("only the update whose value cannot be stored fails", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const large: [Change, object] = [push("x".repeat(2_000_000)), { timeout: 0 }];
  const { results } = await updateAll(store, [push(1), push(2), push(Symbol()), push(3)]);
  expect(results).toEqual([[1], [1, 2], expect.any(EncodeError), [1, 2, 3]]);
  const later = await updateAll(store, [push(4), push(5), push(6), large]);
  expect(
    later.results.map(result => (result instanceof StoreFullError ? "full" : (result as unknown[]).length)),
  ).toEqual([4, 5, 6, "full"]);
});

test("a collection that cannot be stored fails its own update, even if the next one replaces it", async () => {
  const store = freshStore();
  const rows = SharedMap.from(Array.from({ length: 50_000 }, (_, i) => [i, i] as const));
  const lease = store.lease<SharedMap>(store.put(rows));
  const released = [lease.value, lease.value.with([[0, 1]])];
  lease.release();
  const replace = () => SharedMap.from({ a: 1 });
  for (const bad of [new Proxy(rows, {}), Object.create(rows), ...released]) {
    const { results } = await updateAll(store, [replace, () => bad, replace]);
    expect(results.map(result => result instanceof Error)).toEqual([false, true, false]);
  }
});

test("a batch that loses runs again, and reports no error that was based on it", async () => {
  const store = freshStore();
  let hasRaced = false;
  const race = (count: number) => {
    if (!hasRaced) store.put(10, { name: "n", replace: true });
    hasRaced = true;
    return count + 1;
  };
  const atLeastTen = (count: number) => (count < 10 ? expect.unreachable() : count + 1);
  expect((await updateAll(store, [increment, increment, atLeastTen, race])).results).toEqual([1, 11, 12, 13]);
});

test("an update that is aborted in the queue or in a batch stores nothing, and the others go on", async () => {
  const store = freshStore();
  const [queued, applied] = [new AbortController(), new AbortController()];
  const abort = (controller: AbortController, item: number) => (list: unknown[]) => {
    controller.abort();
    return push(item)(list);
  };
  const { results } = await updateAll(store, [
    push(1),
    abort(queued, 2),
    [push("queued"), { signal: queued.signal }],
    push(3),
    [push("applied"), { signal: applied.signal }],
    abort(applied, 4),
  ]);
  expect(results.map(result => result instanceof AbortedError)).toEqual([false, false, true, false, true, false]);
  expect(store.peek("n")).toEqual([1, 2, 3, 4]);
});

test("functions that hang hold up no others, and slow ones are not called twice at once", async () => {
  const store = freshStore();
  const { promise: hanging, resolve } = Promise.withResolvers<void>();
  const calls = [0, 0, 0];
  const slowly = (i: number) =>
    store.updateAsync<number>("n", async count => {
      calls[i]!++;
      await hanging;
      return increment(count);
    });
  const quickly = () => store.updateAsync("n", increment);
  const updates = [slowly(0), quickly(), slowly(1), quickly(), quickly(), slowly(2), quickly()];
  expect([await updates.at(-1), calls]).toEqual([4, [1, 1, 1]]);
  resolve();
  expect((await Promise.all(updates)).sort()).toEqual([1, 2, 3, 4, 5, 6, 7]);
});

test("each update keeps its pin option and its asynchronous context", async () => {
  const store = freshStore();
  const context = new AsyncLocalStorage<number>();
  const note = (list: unknown[] = []) => [...list, context.getStore()];
  await Promise.all(
    [1, 2, 3, 4].map(id => context.run(id, () => store.updateAsync("n", note, { pin: id === 4 ? false : "name" }))),
  );
  expect([store.peek("n"), [...store.objects()]]).toMatchObject([[1, 2, 3, 4], [{ pins: 0 }]]);
});

test("all waiting updates reject if the store is closed", async () => {
  const store = freshStore();
  const { results } = await updateAll(store, [increment, increment, increment, () => store.close() ?? 0, increment]);
  expect(results).toEqual([1, ...Array(4).fill(expect.any(StoreClosedError))]);
});

test("the copy that a function gets is what the store would return", () => {
  const store = freshStore();
  const all = {
    withDate: true,
    withMap: true,
    withSet: true,
    withTypedArray: true,
    withBigInt: true,
    withNullPrototype: true,
    withSparseArray: true,
  };
  const isExact = (value: unknown, identity: boolean) => {
    using ref = store.put(value, { identity });
    expect(encode(store.internals.codec.copy(value, identity, Infinity)!.value)).toEqual(encode(store.peek(ref)));
  };
  fc.assert(fc.property(fc.anything(all), fc.boolean(), isExact), { numRuns: 200 });
  fc.assert(fc.property(fc.jsonValue(), fc.boolean(), isExact), { numRuns: 200 });
  const shared = {};
  const bytes = new Uint8Array(8);
  for (const value of [
    JSON.parse('{"__proto__":{"a":[1]}}'),
    [shared, shared],
    ...[new Date(Number.NaN), new Map([[shared, shared]]), new Set([shared, undefined])].map(value => [value, value]),
    [new Date(Number.NaN), new Map([[{ key: 1 }, new Set([[1], -0])]])],
    { rows: Array.from({ length: 2000 }, (_, i) => (i % 1999 === 0 ? shared : { i })) },
    Object.assign([], { 0: 1, 2: undefined }),
    { [Symbol.for("key")]: 1, value: Symbol.for("value") },
    Object.defineProperty({}, "hidden", { value: [1] }),
    Object.defineProperty({}, "getter", { get: () => [1], enumerable: true }),
    Object.freeze({ list: Object.freeze([-0, Number.NaN, 1n]) }),
    Array.from({ length: 1000 }).reduce(inner => ({ inner }), {}),
    { map: SharedMap.from({ a: 1 }) },
    [bytes, new Float64Array(bytes.buffer)],
    bytes.subarray(1),
    ["x".repeat(200_000), new Float64Array(1 << 13)],
    ...[[], new Date(), new Map(), new Uint8Array(1)].map(value => Object.assign(value, { extra: 1 })),
  ])
    for (const identity of [true, false]) isExact(value, identity);
  for (const member of [
    Object.setPrototypeOf(new Map([[1, 2]]), Object.prototype),
    Object.create(Map.prototype),
    () => 1,
    Symbol(),
  ])
    expect(() => store.internals.codec.copy([{ member }], true, Infinity)).toThrow(EncodeError);
});

test("the copy of plain data shares no object with it", () => {
  const value = { rows: [{ tags: new Set([new Date(1)]) }], map: SharedMap.from({ a: 1 }) };
  const copy = freshStore().internals.codec.copy(value, undefined, Infinity)!.value as typeof value;
  const parts = (root: typeof value) => [
    root,
    root.rows,
    root.rows[0],
    root.rows[0]!.tags,
    ...root.rows[0]!.tags,
    root.map,
  ];
  expect(parts(copy).map((part, i) => part === parts(value)[i])).toEqual(Array(6).fill(false));
});
