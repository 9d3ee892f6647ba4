import { describe, expect, test } from "bun:test";
import { Channel, type Job } from "../../src/channel/index.ts";
import { InvalidArgumentError, TimedOutError } from "../../src/index.ts";
import { CHANNEL_LEAD_AT } from "../../src/native/layout.ts";
import { arrayOver } from "../../src/native/views.ts";
import { StructureKind } from "../../src/store/structure-name.ts";
import { cleanUpAfterEach, freshStore, sameStore } from "../store/fresh.ts";
import { FAKE_TIMERS } from "../support/fake-timers.ts";
import { until } from "../support/until.ts";
import { advanceClock, endlessBackoff, HOUR } from "./clock.ts";

cleanUpAfterEach();

async function nextJob<T>(jobs: AsyncIterator<Job<T>, undefined>): Promise<Job<T>> {
  return (await jobs.next()).value!;
}

describe("delays", () => {
  test("delayed messages arrive in the order in which they are due, after those that were ready", async () => {
    const store = freshStore();
    using channel = Channel.open<unknown>(store, "jobs");
    const large = new Uint8Array(100_000).fill(1);
    await channel.send(large, { delay: "3h" });
    await channel.sendMany(["a", "b", "c"], { delay: "2h" });
    expect([channel.trySend("first", { delay: HOUR }), channel.trySend(large, { delay: "4h" })]).toEqual([true, true]);
    await channel.send("now", { delay: 0 });
    channel.end();
    expect([channel.length, channel.delayed]).toEqual([7, 6]);
    advanceClock(store, "jobs", 2.5 * HOUR);
    expect([channel.length, channel.delayed]).toEqual([7, 2]);
    const got: unknown[] = [];
    for await (const value of channel) if (got.push(value) === 5) advanceClock(store, "jobs", 2 * HOUR);
    expect(got).toEqual(["now", "first", "a", "b", "c", large, large]);
  });

  test("thousands of messages with shuffled delays come out sorted", async () => {
    const store = freshStore();
    using channel = Channel.open<number>(store, "jobs", { capacity: 3000 });
    const ranks = Array.from({ length: 3000 }, (_, i) => (i * 1237) % 3000);
    for (const rank of ranks) channel.trySend(rank, { delay: (rank + 1) * 600_000 });
    advanceClock(store, "jobs", 3001 * 600_000);
    channel.end();
    expect(await Array.fromAsync(channel)).toEqual(ranks.sort((a, b) => a - b));
  });

  test.each(["queue", "fanout"] as const)("a retried message of a %s never returns before its delay", async mode => {
    using channel = Channel.open<number>(freshStore(), "jobs", { mode });
    const jobs = channel.leased();
    await channel.send(1);
    channel.end();
    const times: number[] = [];
    for await (const job of jobs) {
      times.push(performance.now());
      expect(job.attempts < 3 ? job.retry({ delay: "20ms" }) : job.done()).toBe(true);
    }
    expect(times).toHaveLength(3);
    // Timers count whole milliseconds.
    expect(Math.min(times[1]! - times[0]!, times[2]! - times[1]!)).toBeGreaterThan(18);
  });

  test("a delayed message counts against the capacity, and is dropped only if no other can be", async () => {
    const store = freshStore();
    using channel = Channel.open<string>(store, "jobs", { capacity: 2, overflow: "drop-oldest" });
    channel.trySend("late", { delay: "2h" });
    channel.trySend("ready");
    channel.trySend("soon", { delay: "1h" });
    channel.trySend("last");
    channel.end();
    advanceClock(store, "jobs", 3 * HOUR);
    expect([channel.dropped, await Array.fromAsync(channel)]).toEqual([2, ["last", "late"]]);
  });

  test("a send that waits for room keeps its delay", async () => {
    using channel = Channel.open<number>(freshStore(), "jobs", { capacity: 1 });
    await channel.send(1);
    const sending = channel.send(2, { delay: "1h" });
    for await (const _ of channel) break;
    await sending;
    expect([channel.length, channel.delayed]).toEqual([1, 1]);
  });

  test("delays and attempts outlive the store handle, and a restart of the clock does not prolong a delay", async () => {
    const store = freshStore();
    const first = sameStore(store);
    const channel = Channel.open<number>(first, "jobs");
    advanceClock(store, "jobs", 100 * HOUR);
    await channel.send(1);
    (await nextJob(channel.leased())).retry({ delay: "1h" });
    first.close();
    // Sets the clock back, as a reboot does.
    const { buffer } = store.internals.structures.open(StructureKind.channel, "jobs", {
      bytes: 0,
      isPersistent: false,
    })!;
    arrayOver(Uint32Array, buffer)[CHANNEL_LEAD_AT / 4] = 0;
    using again = Channel.open<number>(store, "jobs");
    expect(again.delayed).toBe(1);
    advanceClock(store, "jobs", 2 * HOUR);
    expect((await nextJob(again.leased())).attempts).toBe(2);
  });

  test.each(Object.keys(FAKE_TIMERS))("delays and leases follow %s", async kind => {
    using channel = Channel.open<number>(freshStore(), "jobs");
    using timers = FAKE_TIMERS[kind]!();
    await channel.send(1, { delay: "1h" });
    await using jobs = channel.leased({ leaseTimeout: "1h" });
    const first = nextJob(jobs);
    timers.advance(HOUR / 2);
    expect(channel.delayed).toBe(1);
    timers.advance(HOUR);
    const job = await first;
    timers.advance(HOUR);
    expect([job.signal.aborted, job.done(), (await nextJob(jobs)).attempts]).toEqual([true, false, 2]);
  });

  test("invalid delays and limits cause errors that name them, and change nothing", async () => {
    const store = freshStore();
    using channel = Channel.open<number>(store, "jobs");
    using news = Channel.open<number>(store, "news", { mode: "fanout" });
    await channel.send(1);
    const job = await nextJob(channel.leased());
    for (const delay of [-1, NaN, Infinity, "soon", null as never]) {
      await expect(channel.send(1, { delay })).rejects.toThrow("delay is");
      expect(() => channel.trySend(1, { delay })).toThrow(InvalidArgumentError);
      expect(() => job.retry({ delay })).toThrow(InvalidArgumentError);
    }
    await expect(news.send(1, { delay: 1 })).rejects.toThrow("fanout channel cannot delay");
    for (const [options, message] of [
      [{ maxAttempts: 0 }, "maxAttempts is 0"],
      [{ leaseTimeout: 0 }, "leaseTimeout is 0"],
      [{ leaseTimeout: "30d" }, 'leaseTimeout is "30d"'],
      [{ deadLetter: "failed" }, "maxAttempts is not"],
      [{ maxAttempts: 1, deadLetter: news as never }, "the name of a channel"],
      [{ maxAttempts: 1, deadLetter: "jobs" }, "the channel itself"],
      [{ maxAttempts: 1, deadLetter: "news" }, "is a fanout channel"],
    ] as const) {
      expect(() => channel.leased(options)).toThrow(message);
      await expect(channel.each(() => {}, options)).rejects.toThrow(message);
    }
    expect(() => news.leased({ maxAttempts: 1, deadLetter: "jobs" })).toThrow("cannot have a deadLetter");
    expect([channel.receivers, job.done(), channel.length]).toEqual([1, true, 0]);
  });
});

describe("each()", () => {
  /** A channel with one message whose next failure is followed by the longest backoff. */
  async function failedOften(): Promise<Channel<number>> {
    const channel = Channel.open<number>(freshStore(), "jobs");
    await channel.send(1);
    channel.end();
    for await (const job of channel.leased()) if (job.retry() && job.attempts === 12) break;
    return channel;
  }

  test("returns at once after job.done() in onError", async () => {
    using channel = await failedOften();
    using _backoff = endlessBackoff();
    await channel.each(() => Promise.reject(new Error("no")), { onError: (_, job) => job.done() });
    expect(channel.length).toBe(0);
  });

  test.each([
    ["throws", () => Promise.reject(new Error("no")), () => {}],
    ["calls retry()", (_: unknown, job: Job) => job.retry(), () => {}],
    ["throws, and onError calls retry()", () => Promise.reject(new Error("no")), (_: unknown, job: Job) => job.retry()],
  ])("backs off in the channel if the work %s", async (_, work, onError) => {
    using channel = await failedOften();
    let calls = 0;
    const running = channel.each((value, job) => ++calls && work(value, job), { onError });
    await until(() => channel.delayed === 1);
    channel.close();
    await running;
    expect(calls).toBe(1);
  });
});

describe("leaseTimeout", () => {
  test.each(["queue", "fanout"] as const)("each() reports hanging work of a %s and goes on", async mode => {
    using channel = Channel.open<string>(freshStore(), "jobs", { mode });
    using timers = FAKE_TIMERS["bun:test"]!();
    const [seen, errors, hanging]: [string[], unknown[], Job[]] = [[], [], []];
    const work = (value: string, job: Job) => {
      seen.push(value);
      if (value !== "hangs") return undefined;
      hanging.push(job);
      queueMicrotask(() => timers.advance(HOUR));
      return new Promise(() => {});
    };
    const running = channel.each(work, { leaseTimeout: "1h", maxAttempts: 2, onError: error => errors.push(error) });
    await channel.sendMany(["hangs", "fine"]);
    channel.end();
    await running;
    expect(seen.sort()).toEqual(["fine", "hangs", "hangs"]);
    expect(errors).toEqual(hanging.map(job => job.signal.reason));
    expect(errors[0]).toBeInstanceOf(TimedOutError);
    expect([hanging[0]!.done(), channel.length]).toEqual([false, 0]);
  });

  test("each() stops waiting for hanging work at the limit, even if the channel was closed meanwhile", async () => {
    const channel = Channel.open<number>(freshStore(), "jobs");
    using timers = FAKE_TIMERS["bun:test"]!();
    await channel.send(1);
    const errors: unknown[] = [];
    const work = () => {
      channel.close();
      queueMicrotask(() => timers.advance(HOUR));
      return new Promise(() => {});
    };
    await channel.each(work, { leaseTimeout: "1h", onError: error => errors.push(error) });
    expect(errors).toEqual([expect.any(TimedOutError)]);
  });

  test("after the loop has exited, the limit aborts only the jobs that are still unsettled", async () => {
    using channel = Channel.open<number>(freshStore(), "jobs");
    using timers = FAKE_TIMERS["bun:test"]!();
    await channel.sendMany([1, 2]);
    const jobs = channel.leased({ leaseTimeout: "1h", maxAttempts: 1 });
    const [finished, hanging] = [await nextJob(jobs), await nextJob(jobs)];
    await jobs.return!();
    expect([finished.done(), hanging.extend()]).toEqual([false, false]);
    timers.advance(HOUR);
    expect([finished.signal.aborted, hanging.signal.aborted, channel.length]).toEqual([false, true, 2]);
  });

  test("done() is refused after the limit, even if the event loop was too busy to run the timer", async () => {
    using channel = Channel.open<number>(freshStore(), "jobs");
    await channel.send(1);
    const job = await nextJob(channel.leased({ leaseTimeout: 5 }));
    Bun.sleepSync(10);
    expect([job.done(), job.signal.aborted, channel.length]).toEqual([false, true, 1]);
  });

  test.each(["another loop", "the same loop"])("a late job cannot settle what %s now has in its row", async who => {
    const store = freshStore();
    using channel = Channel.open<string>(store, "jobs", { capacity: 1 });
    await channel.send("old");
    await using own = channel.leased({ leaseTimeout: "1h" });
    await using other = who === "the same loop" ? own : Channel.open<string>(sameStore(store), "jobs").leased();
    const late = await nextJob(own);
    advanceClock(store, "jobs", 2 * HOUR);
    const second = await nextJob(other);
    expect([second.value, second.attempts, second.done()]).toEqual(["old", 2, true]);
    await channel.send("new");
    const current = await nextJob(other);
    expect([late.extend(), late.done(), late.retry(), channel.length]).toEqual([false, false, false, 1]);
    expect([current.value, current.done(), channel.length]).toEqual(["new", true, 0]);
  });

  test("extend() restarts the limit", async () => {
    using channel = Channel.open<number>(freshStore(), "jobs");
    using timers = FAKE_TIMERS["bun:test"]!();
    await channel.send(1);
    const job = await nextJob(channel.leased({ leaseTimeout: "1h" }));
    for (let i = 0; i < 3; i++) {
      timers.advance(0.75 * HOUR);
      expect([channel.length, job.extend()]).toEqual([1, true]);
    }
    expect([job.signal.aborted, job.done()]).toEqual([false, true]);
  });
});
