import { expect, test } from "bun:test";
import { Channel, type Job } from "../../src/channel/index.ts";
import { AbortedError, InvalidArgumentError, TimedOutError } from "../../src/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { until } from "../support/until.ts";

cleanUpAfterEach();

/** Work that records its jobs, and finishes them once `open` is called. */
function gatedWork() {
  const { promise, resolve: open } = Promise.withResolvers<void>();
  const jobs: Job<number>[] = [];
  const work = (_: number, job: Job<number>) => jobs.push(job) && promise;
  return { jobs, work, open };
}

/** Takes the remaining messages, as sorted pairs of a value and its attempt. */
async function rest(channel: Channel<number>): Promise<number[][]> {
  const found: number[][] = [];
  channel.end();
  await channel.each((value, job) => found.push([value, job.attempts]));
  return found.sort();
}

test.each([{}, { maxAttempts: 1 }])("stop finishes the running jobs and leaves the others: %j", async options => {
  using channel = Channel.open<number>(freshStore(), "jobs");
  await channel.sendMany([1, 2, 3, 4]);
  const { jobs, work, open } = gatedWork();
  const consumer = channel.each(work, { concurrency: 2, ...options });
  expect(consumer).toBeInstanceOf(Promise);
  await until(() => jobs.length === 2);
  const stopped = consumer.stop();
  await Bun.sleep(1);
  expect(Bun.peek.status(stopped)).toBe("pending");
  open();
  expect(await Promise.all([stopped, consumer, consumer.stop()])).toEqual([undefined, undefined, undefined]);
  expect([jobs.length, channel.receivers]).toEqual([2, 0]);
  expect(await rest(channel)).toEqual([
    [3, 1],
    [4, 1],
  ]);
});

test("no job starts after stop, in whichever microtask it is called", async () => {
  for (let ticks = 0; ticks < 12; ticks++) {
    using channel = Channel.open<number>(freshStore(), "jobs");
    await channel.sendMany(Array.from({ length: 20 }, (_, i) => i));
    let started = 0;
    const consumer = channel.each(() => started++, { concurrency: 4 });
    for (let i = 0; i < ticks; i++) await undefined;
    const before = started;
    await consumer.stop();
    expect([started, channel.length]).toEqual([before, 20 - before]);
  }
});

test("while a stopped loop finishes a job, its successor gets the prefetched and the new messages", async () => {
  using channel = Channel.open<number>(freshStore(), "jobs");
  await channel.sendMany([1, 2]);
  const { jobs, work, open } = gatedWork();
  const old = channel.each(work);
  await until(() => jobs.length === 1);
  const stopped = old.stop();
  const received: string[] = [];
  const successor = channel.each((value, job) => received.push(`${value}, attempt ${job.attempts}`));
  await until(() => received.length === 1);
  await channel.send(3);
  await until(() => received.length === 2);
  open();
  await Promise.all([stopped, successor.stop()]);
  expect([received, channel.length]).toEqual([["2, attempt 1", "3, attempt 1"], 0]);
});

test("a job that fails during the stop returns to the channel", async () => {
  using channel = Channel.open<number>(freshStore(), "jobs");
  await channel.send(1);
  const fail = () => {
    void consumer.stop();
    throw new Error("no");
  };
  const consumer = channel.each(fail, { onError() {} });
  await consumer;
  expect(await rest(channel)).toEqual([[1, 2]]);
});

test.each([{}, { leaseTimeout: "1h" }])(
  "at its timeout, stop aborts and returns the running jobs: %j",
  async options => {
    using channel = Channel.open<number>(freshStore(), "jobs");
    await channel.sendMany([1, 2, 3]);
    const { jobs, work, open } = gatedWork();
    const errors: unknown[] = [];
    const consumer = channel.each(work, { concurrency: 2, onError: error => errors.push(error), ...options });
    await until(() => jobs.length === 2);
    const early = jobs[0]!.signal;
    await consumer.stop({ timeout: 1 });
    expect([early.reason, jobs[1]!.signal.reason]).toEqual([expect.any(TimedOutError), expect.any(TimedOutError)]);
    open();
    expect((await rest(channel)).join(" ")).toBe("1,2 2,2 3,1");
    expect(errors).toEqual([]);
  },
);

test("stop ends an idle fanout loop, and a loop whose store is closed", async () => {
  const store = freshStore();
  using news = Channel.open(store, "news", { mode: "fanout" });
  const idle = news.each(() => {});
  await Bun.sleep(1);
  await idle.stop();
  expect(news.receivers).toBe(0);

  const channel = Channel.open<number>(store, "jobs");
  await channel.send(1);
  const { jobs, work, open } = gatedWork();
  const consumer = channel.each(work);
  await until(() => jobs.length === 1);
  store.close();
  await consumer.stop({ timeout: 0 });
  open();
});

test("stop reports bad arguments, and the error of the loop", async () => {
  using channel = Channel.open(freshStore(), "jobs");
  const controller = new AbortController();
  const consumer = channel.each(() => {}, { signal: controller.signal });
  await expect(consumer.stop({ timeout: "soon" })).rejects.toThrow('timeout is "soon"');
  expect(channel.receivers).toBe(1);
  controller.abort();
  await expect(consumer.stop({ timeout: "1h" })).rejects.toThrow(AbortedError);
  await expect(channel.each(1 as never).stop()).rejects.toThrow(InvalidArgumentError);
});

test.each([{}, { maxAttempts: 1 }])("closing a channel lets the running jobs finish, once: %j", async options => {
  const store = freshStore();
  const channel = Channel.open<number>(store, "jobs");
  await channel.sendMany([1, 2, 3]);
  const { jobs, work, open } = gatedWork();
  const consumer = channel.each(work, { concurrency: 2, ...options });
  await until(() => jobs.length === 2);
  channel.close();
  using other = Channel.open<number>(store, "jobs");
  expect([channel.closed, other.info()]).toMatchObject([true, { running: 2, ready: 1 }]);
  open();
  await consumer;
  expect([await rest(other), other.dropped]).toEqual([[[3, 1]], 0]);
  other.close();
  expect(store.objects().find(({ structure }) => structure?.name === "jobs")?.leases).toBe(0);
});
