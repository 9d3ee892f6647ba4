import { expect, test } from "bun:test";
import { LINK_BYTES, MessageLink } from "../../../src/tasks/protocol/message-link.ts";
import fc from "../../support/fast-check.ts";

/** A link from a host to a worker, whose channel delivers a message only on request. */
function connect(foreign: unknown[] = []) {
  const memory = new ArrayBuffer(LINK_BYTES);
  const state = { memory, channel: [] as object[], received: [] as object[], damages: 0 };
  const ends = {
    sendByIpc: (message: object) => void state.channel.push(JSON.parse(JSON.stringify(message))),
    onMessage: (message: object) => void state.received.push(message),
    onDamage: () => void state.damages++,
  };
  const [host, worker] = [new MessageLink(ends), new MessageLink(ends)];
  host.attach(memory, "host");
  worker.attach(memory, "worker");
  for (const message of [...foreign, ...state.channel.splice(0)]) host.receive(message);
  state.received.length = 0;
  return Object.assign(state, { host, worker });
}

test("messages bypass the channel only while the receiver polls and has read all of it", () => {
  const { host, worker, channel, received } = connect();
  host.send({ n: 1 });
  worker.setPolled(true);
  host.send({ n: 2 });
  expect(channel).toHaveLength(2);
  for (const message of channel.splice(0)) worker.receive(message);
  host.send({ n: 3 });
  expect([channel.length, worker.poll(), worker.poll()]).toEqual([0, true, false]);
  expect(received).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }]);
});

test("messages that a preload has sent do not let the ring overtake the channel", () => {
  const { host, worker, channel, received } = connect(["ready", { metrics: 1 }]);
  host.setPolled(true);
  const large = { text: "x".repeat(1000) };
  for (const message of [{ n: 1 }, large, { n: 2 }]) worker.send(message);
  expect(channel).toHaveLength(2);
  for (const message of channel) host.receive(message);
  expect(received).toEqual([{ n: 1 }, large, { n: 2 }]);
});

test("a receiver that stops polling during a write is woken through the channel", () => {
  const { host, worker, channel, received } = connect();
  worker.setPolled(true);
  host.send({
    toJSON() {
      worker.setPolled(false);
      expect(worker.poll()).toBe(false);
      return { n: 1 };
    },
  });
  expect(channel).toHaveLength(1);
  worker.receive(channel[0]!);
  expect(received).toEqual([{ n: 1 }]);
});

test("messages of any size arrive in order, however the receiver alternates between the two paths", async () => {
  const text = fc.tuple(fc.constantFrom(0, 100, 470, 475, 480, 600), fc.string({ unit: "binary", maxLength: 8 }));
  const step = fc.oneof({ arbitrary: text, weight: 2 }, fc.constantFrom("start", "stop", "poll", "read", "read"));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 100, size: "max" }), steps => {
      const link = connect();
      const { host, worker, channel } = link;
      const sent: object[] = [];
      const stop = () => [worker.setPolled(false), worker.poll()];
      for (const each of ["start", ...steps]) {
        if (each === "start") worker.setPolled(true);
        else if (each === "stop") stop();
        else if (each === "poll") worker.poll();
        else if (each !== "read") host.send(sent[sent.push({ text: "x".repeat(each[0] as number) + each[1] }) - 1]!);
        else if (channel.length > 0) worker.receive(channel.shift()!);
      }
      stop();
      for (const message of channel) worker.receive(message);
      expect([link.received, link.damages]).toEqual([sent, 0]);
    }),
    { numRuns: 500 },
  );
});

test("a damaged ring delivers only objects, never throws, and is reported at most once", async () => {
  const write = fc.tuple(fc.constantFrom(0, 1, 3, 128, 129, 131, 132, 133, 140, 624, 628), fc.nat(255));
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
