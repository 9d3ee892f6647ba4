import { expect, test } from "bun:test";
import { renameSync } from "node:fs";
import { join } from "node:path";
import {
  Channel,
  ChannelEndedError,
  ChannelFullError,
  type ChannelOptions,
  ChannelOptionsError,
} from "../../src/channel/index.ts";
import {
  AbortedError,
  BadNameError,
  DecodeError,
  EncodeError,
  InvalidArgumentError,
  type ObjectRef,
  register,
  StoreClosedError,
  StoreFullError,
  TimedOutError,
  unregister,
} from "../../src/index.ts";
import { cleanUpAfterEach, freshStore, sameStore } from "../store/fresh.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";
import { putFiller } from "../support/filler.ts";
import { HANG_MS } from "../support/until.ts";
import { endlessBackoff } from "./clock.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

/** Takes `count` messages. */
async function take<T>(channel: AsyncIterable<T>, count: number): Promise<T[]> {
  const got: T[] = [];
  if (count > 0) for await (const value of channel) if (got.push(value) === count) break;
  return got;
}

/** Ends the channel, and takes the remaining messages. */
function rest<T>(channel: Channel<T>): Promise<T[]> {
  channel.end();
  return Array.fromAsync(channel);
}

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);

test("a send that times out is not advised to use the overflow that it already has", async () => {
  using channel = Channel.open<number>(freshStore(), "jobs", { capacity: 1 });
  await channel.send(1);
  await expect(channel.send(2, { timeout: 0 })).rejects.toThrow("Use a longer timeout");
});

test("messages of any size arrive in the order in which they were sent", async () => {
  const store = freshStore();
  using channel = Channel.open<unknown>(store, "all");
  const sent = [1, "two", new Uint8Array(100), new Float64Array(10_000).fill(0.5), undefined, "x".repeat(40_000), null];
  await channel.sendMany(sent);
  for (const value of sent) void channel.send(value);
  for (const value of sent) expect(channel.trySend(value)).toBe(true);
  expect(channel.length).toBe(3 * sent.length);
  expect(await rest(channel)).toEqual([...sent, ...sent, ...sent]);
  expect(channel.length).toBe(0);
});

test("a message keeps the objects that it refers to alive", async () => {
  const store = freshStore({ capacity: "4MiB" });
  using channel = Channel.open<{ ref: ObjectRef<string> }>(store, "refs");
  await channel.send({ ref: store.put("kept") });
  Bun.gc(true);
  for (let i = 0; i < 20; i++) putFiller(store, new Uint8Array(1 << 20));
  const [message] = await take(channel, 1);
  expect(await store.get(message!.ref)).toBe("kept");
});

test("a received large message frees its space", async () => {
  const store = freshStore({ capacity: "8MiB" });
  using frames = Channel.open<Uint8Array>(store, "frames", { capacity: 4 });
  const sending = (async () => {
    for (let i = 0; i < 30; i++) await frames.send(new Uint8Array(1 << 20).fill(i));
    frames.end();
  })();
  let next = 0;
  for await (const frame of frames) expect([frame.length, frame[0], frame.at(-1)]).toEqual([1 << 20, next, next++]);
  await sending;
  expect(next).toBe(30);
});

test("received small messages leave no objects", async () => {
  const store = freshStore();
  using small = Channel.open<number>(store, "small");
  const { objects } = store.stats();
  for (let i = 0; i < 1000; i += 100) {
    await small.sendMany(numbers(i, i + 100));
    expect(await take(small, 100)).toEqual(numbers(i, i + 100));
  }
  // The garbage collector may free older objects in the meantime.
  expect(store.stats().objects).toBeLessThanOrEqual(objects);
});

test("each message of a queue goes to one receiver, in order", async () => {
  const store = freshStore();
  const channels = [0, 1, 2].map(() => Channel.open<number>(sameStore(store), "jobs", { capacity: 16 }));
  const receiving = channels.map(channel => Array.fromAsync(channel));
  expect(channels[0]!.receivers).toBe(3);
  for (let i = 0; i < 3000; i++) await channels[0]!.send(i);
  channels[0]!.end();
  const got = await Promise.all(receiving);
  for (const list of got) expect(list).toEqual(list.toSorted((a, b) => a - b));
  expect(got.flat().sort((a, b) => a - b)).toEqual(numbers(0, 3000));
  expect(channels[0]!.receivers).toBe(0);
});

test("exiting a loop leaves the remaining messages in the channel", async () => {
  using channel = Channel.open<number>(freshStore(), "jobs");
  await channel.sendMany(numbers(0, 100));
  expect(await take(channel, 3)).toEqual([0, 1, 2]);
  const slow = channel[Symbol.asyncIterator]();
  expect((await slow.next()).value).toBe(3);
  expect(channel.length).toBe(96);
  expect(await take(channel, 2)).toEqual([4, 5]); // although the first loop has fetched them
  expect((await slow.next()).value).toBe(6);
  await slow.return!();
  expect(await rest(channel)).toEqual(numbers(7, 100));
});

test("senders wait for capacity in FIFO order", async () => {
  const store = freshStore();
  const channels = numbers(0, 4).map(() => Channel.open<number>(sameStore(store), "jobs", { capacity: 1 }));
  await channels[0]!.send(0);
  expect(channels.map(channel => channel.trySend(9))).toEqual([false, false, false, false]);
  const sending: Promise<void>[] = [];
  for (const [i, channel] of channels.entries()) {
    sending.push(channel.send(i + 1), channel.send(i + 11));
    await Bun.sleep(2);
  }
  const got = await take(channels[3]!, 9);
  expect(got.slice(0, 5)).toEqual(numbers(0, 5));
  expect(got.slice(5).sort((a, b) => a - b)).toEqual(numbers(11, 15));
  await Promise.all(sending);
});

test("a wait for capacity stops on timeout, on abort, or when the channel ends", async () => {
  const store = freshStore();
  using channel = Channel.open<number>(store, "jobs", { capacity: 2 });
  using other = Channel.open<number>(sameStore(store), "jobs");
  await channel.sendMany([1, 2]);
  await expect(channel.send(3, { timeout: 10 })).rejects.toThrow(ChannelFullError);
  await expect(channel.send(4, { signal: AbortSignal.timeout(10) })).rejects.toThrow(AbortedError);
  const late = channel.send(5);
  expect(channel.trySend(6)).toBe(false);
  await Bun.sleep(30);
  expect(await take(channel, 3)).toEqual([1, 2, 5]);
  await late;
  await channel.sendMany([7, 8]);
  const never = channel.send(9);
  other.end();
  await expect(never).rejects.toThrow(ChannelEndedError);
  expect(await Array.fromAsync(channel)).toEqual([7, 8]);
});

test("timers still fire while a loop never has to wait for messages or capacity", async () => {
  const store = freshStore();
  using latest = Channel.open<number>(store, "latest", { capacity: 4, overflow: "drop-oldest" });
  using jobs = Channel.open<number>(store, "jobs");
  let isOver = false;
  setTimeout(() => {
    isOver = true;
  }, 20);
  while (!isOver) await latest.send(1);
  setTimeout(() => {
    isOver = false;
  }, 20);
  jobs.trySend(1);
  for await (const job of jobs) {
    jobs.trySend(job);
    if (!isOver) break;
  }
  expect(jobs.length).toBe(1);
});

test("an end() that nobody awaits causes no unhandled rejection", async () => {
  const store = freshStore();
  const unhandled: unknown[] = [];
  const listener = (error: unknown) => unhandled.push(error);
  process.on("unhandledRejection", listener);
  for (const [i, close] of [(channel: Channel) => channel.close(), () => store.close()].entries()) {
    const channel = Channel.open(store, `jobs-${i}`, { capacity: 1 });
    const sent = channel.sendMany([1, 2]);
    channel.end();
    close(channel);
    await expect(sent).rejects.toThrow(StoreClosedError);
  }
  await Bun.sleep(1);
  process.off("unhandledRejection", listener);
  expect(unhandled).toEqual([]);
});

test("an end() queued after pending messages takes effect when its sender closes", async () => {
  const store = freshStore();
  const sender = Channel.open<number>(store, "jobs", { capacity: 1 });
  const sending = sender.sendMany([1, 2]);
  expect(sender.end()).toBe(sender.end());
  sender.close();
  await expect(sending).rejects.toThrow(StoreClosedError);
  using receiver = Channel.open<number>(store, "jobs");
  expect(await Array.fromAsync(receiver)).toEqual([1]);
});

test("a list longer than the capacity is sent as room becomes available, and end() takes effect after it", async () => {
  using channel = Channel.open<number>(freshStore(), "jobs", { capacity: 7 });
  const sending = [channel.sendMany(numbers(0, 500)), channel.send(500), channel.end(), channel.end()];
  await expect(channel.send(501)).rejects.toThrow(ChannelEndedError);
  expect(await Array.fromAsync(channel)).toEqual(numbers(0, 501));
  await Promise.all(sending);
});

test("a full channel drops the oldest messages or refuses new ones, depending on its overflow option", async () => {
  const store = freshStore();
  using latest = Channel.open<number>(store, "latest", { capacity: 3, overflow: "drop-oldest" });
  await latest.sendMany(numbers(0, 10));
  expect([latest.trySend(10), latest.dropped, latest.length]).toEqual([true, 8, 3]);
  expect(await take(latest, 1)).toEqual([8]);
  using strict = Channel.open<number>(store, "strict", { capacity: 2, overflow: "error" });
  await strict.send(1);
  await expect(strict.sendMany([2, 3])).rejects.toThrow(ChannelFullError);
  await expect(strict.send(4)).rejects.toThrow('The channel "strict" has 2 messages');
  expect(await rest(strict)).toEqual([1, 2]);
});

test("a fanout channel delivers each message to all current receivers", async () => {
  const store = freshStore();
  using channel = Channel.open<unknown>(store, "news", { mode: "fanout", capacity: 4 });
  using other = Channel.open<unknown>(sameStore(store), "news");
  await channel.send("nobody hears this");
  expect(channel.length).toBe(0);
  const first = Array.fromAsync(channel);
  const large = new Float32Array(20_000).fill(2);
  await channel.sendMany([1, large]);
  const second = Array.fromAsync(other);
  const quitter = other[Symbol.asyncIterator]();
  await channel.sendMany([2, 3, 4, 5, 6, 7].slice(0, 2));
  await quitter.return!();
  await channel.sendMany([4, 5, 6, 7]);
  channel.end();
  expect(await first).toEqual([1, large, 2, 3, 4, 5, 6, 7]);
  expect(await second).toEqual([2, 3, 4, 5, 6, 7]);
  expect(channel.length).toBe(0);
});

test("a leased message is delivered again unless the receiver finishes it", async () => {
  using channel = Channel.open<number>(freshStore(), "jobs");
  await channel.sendMany([1, 2, 3, 4]);
  for await (const job of channel.leased()) {
    if (job.value === 1) expect([job.done(), job.done(), job.retry()]).toEqual([true, false, false]);
    if (job.value === 2) break; // the loop has not begun 3 and 4
  }
  const seen: [number, number][] = [];
  for await (const job of channel.leased()) {
    using again = job;
    seen.push([job.value, job.attempts]);
    if (job.value !== 2 || job.attempts === 3) again.done();
    if (channel.length === 0) break;
  }
  expect(seen.sort()).toEqual([
    [2, 2],
    [2, 3],
    [3, 1],
    [4, 1],
  ]);
});

test("a job cannot be finished after its loop has ended", async () => {
  using channel = Channel.open<string>(freshStore(), "jobs");
  await channel.send("once");
  const [job] = await take(channel.leased(), 1);
  expect([job!.value, job!.done(), channel.length]).toEqual(["once", false, 1]);
});

test("each() handles several messages concurrently and retries those that fail", async () => {
  using channel = Channel.open<number>(freshStore(), "jobs");
  await channel.sendMany(numbers(0, 20));
  channel.end();
  const done: number[] = [];
  const failures: unknown[] = [];
  let running = 0;
  let most = 0;
  const work = async (value: number, job: { attempts: number }) => {
    most = Math.max(most, ++running);
    await Bun.sleep(1);
    running--;
    if (value % 5 === 0 && job.attempts < 3) throw new Error(`${value}`);
    done.push(value);
  };
  await channel.each(work, { concurrency: 4, onError: error => failures.push(error) });
  expect(done.sort((a, b) => a - b)).toEqual(numbers(0, 20));
  expect([most, failures.length, channel.length]).toEqual([4, 8, 0]);
});

test("each() finishes running handlers when its signal aborts, and rejects with the error of onError", async () => {
  using channel = Channel.open<number>(freshStore(), "jobs");
  await channel.sendMany([1, 2, 3]);
  const controller = new AbortController();
  const done: number[] = [];
  const work = async (value: number) => {
    controller.abort();
    await Bun.sleep(5);
    done.push(value);
  };
  await expect(channel.each(work, { signal: controller.signal })).rejects.toThrow(AbortedError);
  await Bun.sleep(20);
  expect([done, channel.length, channel.receivers]).toEqual([[1], 2, 0]);
  const fail = () => {
    throw new Error("broken");
  };
  for (const onError of [fail, async () => fail()]) {
    await expect(channel.each(fail, { onError, concurrency: Infinity })).rejects.toThrow("broken");
  }
  expect([channel.length, channel.receivers]).toEqual([2, 0]);
});

test("a retried job of a fanout channel returns to the same receiver", async () => {
  using channel = Channel.open<number>(freshStore(), "news", { mode: "fanout" });
  const got: [number, number][] = [];
  const receiving = (async () => {
    for await (const job of channel.leased()) {
      got.push([job.value, job.attempts]);
      if (job.attempts === 1) job.retry();
      else if (job.done() && got.length === 4) break;
    }
  })();
  await channel.sendMany([1, 2]);
  await receiving;
  expect(got.sort()).toEqual([
    [1, 1],
    [1, 2],
    [2, 1],
    [2, 2],
  ]);
});

test("a retried job of a fanout channel returns although the channel is never empty", async () => {
  using channel = Channel.open<string>(freshStore(), "news", { mode: "fanout" });
  const jobs = channel.leased();
  await channel.sendMany(["retried", "other"]);
  let count = 0;
  for await (const job of jobs) {
    if (job.attempts === 2 || ++count === 100) break;
    if (job.value === "retried") job.retry();
    else if (job.done()) await channel.send("other");
  }
  expect(count).toBeLessThan(10);
});

test("a retried job of a fanout channel is dropped when its receiver closes", async () => {
  using channel = Channel.open<number>(freshStore(), "news", { mode: "fanout" });
  let attempts = 0;
  const work = () => {
    if (++attempts < 100) throw new Error("no");
  };
  const receiving = channel.each(work, { onError: error => Promise.reject(error) });
  const jobs = channel.leased();
  await channel.send(1);
  await expect(receiving).rejects.toThrow("no");
  channel.end();
  const [job] = await Array.fromAsync(jobs);
  job!.retry();
  expect([attempts, channel.receivers, (await jobs.next()).done]).toEqual([1, 0, true]);
});

test("an ended channel ends all loops, including waiting ones", async () => {
  const store = freshStore();
  const channels = [0, 1].map(() => Channel.open<number>(sameStore(store), "jobs"));
  const receiving = channels.map(channel => Array.fromAsync(channel));
  await Bun.sleep(5);
  channels[1]!.end();
  expect(await Promise.all(receiving)).toEqual([[], []]);
  expect(() => channels[0]!.trySend(1)).toThrow(ChannelEndedError);
  await expect(channels[0]!.send(1)).rejects.toThrow(ChannelEndedError);
});

test("destroy() ends a channel, deletes its messages and frees its name", async () => {
  const store = freshStore();
  const { objects } = store.stats();
  const former = Channel.open<number>(store, "jobs", { capacity: 5 });
  await former.sendMany([1, 2]);
  expect([Channel.destroy(store, "jobs"), Channel.destroy(store, "jobs")]).toEqual([true, false]);
  expect(store.stats().evictable).toBe(0);
  await expect(former.send(1)).rejects.toThrow("was destroyed");
  expect(() => former.length).toThrow(ChannelEndedError);
  using channel = Channel.open<number>(store, "jobs", { capacity: 6 });
  await channel.send(3);
  expect(await rest(channel)).toEqual([3]);
  former.close();
  Channel.destroy(store, "jobs");
  expect(store.stats().objects).toBeLessThan(objects + 5);
});

test.each(["queue", "fanout"] as const)(
  "destroy() deletes the messages that a loop over a %s has fetched",
  async mode => {
    const store = freshStore();
    using channel = Channel.open<number>(store, "jobs", { mode });
    const jobs = channel.leased();
    await channel.sendMany([1, 2, 3]);
    (await jobs.next()).value!.retry();
    await jobs.next();
    Channel.destroy(sameStore(store), "jobs");
    expect(await jobs.next().catch(error => error)).toBeInstanceOf(ChannelEndedError);
  },
);

test("a channel keeps its options and messages when it is opened with other options", async () => {
  const store = freshStore();
  using channel = Channel.open<number>(store, "jobs", { capacity: 5, mode: "queue", overflow: "error" });
  await channel.send(1);
  expect(() => Channel.open(store, "jobs", { capacity: 6 })).toThrow(ChannelOptionsError);
  expect(() => Channel.open(store, "jobs", { capacity: 6 })).toThrow('"jobs" has the capacity 5, not 6');
  expect(() => Channel.open(store, "jobs", { mode: "fanout" })).toThrow(ChannelOptionsError);
  expect(() => Channel.open(store, "jobs", { overflow: "wait" })).toThrow(ChannelOptionsError);
  using same = Channel.open<number>(store, "jobs");
  expect(same.options).toEqual({ capacity: 5, mode: "queue", overflow: "error" });
  expect(await rest(same)).toEqual([1]);
});

test("invalid arguments cause errors that name them", async () => {
  const store = freshStore();
  const open = (options: object) => () => Channel.open(store, "jobs", options);
  for (const capacity of [0, -1, 1.5, 70_000, "8", null]) expect(open({ capacity })).toThrow(InvalidArgumentError);
  expect(open({ mode: "topic" })).toThrow('mode is "topic"');
  expect(open({ overflow: "block" })).toThrow('overflow is "block"');
  expect(() => Channel.open(store, "")).toThrow(BadNameError);
  expect(() => Reflect.construct(Channel, [store, "jobs"])).toThrow("Call Channel.open");
  expect(() => Channel.open({} as never, "jobs")).toThrow("Pass the result of Store.open");
  using channel = Channel.open<unknown>(store, "jobs");
  await expect(channel.send(() => 1)).rejects.toThrow(EncodeError);
  await expect(channel.sendMany([1, { job: () => 1 }, 2])).rejects.toThrow("$[1].job: function job can't be encoded");
  expect(await take(channel, 1)).toEqual([1]);
  expect(channel.length).toBe(0);
  await expect(channel.sendMany("ab" as never)).rejects.toThrow("Pass an array");
  await expect(channel.each(1 as never)).rejects.toThrow("The work is 1");
  await expect(channel.each(() => {}, { concurrency: 0 })).rejects.toThrow("concurrency is 0");
  await expect(channel.each(() => {}, { onError: "log" as never })).rejects.toThrow('onError is "log"');
  await expect(channel.each(() => {}, 4 as never)).rejects.toThrow("The options are 4");
  await expect(channel.send(1, 5000 as never)).rejects.toThrow("The options are 5000");
  await expect(channel.send(1, { timeout: -1 })).rejects.toThrow(InvalidArgumentError);
  for (let i = 0; i < 64; i++) channel.leased();
  expect(() => channel.leased()).toThrow("has 64 receivers");
});

test("closing a channel or its store ends its loops and leases", async () => {
  const store = freshStore();
  const mine = sameStore(store);
  const channel = Channel.open<number>(mine, "jobs");
  using other = Channel.open<number>(store, "jobs");
  const waiting = Array.fromAsync(channel);
  await Bun.sleep(2);
  channel.close();
  expect(await waiting).toEqual([]);
  expect(() => channel.length).toThrow(StoreClosedError);
  await expect(channel.send(1)).rejects.toThrow(StoreClosedError);
  const again = Channel.open<number>(mine, "jobs");
  await again.sendMany([1, 2]);
  const jobs = again.leased();
  expect((await jobs.next()).value!.value).toBe(1);
  mine.close();
  await expect(jobs.next()).rejects.toThrow(StoreClosedError);
  expect(await take(other, 2)).toEqual([1, 2]);
});

test("a message that waits for space in the store does not delay other senders", async () => {
  const store = freshStore({ capacity: "1MiB", fullTimeout: 0 });
  using channel = Channel.open<unknown>(store, "jobs", { capacity: 1 });
  using other = Channel.open<unknown>(sameStore(store), "jobs");
  const full = store.put(new Uint8Array(800_000), { pin: true });
  const large = new Uint8Array(300_000).fill(7);
  await expect(channel.send(large, { timeout: 20 })).rejects.toThrow(TimedOutError);
  const sending = channel.send(large);
  await other.send("small");
  expect(await take(channel, 1)).toEqual(["small"]);
  store.free(full);
  await sending;
  expect(await take(other, 1)).toEqual([large]);
});

test.each(["times out", "is aborted", "is closed"])("a waiting send that %s leaves no space reserved", async how => {
  const store = freshStore({ capacity: "4MiB", fullTimeout: 0 });
  using channel = Channel.open<unknown>(store, "jobs");
  store.put(new Uint8Array(2_500_000), { pin: true });
  const abort = new AbortController();
  const options = { timeout: how === "times out" ? 20 : "1m", signal: abort.signal } as const;
  const sending = channel.send(new Uint8Array(3_800_000), options);
  if (how === "is aborted") abort.abort();
  if (how === "is closed") channel.close();
  await expect(sending).rejects.toThrow();
  await new Promise(setImmediate);
  expect(store.peek(store.put(new Uint8Array(1_000_000)))).toHaveLength(1_000_000);
});

/** A channel in a store without space for a text of 10,000 characters. */
function withoutSpace(options?: ChannelOptions) {
  const store = freshStore({ capacity: "1MiB", fullTimeout: 0 });
  const channel = Channel.open<unknown>(store, "jobs", options);
  const [large, small] = [600_000, 50_000].map(bytes => store.put(new Uint8Array(bytes), { pin: true }));
  expect(() => {
    for (;;) store.put(new Uint8Array(5000), { pin: true });
  }).toThrow(StoreFullError);
  return { store, channel, large: large!, small: small!, text: "x".repeat(10_000) };
}

test("a large message that follows a small one in a full store is sent in order", async () => {
  const { store, channel, large, small, text } = withoutSpace();
  const sent = [text, new Uint8Array(300_000), "last"];
  const sending = channel.sendMany(sent);
  store.free(small);
  while (channel.length === 0) await Bun.sleep(1);
  await Bun.sleep(5);
  store.free(large);
  await sending;
  expect((await rest(channel)).map(value => (value as string).length)).toEqual(sent.map(value => value.length));
});

test("a message is not sent after its wait for space has failed", async () => {
  const { store, channel, large, text } = withoutSpace();
  await expect(channel.send(text, { timeout: 1 })).rejects.toThrow(TimedOutError);
  store.free(large);
  await channel.send(text);
  await Bun.sleep(5);
  expect(channel.length).toBe(1);
});

test("a full channel with the overflow error also refuses a message that has waited for space", async () => {
  const { store, channel, large } = withoutSpace({ capacity: 1, overflow: "error" });
  const sending = channel.sendMany([new Uint8Array(200_000), 2]).catch(error => error);
  store.free(large);
  expect(await sending).toBeInstanceOf(ChannelFullError);
});

test.each(["error", "wait"] as const)("a large message that is refused frees its space (%s)", async overflow => {
  const store = freshStore();
  using channel = Channel.open<unknown>(store, "jobs", { capacity: 1, overflow });
  await channel.send(1);
  const { used } = store.stats();
  await expect(channel.send(new Uint8Array(500_000), { timeout: 1 })).rejects.toThrow(ChannelFullError);
  expect(store.stats().used).toBeLessThan(used + 500_000);
});

test("a loop ends at a message that it cannot decode", async () => {
  const store = freshStore();
  using channel = Channel.open<unknown>(store, "jobs");
  class Stranger {}
  register("Stranger", Stranger);
  await channel.sendMany([new Stranger(), new Stranger(), 3]);
  unregister("Stranger");
  await expect(take(channel, 3)).rejects.toThrow(DecodeError);
  await Bun.sleep(1);
  expect([channel.receivers, channel.length]).toEqual([0, 2]);
  const [job] = await take(channel.leased(), 1);
  expect(() => job!.value).toThrow(DecodeError);
});

test("a message that fails repeatedly delays neither other messages nor the end of each()", async () => {
  const store = freshStore();
  const ends = [
    [(controller: AbortController) => controller.abort(), AbortedError],
    [(_: AbortController, channel: Channel<number>) => channel.close(), undefined],
  ] as const;
  for (const [i, [end, type]] of ends.entries()) {
    const channel = Channel.open<number>(store, `jobs ${i}`);
    const controller = new AbortController();
    await channel.send(0);
    for await (const job of channel.leased()) {
      job.retry();
      if (job.attempts === 12) break;
    }
    const work = async (value: number) => {
      if (value !== 0) return end(controller, channel);
      await channel.send(1);
      throw new Error("never");
    };
    using _backoff = endlessBackoff();
    const outcome = await channel.each(work, { signal: controller.signal, onError: () => {} }).catch(error => error);
    expect(outcome?.constructor).toBe(type);
  }
});

test("a receiver without a loop is garbage-collected, unless a job or a pending read needs it", async () => {
  const store = freshStore();
  using channel = Channel.open<number>(store, "jobs");
  using other = Channel.open<number>(store, "other");
  const waiting = (() => other[Symbol.asyncIterator]().next())();
  await channel.sendMany([1, 2]);
  const job = (await (() => channel.leased().next())()).value!;
  for (let i = 0; i < 30; i++) void (() => channel[Symbol.asyncIterator]())();
  // The engine may keep a few recently used values alive.
  while (channel.receivers > 6) {
    Bun.gc(true);
    await Bun.sleep(1);
  }
  expect([job.value, job.done(), channel.length]).toEqual([1, true, 1]);
  await other.send(3);
  expect((await waiting).value).toBe(3);
});

test("a loop declared with `await using` ends with its block", async () => {
  using channel = Channel.open<number>(freshStore(), "jobs");
  await channel.sendMany([1, 2]);
  {
    await using jobs = channel.leased();
    expect((await jobs.next()).value!.value).toBe(1);
    expect(channel.receivers).toBe(1);
  }
  expect([channel.receivers, channel.length]).toEqual([0, 2]);
});

test("messages on disk are restored", async () => {
  const store = freshStore({ capacity: "4MiB", spill: spillFolder() });
  using channel = Channel.open<Uint8Array>(store, "frames");
  for (let i = 0; i < 20; i++) await channel.send(new Uint8Array(500_000).fill(i));
  expect(store.stats().spilled).toBeGreaterThan(5);
  channel.end();
  let next = 0;
  for await (const frame of channel) expect([frame.length, frame[0], frame.at(-1)]).toEqual([500_000, next, next++]);
  expect(next).toBe(20);
});

test("a channel on disk is restored although garbage views fill the store", async () => {
  const store = freshStore({ capacity: "4MiB", spill: spillFolder() });
  const sender = Channel.open<number>(store, "jobs");
  await sender.send(1);
  sender.close();
  const refs = Array.from({ length: 120 }, () => store.put(new Uint8Array(50_000)));
  const views: unknown[] = [];
  expect(() => refs.map(ref => views.push(store.peek(ref)))).toThrow(StoreFullError);
  expect(store.objects().find(({ structure }) => structure?.name === "jobs")?.state).toBe("spilled");
  views.length = 0;
  using channel = Channel.open<number>(store, "jobs");
  expect(await rest(channel)).toEqual([1]);
});

test("a receiver that cannot see the spill directory leaves the message in the channel", async () => {
  const folder = join(spillFolder(), "spill");
  const store = freshStore({ capacity: "2MiB", spill: folder });
  using channel = Channel.open<Uint8Array>(store, "frames");
  for (let i = 0; i < 8; i++) await channel.send(new Uint8Array(500_000).fill(i));
  channel.end();
  renameSync(folder, `${folder}-away`);
  await expect(Array.fromAsync(channel)).rejects.toThrow("cannot see the store's spill directory");
  renameSync(`${folder}-away`, folder);
  const frames = await Array.fromAsync(channel, frame => frame[0]);
  expect(frames).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
});

test("small messages that share an object on disk are restored", async () => {
  const store = freshStore({ capacity: "1MiB", spill: spillFolder() });
  using channel = Channel.open<string>(store, "lines", { capacity: 2000 });
  const lines = Array.from({ length: 2000 }, (_, i) => `${i}`.padEnd(1000 + (i % 9), "."));
  await channel.sendMany(lines);
  expect(store.stats().spilled).toBeGreaterThan(5);
  channel.end();
  expect(await Array.fromAsync(channel)).toEqual(lines);
});

test("dropping the oldest fanout message while a message is restored does not also drop a new one", async () => {
  const store = freshStore({ capacity: "1MiB", spill: spillFolder() });
  using channel = Channel.open<string>(store, "lines", { mode: "fanout", overflow: "drop-oldest", capacity: 1500 });
  const lines = Array.from({ length: 1501 }, (_, i) => `${i}`.padEnd(1000, "."));
  const loop = channel[Symbol.asyncIterator]();
  await channel.sendMany(lines.slice(0, -1));
  const first = loop.next();
  channel.trySend(lines.at(-1)!);
  channel.end();
  const got = [(await first).value, ...(await Array.fromAsync(loop))];
  expect(got.map(line => Number.parseInt(line!, 10))).toEqual([...lines.keys()].slice(channel.dropped));
});

test("an object that small messages share stays until the last of them is done", async () => {
  const store = freshStore();
  using channel = Channel.open<number>(store, "jobs");
  const shared = () => [...store.objects()].filter(({ contained }) => contained > 0).map(({ contained }) => contained);
  await channel.sendMany([1, 2, 3]);
  expect(shared()).toEqual([3]);
  await using jobs = channel.leased();
  const [first, second, third] = await Promise.all([1, 2, 3].map(async () => (await jobs.next()).value!));
  first!.done();
  third!.done();
  second!.retry();
  expect(shared()).toEqual([1]);
  const again = (await jobs.next()).value!;
  expect([again.value, again.attempts]).toEqual([2, 2]);
  again.done();
  expect(shared()).toEqual([]);
});

test("small messages are stored individually if the store has no space for a batch", async () => {
  const store = freshStore({ capacity: "1MiB", fullTimeout: 0 });
  using channel = Channel.open<string>(store, "lines");
  const fill: ObjectRef[] = [];
  expect(() => {
    for (;;) fill.push(store.put("x".repeat(2000)));
  }).toThrow("full");
  for (let i = 0; i < 20; i++) store.free(fill[2 * i]!);
  const lines = Array.from({ length: 15 }, (_, i) => `${i}`.padEnd(1000, "."));
  await channel.sendMany(lines, { timeout: HANG_MS });
  expect(await take(channel, 15)).toEqual(lines);
  expect(store.contains(fill[1]!)).toBe(true);
});

test("a loop ends if its channel is closed while a message is restored", async () => {
  const store = freshStore({ capacity: "4MiB", spill: spillFolder() });
  const channel = Channel.open<Uint8Array>(store, "jobs");
  for (let i = 0; i < 4; i++) await channel.send(new Uint8Array(1_500_000));
  const receiving = take(channel, 1);
  channel.close();
  expect(await receiving).toEqual([]);
  using again = Channel.open(store, "jobs");
  expect(again.length).toBe(4);
});

test("a getter of a value can use the channel while the value is sent", async () => {
  using channel = Channel.open<unknown>(freshStore(), "jobs");
  const message = {
    get inner() {
      channel.trySend("first");
      return 1;
    },
  };
  await channel.send(message);
  expect(await rest(channel)).toEqual(["first", { inner: 1 }]);
});
