import { expect, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { ownTurn, whenReturned } from "../../../src/tasks/client/returned.ts";
import { Pool, type PoolOptions } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../../store/fresh.ts";
import * as tasks from "../waiting-tasks.ts";

cleanUpAfterEach();

const PATIENCE = { timeout: 20_000 };

const open = (workers: number, options: PoolOptions = {}) =>
  Pool.open(freshName(), { capacity: "16MiB", lifetime: "last-close", directory, workers, ...options });
const otherStore = (): tasks.Place => [freshStore().name, directory];
const freshCache = () => Cache.open(freshName(), { capacity: "16MiB", lifetime: "last-close", directory });
const times = <T>(count: number, make: (i: number) => T) => Array.from({ length: count }, (_, i) => make(i));

test.each([0, 1, 2])("tasks that wait for a cached value let its subtasks run on %d workers", async workers => {
  using cache = freshCache();
  await using pool = await open(workers);
  const refs = times(10, () => tasks.cached.submit([cache.name, directory]));
  expect(await pool.store.get(refs, PATIENCE)).toEqual(times(10, () => 7));
});

test("a task that computes a cached value keeps its slot", async () => {
  using cache = freshCache();
  await using pool = await open(1);
  const spans = await pool.store.get(times(3, i => tasks.cachedSpan.submit([cache.name, directory], `key ${i}`)));
  expect(spans[1]![0]).toBeGreaterThanOrEqual(spans[0]![1]);
  expect(spans[2]![0]).toBeGreaterThanOrEqual(spans[1]![1]);
});

test.each([
  ["lock", tasks.locked],
  ["semaphore", tasks.permitted],
])("tasks that wait for a %s let the holder's subtasks run", async (_, task) => {
  const place = otherStore();
  await using pool = await open(2);
  const refs = times(10, () => task.submit(place));
  expect(await pool.store.get(refs, PATIENCE)).toEqual(times(10, () => 7));
});

test("without workers, a task that waits for its subtasks does not let the next one start", async () => {
  await using pool = await open(0);
  const spans = await pool.store.get(times(5, () => tasks.spanOfSubtasks.submit()));
  for (let i = 1; i < spans.length; i++) expect(spans[i]![0]).toBeGreaterThanOrEqual(spans[i - 1]![1]);
});

test.each([0, 1])("tasks that wait on either end of a channel let the other end run on %d workers", async workers => {
  const place = otherStore();
  await using pool = await open(workers);
  const first = times(4, () => tasks.receive.submit(place));
  const sent = times(8, i => tasks.send.submit(place, i));
  const second = times(4, () => tasks.receive.submit(place));
  const received = await pool.store.get([...first, ...second], PATIENCE);
  expect(received.toSorted()).toEqual(times(8, i => i));
  await pool.store.get(sent);
});

test.each([
  ["get", tasks.get, [5, 5, 5], {}],
  ["getSync", tasks.getSync, [5, 5, 5], {}],
  // These tasks share an iterator, so no extra worker may start.
  ["follow", tasks.follow, [5, 6, 7], { maxClients: 2 }],
] as const)("tasks that %s a name in another store let its writer run", async (_, task, expected, options) => {
  const place = otherStore();
  await using pool = await open(1, options);
  const refs = times(3, () => task.submit(place));
  tasks.put.submit(place, 5);
  expect<unknown>(await pool.store.get(refs, PATIENCE)).toEqual(expected);
});

test("a call does not wait a turn once the result of an earlier async call is captured", async () => {
  const later = Promise.withResolvers<number>();
  const captured = whenReturned(() => later.promise, String);
  later.resolve(1);
  expect(await captured).toBe("1");
  expect(ownTurn()).toBeUndefined();
});
