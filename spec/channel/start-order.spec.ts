import { expect, test } from "bun:test";
import { join } from "node:path";
import { Channel, ChannelEndedError, ChannelFullError, ChannelOptionsError } from "../../src/channel/index.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../store/fresh.ts";
import { type Body, startProcess } from "../store/process.ts";

cleanUpAfterEach();

const range = (count: number, from = 0) => Array.from({ length: count }, (_, i) => from + i);

test("a channel adopts a smaller capacity and an overflow policy, also in handles that opened it earlier", async () => {
  const store = freshStore();
  using first = Channel.open<number>(store, "jobs");
  await first.sendMany(range(3));
  Channel.open(sameStore(store), "jobs", { capacity: 2, overflow: "error" }).close();
  expect(first.options).toEqual({ capacity: 2, mode: "queue", overflow: "error" });
  await expect(first.send(3)).rejects.toThrow(ChannelFullError);
  await first.end();
  expect(await Array.fromAsync(first)).toEqual(range(3));
  expect(() => Channel.open(store, "jobs", { capacity: 1024 })).toThrow(ChannelOptionsError);
});

test("drop-oldest brings a channel down to its adopted capacity", async () => {
  const store = freshStore();
  using first = Channel.open<number>(store, "jobs");
  await first.sendMany(range(5));
  using second = Channel.open<number>(store, "jobs", { capacity: 2, overflow: "drop-oldest" });
  await second.send(5);
  await second.end();
  expect(await Array.fromAsync(first)).toEqual([4, 5]);
});

test("an open that conflicts in one option adopts none, and passing a default explicitly fixes that option", () => {
  const store = freshStore();
  using channel = Channel.open(store, "jobs");
  Channel.open(store, "jobs", { overflow: "wait" }).close();
  expect(() => Channel.open(store, "jobs", { capacity: 5, overflow: "error" })).toThrow(ChannelOptionsError);
  expect(channel.options.capacity).toBe(1024);
});

test("a channel grows with its leased, fetched and delayed messages, and releases a waiting sender", async () => {
  const store = freshStore();
  using sender = Channel.open<number>(sameStore(store), "jobs");
  using receiver = Channel.open<number>(sameStore(store), "jobs");
  await sender.send(-1, { delay: "1h" });
  await sender.sendMany(range(1023));
  const jobs = receiver.leased();
  const [done, retried] = [(await jobs.next()).value!, (await jobs.next()).value!];
  const blocked = sender.sendMany(range(1000, 1023));
  Channel.open(store, "jobs", { capacity: 3000 }).close();
  expect([done.done(), retried.retry()]).toEqual([true, true]);
  await blocked;
  expect([sender.length, sender.delayed, receiver.options.capacity]).toEqual([2023, 1, 3000]);
  const seen: number[] = [];
  while (seen.length < 2022) {
    const job = (await jobs.next()).value!;
    seen.push(job.value);
    job.done();
  }
  expect(seen).toEqual(range(2022, 1));
  store.check();
});

test("a handle that was opened before a channel grew still detects that it was destroyed", async () => {
  const store = freshStore();
  using early = Channel.open<number>(store, "jobs");
  Channel.open(store, "jobs", { capacity: 2000 }).close();
  Channel.destroy(store, "jobs");
  using fresh = Channel.open<number>(store, "jobs");
  await expect(early.send(1)).rejects.toThrow(ChannelEndedError);
  expect(fresh.length).toBe(0);
});

test("receivers that wait in a new channel all get the messages once it adopts fanout", async () => {
  const store = freshStore();
  using early = Channel.open<number>(store, "events");
  const received = Promise.all([Array.fromAsync(early), Array.fromAsync(early)]);
  using sender = Channel.open<number>(sameStore(store), "events", { mode: "fanout", capacity: 2000 });
  await sender.sendMany(range(3));
  await sender.end();
  expect(await received).toEqual([range(3), range(3)]);
});

test("messages that were sent before a channel adopted fanout go to the first receiver", async () => {
  const store = freshStore();
  using sender = Channel.open<number>(store, "events");
  await sender.sendMany([1, 2]);
  using receiver = Channel.open<number>(store, "events", { mode: "fanout" });
  const received = Promise.all([Array.fromAsync(receiver), Array.fromAsync(receiver)]);
  await sender.send(3);
  await sender.end();
  expect(await received).toEqual([[1, 2, 3], [3]]);
});

test.each([
  [{ capacity: 65_536 }, "the capacity 1024, not 65536"],
  [{ mode: "fanout" }, "the mode queue, not fanout"],
  [{ capacity: 2000, mode: "fanout" }, "the mode queue, not fanout"],
  [{ capacity: 5, mode: "fanout" }, "the mode queue, not fanout"],
] as const)("a channel that cannot adopt %j refuses it, and adopts nothing else", async (options, text) => {
  const store = freshStore({ capacity: "1MiB", fullTimeout: 0 });
  using first = Channel.open<number>(store, "jobs");
  await first.send(1, { delay: "1h" });
  const open = () => Channel.open(store, "jobs", { ...options, overflow: "drop-oldest" });
  expect(open).toThrow(ChannelOptionsError);
  expect(open).toThrow(text);
  expect(first.info()).toMatchObject({ capacity: 1024, mode: "queue", overflow: "wait", delayed: 1 });
  Channel.open(store, "jobs", { capacity: 7, mode: "queue", overflow: "error" }).close();
  store.check();
});

test("the dead-letter option sets the mode of both channels, but none of their other options", () => {
  const store = freshStore();
  using jobs = Channel.open(store, "jobs");
  jobs.leased({ maxAttempts: 1, deadLetter: "failed" });
  for (const name of ["jobs", "failed"])
    expect(() => Channel.open(store, name, { mode: "fanout" })).toThrow(ChannelOptionsError);
  using failed = Channel.open(store, "failed", { capacity: 5000 });
  expect(failed.options.capacity).toBe(5000);
});

const sum: Body<[string, string, string]> = async ({ plasmid, say }, module, name, directory) => {
  const { Channel } = (await import(module)) as typeof import("../../src/channel/index.ts");
  using store = plasmid.Store.open(name, { directory });
  let total = 0;
  for await (const value of Channel.open<number>(store, "jobs")) {
    total += value;
    if (value === 1) say("receiving");
  }
  say(total);
};

test("a receiver in another process loses and repeats nothing while the channel grows", async () => {
  const store = freshStore();
  const child = startProcess(sum, join(import.meta.dir, "../../src/channel/index.ts"), store.name, directory);
  using early = Channel.open<number>(store, "jobs");
  await early.send(1);
  await child.line();
  await early.sendMany(range(1000, 2));
  using late = Channel.open<number>(store, "jobs", { capacity: 10_000 });
  await late.sendMany(range(3999, 1002));
  await early.end();
  expect(await child.json<number>()).toBe((5000 * 5001) / 2);
});
