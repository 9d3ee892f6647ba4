import { expect, test } from "bun:test";
import { Channel, ChannelEndedError, listChannels } from "../../src/channel/index.ts";
import { DecodeError, InvalidArgumentError, type Store, StoreFullError } from "../../src/index.ts";
import type { EncodedValue } from "../../src/object/item.ts";
import { openMessages } from "../../src/store/store.ts";
import { StructureKind } from "../../src/store/structure-name.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { until } from "../support/until.ts";
import { advanceClock, HOUR } from "./clock.ts";
import { messageOf, numberOf } from "./model.ts";

cleanUpAfterEach();

const numbers = (count: number) => Array.from({ length: count }, (_, i) => i);
const valuesIn = async <T>(channel: Channel<T>) => (await channel.peek({ limit: Infinity })).map(({ value }) => value);
const failuresIn = async (channel: Channel) => (await channel.peek({ limit: Infinity })).map(({ failure }) => failure);
const sealedIn = (store: Store) =>
  [...store.objects()].filter(({ state, structure }) => state === "sealed" && !structure);

/** Fails all ready messages of a channel once, which moves them to "failed". */
async function failAll(channel: Channel, error: (value: unknown) => unknown = () => new Error("no")): Promise<void> {
  await using jobs = channel.leased({ maxAttempts: 1, deadLetter: "failed" });
  for (let left = channel.info().ready; left > 0; left--) {
    const job = (await jobs.next()).value!;
    job.retry({ error: error(job.value) });
  }
}

test("listChannels counts each state, and peek shows the messages without consuming them", async () => {
  const store = freshStore();
  using jobs = Channel.open(store, "jobs", { capacity: 8, overflow: "drop-oldest" });
  Channel.open(store, "a", { mode: "fanout" }).end();
  await jobs.sendMany(numbers(7).map(messageOf));
  await jobs.send(messageOf(7), { delay: "2h" });
  await jobs.send(messageOf(8), { delay: "1h" });
  // The sole receiver fetches all ready messages, but only the first is running.
  await using loop = jobs.leased();
  await loop.next();
  expect(listChannels(store)).toMatchObject([
    { name: "a", mode: "fanout", ended: true, ready: 0, oldestMs: undefined },
    { name: "jobs", capacity: 8, ended: false, ready: 5, delayed: 2, running: 1, dropped: 1, receivers: 1 },
  ]);
  expect(jobs.info().oldestMs).toBeWithin(0, HOUR);
  const shown = (await jobs.peek()).map(m => [numberOf(m.value), m.state, m.attempts, Math.round(m.delayMs / HOUR)]);
  expect<unknown>(shown).toEqual([
    [1, "running", 1, 0],
    ...[2, 3, 4, 5, 6].map(number => [number, "ready", 0, 0]),
    [8, "delayed", 0, 1],
    [7, "delayed", 0, 2],
  ]);
  expect((await jobs.peek({ state: "ready", offset: 1, limit: 2 })).map(m => numberOf(m.value))).toEqual([3, 4]);
  const next = (await loop.next()).value!;
  expect([numberOf(next.value), next.attempts, jobs.length]).toEqual([2, 1, 8]);
});

test("peek follows the queue's order in a large channel whose rows have been reused", async () => {
  using jobs = Channel.open<number>(freshStore(), "jobs", { capacity: 5000 });
  await jobs.sendMany(numbers(5000));
  for await (const value of jobs) if (value === 2999) break;
  await jobs.sendMany(numbers(3000).map(i => 5000 + i));
  expect(await valuesIn(jobs)).toEqual(numbers(5000).map(i => 3000 + i));
});

test("peek shows a message that it cannot decode, and tools get the encoded bytes", async () => {
  const store = freshStore();
  using raw = openMessages(store.name, { directory });
  const encoded = (...bytes: number[]) => ({ inband: Uint8Array.from(bytes), buffers: [], references: [] });
  await Channel.open(raw, "jobs").send(encoded(0xc1));
  using jobs = Channel.open(store, "jobs");
  await jobs.sendMany([1, 2]);
  const [bad, good] = await jobs.peek();
  expect(() => bad!.value).toThrow(DecodeError);
  expect(good!.value).toBe(1);
  expect(await valuesIn(Channel.open<EncodedValue>(raw, "jobs"))).toEqual([encoded(0xc1), encoded(1), encoded(2)]);
});

test("a dead letter keeps its last error, its attempts and its source, and is still the plain value", async () => {
  const store = freshStore();
  using jobs = Channel.open(store, "jobs");
  await jobs.sendMany(numbers(4).map(messageOf));
  jobs.end();
  await jobs.each(
    (value, job) => {
      throw new RangeError(`message ${numberOf(value)}, attempt ${job.attempts}`);
    },
    { maxAttempts: 2, deadLetter: "failed", onError: (_, job) => job.retry({ delay: 0 }) },
  );
  using failed = Channel.open(store, "failed");
  const expected = (value: unknown) => ({
    source: "jobs",
    attempts: 2,
    error: `RangeError: message ${numberOf(value)}, attempt 2`,
    stack: expect.stringContaining("inspect.spec.ts"),
    at: expect.any(Date),
  });
  const letters = await failed.peek();
  expect(letters.map(({ value }) => numberOf(value)).sort()).toEqual(numbers(4));
  for (const { value, failure } of letters) expect(failure).toEqual(expected(value));
  failed.end();
  for await (const job of failed.leased()) {
    expect(job.failure).toEqual(expected(job.value));
    job.done();
  }
  expect(sealedIn(store)).toEqual([]);
});

test("any thrown value, a timeout and a lost worker are described", async () => {
  const store = freshStore();
  using jobs = Channel.open<number>(store, "jobs");
  const hostile = Object.defineProperty(new Error(), "message", { get: () => Symbol() });
  const errors = ["text", { code: 7 }, "\0".repeat(100_000), hostile, undefined];
  await jobs.sendMany(numbers(errors.length));
  await failAll(jobs, value => errors[value as number]);
  await jobs.sendMany([5, 6]);
  jobs.end();
  const options = { maxAttempts: 1, deadLetter: "failed" };
  for await (const _ of jobs.leased(options)) break;
  await jobs.each(() => new Promise(() => {}), { ...options, leaseTimeout: 1, onError() {} });
  expect((await failuresIn(Channel.open(store, "failed"))).map(failure => failure!.error)).toEqual([
    "text",
    expect.stringContaining("code: 7"),
    "\0".repeat(2000),
    expect.stringContaining("cannot be converted"),
    undefined,
    expect.stringContaining("died or hung"),
    expect.stringMatching(/leaseTimeout|died or hung/),
  ]);
});

test("a message that waits for room in the dead-letter channel keeps its error for another worker", async () => {
  const store = freshStore();
  using jobs = Channel.open(store, "jobs");
  using failed = Channel.open(store, "failed", { capacity: 1 });
  await jobs.sendMany([1, 2]);
  await failAll(jobs, value => `error ${value}`);
  expect([failed.purge(), jobs.length]).toEqual([1, 1]);
  advanceClock(store, "jobs", HOUR);
  jobs.end();
  await jobs.each(() => {}, { maxAttempts: 1, deadLetter: "failed" });
  expect(await failuresIn(failed)).toMatchObject([{ source: "jobs", attempts: 1, error: "error 2" }]);
});

test("in a full store, a dead letter keeps its source and attempts, and can be requeued", async () => {
  const store = freshStore({ capacity: "1MiB", fullTimeout: 0 });
  using jobs = Channel.open(store, "jobs", { capacity: 4 });
  await jobs.send(1);
  await using loop = jobs.leased({ maxAttempts: 1, deadLetter: "failed" });
  for (const bytes of [20_000, 1000, 1]) {
    expect(() => {
      for (;;) store.put(new Uint8Array(bytes), { pin: true });
    }).toThrow(StoreFullError);
  }
  (await loop.next()).value!.retry({ error: "no" });
  using failed = Channel.open(store, "failed");
  expect(await failuresIn(failed)).toMatchObject([{ source: "jobs", attempts: 1, error: undefined }]);
  expect([await failed.requeue(), await valuesIn(jobs)]).toEqual([{ requeued: 1, left: 0 }, [1]]);
});

test("requeue returns each dead letter to its source in order, with its attempts reset", async () => {
  const store = freshStore();
  using failed = Channel.open(store, "failed", { capacity: 2000 });
  const [a, b] = ["a", "b"].map(name => Channel.open(store, name)) as [Channel, Channel];
  for (const source of [a, b]) {
    await source.sendMany(numbers(600));
    await failAll(source);
  }
  await failed.send("no source");
  await a.send("newer");
  expect(await failed.requeue({ limit: 2 })).toEqual({ requeued: 2, left: 1199 });
  expect(await failed.requeue()).toEqual({ requeued: 1198, left: 1 });
  expect([await valuesIn(a), await valuesIn(b)]).toEqual([["newer", ...numbers(600)], numbers(600)]);
  expect(await b.peek({ limit: 1 })).toMatchObject([{ attempts: 0, failure: undefined }]);
  expect([await failed.requeue({ to: "b" }), b.length]).toEqual([{ requeued: 1, left: 0 }, 601]);
  expect([a.purge(), b.purge(), sealedIn(store)]).toEqual([601, 601, []]);
});

test("requeue leaves the dead letters whose source is full, and drops none", async () => {
  const store = freshStore();
  using jobs = Channel.open(store, "jobs", { capacity: 3, overflow: "drop-oldest" });
  await jobs.sendMany([1, 2, 3]);
  await failAll(jobs);
  await jobs.sendMany([4, 5]);
  using failed = Channel.open(store, "failed");
  expect(await failed.requeue()).toEqual({ requeued: 1, left: 2 });
  expect([await valuesIn(jobs), await valuesIn(failed), jobs.dropped]).toEqual([[4, 5, 1], [2, 3], 0]);
  jobs.purge();
  jobs.end();
  expect(await failed.requeue()).toEqual({ requeued: 0, left: 2 });
  Channel.open(store, "news", { mode: "fanout" });
  for (const options of [{ to: "failed" }, { to: "news" }, { limit: -1 }])
    await expect(failed.requeue(options)).rejects.toThrow(InvalidArgumentError);
});

test("purge keeps running jobs, takes back fetched messages, and wakes a waiting sender", async () => {
  using jobs = Channel.open<number>(freshStore(), "jobs", { capacity: 4 });
  await jobs.sendMany([1, 2, 3]);
  await jobs.send(4, { delay: "1h" });
  await using loop = jobs.leased();
  const running = (await loop.next()).value!;
  const sending = jobs.send(5);
  expect(jobs.purge()).toBe(3);
  await sending;
  expect([running.done(), (await loop.next()).value!.value]).toEqual([true, 5]);
});

test("purge empties a fanout channel for all of its receivers", async () => {
  using news = Channel.open<number>(freshStore(), "news", { mode: "fanout" });
  const loops = [news[Symbol.asyncIterator](), news[Symbol.asyncIterator]()];
  await news.sendMany([1, 2]);
  await loops[0]!.next();
  expect([await valuesIn(news), news.purge()]).toEqual([[1, 2], 2]);
  await news.send(3);
  for (const loop of loops) expect((await loop.next()).value).toBe(3);
});

test("destroying a dead-letter channel frees its failures, and a running worker records new ones", async () => {
  const store = freshStore();
  using jobs = Channel.open(store, "jobs");
  const failed = Channel.open(store, "failed");
  const working = jobs.each(value => Promise.reject(value), { maxAttempts: 1, deadLetter: "failed", onError() {} });
  await jobs.send("first");
  await until(() => failed.length === 1);
  Channel.destroy(store, "failed");
  await expect(failed.peek()).rejects.toThrow(ChannelEndedError);
  const layout = { bytes: 0, isPersistent: false, settings: "01024" };
  expect(store.internals.structures.open(StructureKind.failures, "failed", layout)).toBeUndefined();
  await jobs.send("second");
  await jobs.end();
  await working;
  expect(await failuresIn(Channel.open(store, "failed"))).toMatchObject([{ error: "second" }]);
});
