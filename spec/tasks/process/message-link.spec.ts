import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { realClock } from "../../../src/runtime/time/real-clock.ts";
import { LINK_BYTES, MessageLink } from "../../../src/tasks/protocol/message-link.ts";
import { RING_BYTES } from "../../../src/tasks/protocol/ring.ts";
import fc from "../../support/fast-check.ts";

afterEach(() => void mock.restore());

/** A link from a host to a worker. Its channel delivers a message, and its event loop turns, only on request. */
function connect(foreign: unknown[] = []) {
  const memory = new ArrayBuffer(LINK_BYTES);
  const turns: (() => void)[] = [];
  spyOn(realClock, "inNextTurn").mockImplementation(work => void turns.push(work));
  const state = { memory, channel: [] as object[], received: [] as unknown[], damages: 0, turns };
  const ends = {
    sendByIpc: (message: object) => void state.channel.push(JSON.parse(JSON.stringify(message))),
    onMessage: (message: object) => void state.received.push(message),
    onReply: (call: number, value: string) => void state.received.push([call, value]),
    onDamage: () => void state.damages++,
  };
  const [host, worker] = [new MessageLink(ends), new MessageLink(ends)];
  host.attach(memory, "host");
  worker.attach(memory, "worker");
  for (const message of [...foreign, ...state.channel.splice(0)]) host.receive(message);
  state.received.length = 0;
  /** Runs until `receiver` sleeps, and nothing is left that would wake it. */
  const settle = (receiver: MessageLink) => {
    while (turns.length + state.channel.length > 0) {
      for (const turn of turns.splice(0)) turn();
      for (const message of state.channel.splice(0)) receiver.receive(message);
    }
  };
  settle(host);
  return Object.assign(state, { host, worker, settle });
}

const TOO_LARGE = { text: "x".repeat(RING_BYTES) };

test("a sleeping receiver gets one doorbell for all messages, and one that is awake gets none", () => {
  const { host, worker, channel, received, settle } = connect();
  for (const n of [1, 2]) host.send({ n });
  expect(channel).toEqual([{ doorbell: 0 }]);
  worker.receive(channel.pop());
  host.send({ n: 3 });
  expect(channel).toEqual([]);
  settle(worker);
  expect(received).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }]);
  host.send({ n: 4 });
  expect(channel).toHaveLength(1);
});

test("messages bypass the channel only once the receiver has read all of it", () => {
  const { host, worker, channel, received } = connect();
  worker.setPolled(true);
  host.send(TOO_LARGE);
  host.send({ n: 2 });
  expect(channel).toHaveLength(2);
  for (const message of channel.splice(0)) worker.receive(message);
  host.send({ n: 3 });
  expect([channel.length, worker.poll(), worker.poll()]).toEqual([0, true, false]);
  expect(received).toEqual([TOO_LARGE, { n: 2 }, { n: 3 }]);
});

test("a peer that has not mapped the memory gets its messages through the channel", () => {
  const sent: object[] = [];
  const host = new MessageLink({ sendByIpc: message => void sent.push(message), onMessage() {}, onDamage() {} });
  host.attach(new ArrayBuffer(LINK_BYTES), "host");
  host.send({ open: 1 });
  expect(sent).toEqual([{ open: 1 }]);
});

test("messages that a preload has sent do not let the ring overtake the channel", () => {
  const { host, worker, channel, received } = connect(["ready", { metrics: 1 }]);
  host.setPolled(true);
  for (const message of [{ n: 1 }, TOO_LARGE, { n: 2 }]) worker.send(message);
  expect(channel).toHaveLength(2);
  for (const message of channel) host.receive(message);
  expect(received).toEqual([{ n: 1 }, TOO_LARGE, { n: 2 }]);
});

test("a receiver that falls asleep during a write is woken through the channel", () => {
  const { host, worker, channel, received, settle } = connect();
  worker.setPolled(true);
  host.send({
    toJSON() {
      worker.setPolled(false);
      settle(worker);
      return { n: 1 };
    },
  });
  expect(channel).toHaveLength(1);
  worker.receive(channel[0]!);
  expect(received).toEqual([{ n: 1 }]);
});

test("runs and reports arrive unchanged, with or without their rare fields", () => {
  const { host, worker, received, settle } = connect();
  const run = { run: [2 ** 40, -1, 0], values: "\0\xff" };
  const done = { done: [2 ** 40, 7, 0, 1], ms: 0.25, rss: 2 ** 33 };
  const runs = [{}, { tasks: [] }, { more: [] }, { stamps: {} }, { assignments: {} }].map(rest => ({
    ...run,
    ...rest,
  }));
  const reports = [{}, { errors: {} }, { sizes: {} }, { returnsQueue: true }].map(rest => ({ ...done, ...rest }));
  for (const message of runs) host.send(message);
  settle(worker);
  for (const message of reports) worker.send(message);
  settle(host);
  expect(received).toEqual([...runs, ...reports]);
});

test("replies precede the messages that follow them, and can be read without those", () => {
  const { host, worker, received, settle } = connect();
  worker.send({ n: 1 });
  worker.reply(2 ** 40, "\0\xff");
  host.takeReplies();
  expect(received).toEqual([[2 ** 40, "\0\xff"]]);
  settle(host);
  worker.reply(2, "b");
  worker.send(TOO_LARGE);
  settle(host);
  expect(received.slice(1)).toEqual([{ n: 1 }, [2, "b"], TOO_LARGE]);
});

test("a full ring refuses replies, and those of a peer that has exited arrive without a doorbell", () => {
  const { host, worker, received, channel } = connect();
  let count = 0;
  while (worker.reply(count, "x".repeat(1000))) count++;
  expect([count > 100, channel]).toEqual([true, []]);
  host.close();
  expect(received.map(reply => (reply as number[])[0])).toEqual([...Array(count).keys()]);
});

test("messages of any size arrive in order, however the receiver polls and sleeps", async () => {
  const size = fc.constantFrom(0, 1, 7, 100, 4096, 30_000, 50_000, 65_500, RING_BYTES);
  const bytes = fc.uint8Array({ maxLength: 20 }).map(array => String.fromCharCode(...array));
  const message = fc.tuple(size, fc.string({ unit: "binary", maxLength: 8 }), bytes);
  const step = fc.oneof({ arbitrary: message, weight: 2 }, fc.constantFrom("start", "stop", "turn", "read", "read"));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: "max" }), steps => {
      const link = connect();
      const { host, worker, channel, turns } = link;
      const sent: object[] = [];
      for (const each of steps) {
        if (each === "start" || each === "stop") worker.setPolled(each === "start");
        else if (each === "turn") turns.shift()?.();
        else if (each !== "read")
          host.send(sent[sent.push({ text: each[1], values: "x".repeat(each[0]) + each[2] }) - 1]!);
        else if (channel.length > 0) worker.receive(channel.shift()!);
      }
      worker.setPolled(false);
      link.settle(worker);
      expect([link.received, link.damages]).toEqual([sent, 0]);
    }),
    { numRuns: 200 },
  );
});

test("a damaged ring delivers only objects, never throws, and is reported at most once", async () => {
  const write = fc.tuple(fc.constantFrom(0, 1, 3, 192, 193, 195, 196, 199, 208, 212, 224, 228), fc.nat(255));
  let damaged = 0;
  await fc.assert(
    fc.property(fc.array(write, { minLength: 1, maxLength: 3 }), writes => {
      const link = connect();
      link.worker.setPolled(true);
      for (const n of [1, 2]) link.host.send({ n });
      for (const [at, byte] of writes) new Uint8Array(link.memory)[at] = byte;
      for (let i = 0; i < 3; i++) link.worker.poll();
      expect(link.received.length).toBeLessThanOrEqual(2);
      expect(link.received.every(message => typeof message === "object")).toBe(true);
      expect(link.damages).toBeLessThanOrEqual(1);
      damaged += link.damages;
    }),
  );
  expect(damaged).toBeGreaterThan(0);
});
