import { expect, spyOn, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ObjectRef, Store } from "../../../src/index.ts";
import { Pool, TaskCancelledError, WorkerDiedError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { scaled } from "../../support/long.ts";
import { temporaryFolder } from "../../support/program.ts";
import { workerTimeouts } from "../../support/timeouts.ts";
import {
  add,
  blockUntil,
  busy,
  die,
  fail,
  largeResult,
  lengthOf,
  next,
  nextAgain,
  nextTwo,
  note,
  pidOf,
  Recorder,
  zeros,
} from "../defined.ts";

cleanUpAfterEach();

/** More than twice the number from which the queue packs its calls. */
const COUNT = scaled(2500, 5000);

const open = (name: string) => Pool.open(name, { workers: 1, capacity: "32MiB", lifetime: "last-close", directory });

test("thousands of waiting tasks run in order, even without a ref to their results", async () => {
  using folder = temporaryFolder("backlog");
  const file = join(folder.path, "order");
  await using pool = await open("order");
  await pool.get(pidOf.submit());
  busy.submit(200);
  for (let i = 0; i < COUNT; i++) note.submit(file, `${i} `);
  const last = note.submit(file, "end");
  expect(pool.progress().waiting).toBeGreaterThan(COUNT);
  Bun.gc(true);
  await pool.get(last);
  expect(readFileSync(file, "utf8")).toBe(`${Array.from({ length: COUNT }, (_, i) => i).join(" ")} end`);
  // The last report arrives after the result.
  while (pool.progress().running > 0) await Bun.sleep(1);
  expect(pool.progress()).toMatchObject({ waiting: 0, done: COUNT + 3 });
  pool.store.check();
}, 60_000);

test("tasks taken back from a worker that is busy with a long task keep their order", async () => {
  using folder = temporaryFolder("given-back");
  const file = join(folder.path, "order");
  await using pool = await open("given-back");
  let last = note.submit(file, "0 ");
  for (let i = 1; i < scaled(1800, 6000); i++) {
    // The host takes tasks back from a worker that is silent for 10 ms, and the worker continues at the same moment.
    if (i % 60 === 0) busy.submit(10 + (i % 7) / 4);
    last = note.submit(file, `${i} `);
  }
  await pool.get(last);
  const order = readFileSync(file, "utf8").trim().split(" ").map(Number);
  expect(order.filter((number, i) => number !== i)).toEqual([]);
}, 60_000);

test("pool.run returns the results of a burst although the next task blocks their worker", async () => {
  using folder = temporaryFolder("burst");
  await using pool = await open("burst");
  const burst = (length: number) => Promise.all(Array.from({ length }, (_, i) => pool.run(add, i, 1)));
  for (const count of [1, 5, 20, 100, COUNT]) {
    await burst(500);
    const file = join(folder.path, String(count));
    const [before, blocked, after] = [burst(count), pool.run(blockUntil, file), burst(20)];
    expect(await before).toEqual(Array.from({ length: count }, (_, i) => i + 1));
    writeFileSync(file, "");
    await Promise.all([blocked, after]);
  }
}, 60_000);

test("each of thousands of waiting tasks can be cancelled, and the others still run", async () => {
  await using pool = await open("cancel");
  await pool.get(pidOf.submit());
  busy.submit(200);
  const refs = Array.from({ length: COUNT }, (_, i) => add.submit(i, 1));
  const failing = fail.submit("late");
  const cancelled = new Set([0, 1, 2000, 2001, 1999, COUNT - 1]);
  for (const i of cancelled) pool.cancel(refs[i]!);
  for (const i of cancelled) await expect(pool.get(refs[i]!)).rejects.toThrow(TaskCancelledError);
  const others = refs.filter((_, i) => !cancelled.has(i));
  expect(await pool.store.get(others)).toEqual(refs.flatMap((_, i) => (cancelled.has(i) ? [] : [i + 1])));
  await expect(pool.get(failing)).rejects.toThrow("late");
  expect(await pool.get(add.submit(1, 2))).toBe(3);
}, 60_000);

test("tasks that depend on thousands of queued tasks do not each call store.wait", async () => {
  await using pool = await open("dependents");
  using wait = spyOn(pool.store, "wait");
  const first = Array.from({ length: COUNT }, (_, i) => add.submit(i, 1));
  // With a priority, the host waits for the arguments of a call.
  const second = first.map(ref => add.with({ priority: 0 }).submit(ref, 1));
  expect(wait.mock.calls.length).toBe(0);
  expect(await pool.get(second.at(-1)!)).toBe(COUNT + 1);
}, 60_000);

test("the death of a worker loses no waiting task", async () => {
  await using pool = await open("deaths");
  const dead = die.submit();
  const refs = Array.from({ length: COUNT }, (_, i) => add.submit(i, 1));
  await expect(pool.get(dead)).rejects.toThrow(WorkerDiedError);
  expect((await pool.store.get(refs)).at(-1)).toBe(COUNT);
}, 60_000);

test("a closing pool cancels all waiting tasks", async () => {
  const pool = await open("close");
  using store = Store.open("close", { directory, mustExist: true });
  busy.submit(200);
  const texts = Array.from({ length: COUNT }, (_, i) => add.submit(i, 1)).map(ref => ref.export());
  await pool.close({ drain: false });
  const failures = await Promise.allSettled(texts.map(text => store.get(store.parse(text))));
  expect(failures.filter(({ status }) => status === "fulfilled")).toEqual([]);
  expect((failures.at(-1) as PromiseRejectedResult).reason).toBeInstanceOf(TaskCancelledError);
}, 60_000);

test("arguments wait for space in a store that cannot hold all of them", async () => {
  const lengths = Array.from({ length: scaled(24, 60) }, (_, i) => (i % 3 === 0 ? 100 : 3_000_000 + i));
  await using pool = await open("large");
  const arrays = lengths.values().map(length => new Uint8Array(length));
  expect(await pool.map(lengthOf, arrays)).toEqual(lengths);
  const refs: ObjectRef<number>[] = [];
  for (const length of lengths) refs.push(await lengthOf.submitAsync(new Uint8Array(length)));
  expect(await pool.store.get(refs)).toEqual(lengths);
}, 60_000);

test.each([0, 2])(
  "the results of map may be larger than the store, with %d workers",
  async workers => {
    await using pool = await Pool.open("mapped", { workers, capacity: "8MiB", lifetime: "last-close", directory });
    const lengths = [
      5_000_000,
      ...Array.from({ length: scaled(20, 40) }, (_, i) => (i % 5 === 0 ? 100 : 1_000_000 + i)),
    ];
    const results = await pool.map(zeros, lengths);
    expect(results.map(bytes => [bytes.length, bytes.at(-1)])).toEqual(lengths.map(length => [length, 0]));
  },
  60_000,
);

test("a chunk of map can have refs to more bytes than the store holds in memory", async () => {
  using folder = temporaryFolder("spilled-items");
  const spill = { directories: [folder.path] };
  await using pool = await Pool.open("spilled", {
    workers: 1,
    capacity: "8MiB",
    lifetime: "last-close",
    directory,
    spill,
  });
  const refs = Array.from({ length: 12 }, () => pool.store.put(new Uint8Array(1_000_000)));
  expect(await pool.map(lengthOf, refs, { chunk: 12 })).toEqual(refs.map(() => 1_000_000));
}, 60_000);

test("a worker pauses while too many results wait for space in the store", async () => {
  using folder = temporaryFolder("unstored");
  const file = join(folder.path, "begun");
  await using pool = await open("unstored");
  const refs = Array.from({ length: scaled(30, 50) }, () => largeResult.submit(file));
  let read = 0;
  for (let ref = refs.shift(); ref !== undefined; ref = refs.shift()) {
    expect((await pool.get(ref)).length).toBe(3_000_000);
    await Bun.sleep(10);
    // The store has space for 11 results, and the refs that this loop has dropped may still keep some.
    expect(readFileSync(file, "utf8").length).toBeLessThanOrEqual(++read + 11 + 9);
  }
}, 60_000);

// Each call has a parameter of 10 MB, so three calls fill the store.
const large = (value: number) => new Uint8Array(10_000_000).fill(value);

test("a result can reuse the space of its task's arguments", async () => {
  await using pool = await open("own-space");
  const results = [0, 1, 2].map(value => next.submit(large(value)));
  for (let i = 0; i < 3; i++) expect((await pool.get(results.shift()!, { timeout: 15_000 })).at(-1)).toBe(i + 1);
}, 60_000);

test("the result of an idempotent task can reuse the space of its arguments after a while", async () => {
  using _ = workerTimeouts(scaled({ keptArgumentsMs: 200 }, {}));
  await using pool = await open("own-space-at-last");
  const others = [pool.store.put(large(1)), pool.store.put(large(2))];
  expect((await pool.get(nextAgain.submit(large(0)), { timeout: 20_000 })).at(-1)).toBe(1);
  expect(others.map(ref => pool.store.getSync(ref)[0])).toEqual([1, 2]);
}, 60_000);

test("generator values and actor results can reuse the space of their arguments", async () => {
  await using pool = await open("own-space-of-others");
  await using recorder = await Recorder.create();
  const calls = [0, 1].map(value => recorder.call.next(large(value)));
  const stream = nextTwo.submit(large(5));
  for (let i = 0; i < 2; i++) expect((await pool.get(calls.shift()!, { timeout: 15_000 })).at(-1)).toBe(i + 1);
  const values: number[] = [];
  for await (const ref of stream) values.push((await pool.get(ref)).at(-1)!);
  expect(values).toEqual([6, 7]);
}, 60_000);
