import { expect, test } from "bun:test";
import { Channel, type Job } from "../../src/channel/index.ts";
import { StoreFullError } from "../../src/index.ts";
import { cleanUpAfterEach, freshStore, repetitions } from "../store/fresh.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { until } from "../support/until.ts";
import { advanceClock, HOUR } from "./clock.ts";
import { messageOf, numberOf } from "./model.ts";

cleanUpAfterEach();

const ONCE = { maxAttempts: 1, deadLetter: "failed", onError() {} };
const fail = () => Promise.reject(new Error("no"));

function rest<T>(channel: Channel<T>): Promise<T[]> {
  channel.end();
  return Array.fromAsync(channel);
}

test("a message moves to the dead-letter channel after maxAttempts, where its attempts start again", async () => {
  const store = freshStore();
  using channel = Channel.open(store, "jobs");
  await channel.sendMany([0, 1, 2, 3].map(messageOf));
  channel.end();
  const attempts: number[][] = [[], [], [], []];
  const work = (value: unknown, job: Job) =>
    attempts[numberOf(value)]!.push(job.attempts) && numberOf(value) % 2 && fail();
  await channel.each(work, { ...ONCE, maxAttempts: 3 });
  expect(attempts).toEqual([[1], [1, 2, 3], [1], [1, 2, 3]]);
  using failed = Channel.open(store, "failed");
  failed.end();
  const dead: number[][] = [];
  await failed.each((value, job) => dead.push([numberOf(value), job.attempts]));
  expect([dead.sort(), channel.length, channel.dropped]).toEqual([
    [
      [1, 1],
      [3, 1],
    ],
    0,
    0,
  ]);
});

test("without a dead-letter channel, the message is dropped and counted", async () => {
  using channel = Channel.open<number>(freshStore(), "jobs");
  await channel.send(1);
  channel.end();
  let deliveries = 0;
  for await (const job of channel.leased({ maxAttempts: 4 })) deliveries += Number(job.retry());
  expect([deliveries, channel.length, channel.dropped]).toEqual([4, 0, 1]);
});

test("while the dead-letter channel is full, its messages wait undelivered and hold up no others", async () => {
  const store = freshStore();
  using channel = Channel.open<number>(store, "jobs");
  using failed = Channel.open<number>(store, "failed", { capacity: 1 });
  await channel.sendMany([1, 2, 3, 4]);
  channel.end();
  const seen: number[] = [];
  const running = channel.each(value => seen.push(value) < 4 && fail(), ONCE);
  await until(() => seen.length === 4 && channel.length === 2);
  const dead: number[] = [];
  for await (const value of failed) {
    if (dead.push(value) === 3) break;
    advanceClock(store, "jobs", HOUR);
  }
  await running;
  expect([seen, dead.sort(), channel.dropped]).toEqual([[1, 2, 3, 4], [1, 2, 3], 0]);
});

test("an ended dead-letter channel loses nothing, and a destroyed one is created again", async () => {
  const store = freshStore();
  using channel = Channel.open<number>(store, "jobs");
  Channel.open(store, "failed", { capacity: 7 }).end();
  await channel.send(1);
  channel.end();
  const running = channel.each(fail, ONCE);
  await until(() => channel.delayed === 1);
  Channel.destroy(store, "failed");
  advanceClock(store, "jobs", HOUR);
  await running;
  using failed = Channel.open<number>(store, "failed");
  expect([failed.options.capacity, await rest(failed)]).toEqual([7, [1]]);
});

test("delayed retries and dead letters need no space in the store", async () => {
  const store = freshStore({ capacity: "1MiB", fullTimeout: 0 });
  using channel = Channel.open(store, "jobs", { capacity: 4 });
  using failed = Channel.open(store, "failed", { capacity: 4 });
  await channel.sendMany([2, 3].map(messageOf));
  channel.end();
  for (const bytes of [20_000, 1000, 1]) {
    expect(() => {
      for (;;) store.put(new Uint8Array(bytes), { pin: true });
    }).toThrow(StoreFullError);
  }
  await channel.each(fail, { ...ONCE, maxAttempts: 2 });
  expect((await rest(failed)).map(numberOf).sort()).toEqual([2, 3]);
});

interface Message {
  number: number;
  attempts: number;
  isSuspect: boolean;
  holder?: { loop: number; job: Job };
}

const anyStep = fc.record({
  act: fc.constantFrom("send", "send", "next", "next", "next", "done", "retry", "leave", "stall"),
  n: fc.nat(20),
});

test("attempts, suspects and dead letters agree with a model", async () => {
  const store = freshStore();
  const run = async (maxAttempts: number, steps: readonly { act: string; n: number }[]) => {
    using channel = Channel.open(store, "jobs", { capacity: 64 });
    using failed = Channel.open(store, "failed", { capacity: 64 });
    const open = () => channel.leased({ maxAttempts, deadLetter: "failed", leaseTimeout: "1h" });
    const loops = [open(), open()];
    const messages: Message[] = [];
    const dead: number[] = [];
    const remove = (message: Message) => messages.splice(messages.indexOf(message), 1)[0]!.number;
    // The loops whose process held several messages at a failure since they last asked for one.
    const excused = new Set<number>();
    const abandon = (held: Message[], abandoned: Message[]) => {
      if (held.length > 1 && abandoned.some(({ holder }) => !excused.has(holder!.loop)))
        for (const { holder } of held) excused.add(holder!.loop);
      for (const message of abandoned) {
        if (excused.has(message.holder!.loop)) message.attempts--;
        Object.assign(message, { isSuspect: true, holder: undefined });
      }
    };
    for (const [number, { act, n }] of steps.entries()) {
      const held = messages.filter(({ holder }) => holder !== undefined);
      const [loop, picked] = [n % 2, held[n % held.length]];
      if (act === "send") {
        await channel.send(messageOf(number));
        messages.push({ number, attempts: 0, isSuspect: false });
      } else if (act === "next") {
        const ready = messages.filter(({ holder }) => holder === undefined);
        const end = ready.findIndex(({ attempts }) => attempts < maxAttempts);
        const fetched = ready.slice(0, end + 1);
        if (end < 0 || (held.length > 0 && [...held, ...fetched].some(({ isSuspect }) => isSuspect))) continue;
        const message = fetched.pop()!;
        dead.push(...fetched.map(remove));
        const job = (await loops[loop]!.next()).value!;
        expect([numberOf(job.value), job.attempts]).toEqual([message.number, ++message.attempts]);
        message.holder = { loop, job };
        excused.delete(loop);
      } else if (act === "leave") {
        await loops[loop]!.return!();
        loops[loop] = open();
        abandon(
          held,
          held.filter(({ holder }) => holder!.loop === loop),
        );
        excused.delete(loop);
      } else if (act === "stall") {
        advanceClock(store, "jobs", 2 * HOUR);
        abandon(held, held);
      } else if (picked !== undefined) {
        expect(act === "done" ? picked.holder!.job.done() : picked.holder!.job.retry()).toBe(true);
        Object.assign(picked, { isSuspect: false, holder: undefined });
        if (act === "done") remove(picked);
        else if (picked.attempts === maxAttempts) dead.push(remove(picked));
      }
      expect([channel.length, failed.length]).toEqual([messages.length, dead.length]);
    }
    expect((await rest(failed)).map(numberOf)).toEqual(dead);
  };
  const property = fc.property(
    fc.integer({ min: 1, max: 3 }),
    fc.array(anyStep, { minLength: 20, maxLength: 60 }),
    run,
  );
  const reset = () => {
    for (const name of ["jobs", "failed"]) Channel.destroy(store, name);
  };
  await fc.assert(property, { numRuns: repetitions(scaled(40, 300)), plugins: [fc.afterEach(reset)] });
});

test("a suspect waits until its process holds nothing else, and nothing else starts beside it", async () => {
  using channel = Channel.open<number>(freshStore(), "jobs");
  await channel.sendMany([1, 2]);
  const [first, second] = [1, 2].map(() => channel.leased({ maxAttempts: 5 }));
  await first!.next();
  const other = (await second!.next()).value!;
  await first!.return!();
  await channel.send(3);
  const events: string[] = [];
  const work = async (value: number) => {
    events.push(`start ${value}`);
    await Bun.sleep(2);
    events.push(`end ${value}`);
  };
  channel.end();
  const running = channel.each(work, { maxAttempts: 5, concurrency: 4 });
  await Bun.sleep(2);
  events.push(`end 2 ${other.done()}`);
  await running;
  expect(events).toEqual(["end 2 true", "start 1", "end 1", "start 3", "end 3"]);
});
