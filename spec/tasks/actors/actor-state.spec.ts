/** The pacing of `ActorState`. spec/cluster/simulation.spec.ts checks its order and what it does when an instance is lost. */
import { describe, expect, test } from "bun:test";
import { ActorState, type QueuedCall } from "../../../src/tasks/state-machine/actor.ts";
import { ACTOR_WINDOW_MS, MAX_RETRY_DELAY_MS, RETRY_DELAY_MS } from "../../../src/tasks/timeouts.ts";

function actorWith(count: number, concurrency = 1, callers = 1) {
  const state = new ActorState<QueuedCall>({ concurrency, restarts: Infinity });
  for (let number = 1; number <= count; number++)
    state.add({ number, caller: number % callers, state: "queued", sequence: 0, sentAt: 0, isCancelled: false });
  return state;
}

const send = (state: ActorState<QueuedCall>, now = 0) => state.take(now, () => false).send;

describe("the delay before a restart", () => {
  function afterFailures(count: number) {
    const state = actorWith(1);
    return { state, delays: Array.from({ length: count }, () => state.restart(0, 0)) };
  }

  test("doubles up to a limit, and jitter adds up to half", () => {
    const { state, delays } = afterFailures(2000);
    expect(delays.slice(0, 3)).toEqual([1, 2, 4].map(factor => factor * RETRY_DELAY_MS));
    expect(delays.at(-1)).toBe(MAX_RETRY_DELAY_MS);
    expect(state.restart(0, 1)).toBe(1.5 * MAX_RETRY_DELAY_MS);
    expect([state.restarts, state.hasRestartsLeft]).toEqual([2001, true]);
  });

  test.each([
    ["has finished a call", true, 0, 1],
    ["has lasted", false, MAX_RETRY_DELAY_MS + 1, 1],
    ["has only been constructed", false, MAX_RETRY_DELAY_MS, 8],
  ])("after an instance that %s", (_, finishes, ms, factor) => {
    const { state } = afterFailures(3);
    state.open("process", 1000);
    if (finishes) state.finish(send(state)[0]!, 1000);
    state.close("died");
    expect(state.restart(1000 + ms, 0)).toBe(factor * RETRY_DELAY_MS);
    // The next one is never constructed, however long it takes to fail.
    expect(state.restart(1e9, 0)).toBe(2 * factor * RETRY_DELAY_MS);
  });
});

describe("the window of calls", () => {
  /** Answers all sent calls after `ms`, `count` times. Returns how many were in flight each time. */
  function roundTrips(state: ActorState<QueuedCall>, count: number, ms: number): number[] {
    return Array.from({ length: count }, () => {
      const calls = send(state);
      for (const call of calls) state.finish(call, ms);
      return calls.length;
    });
  }

  test("is unlimited for a process of the same node", () => {
    const state = actorWith(5000);
    state.open("process", 0);
    expect(send(state)).toHaveLength(5000);
  });

  test("starts at the concurrency, for each caller", () => {
    const state = actorWith(20, 2, 3);
    state.open("node", 0);
    expect(send(state).map(({ number }) => number)).toEqual([1, 2, 3, 4, 5, 6]);
  });

  test("doubles up to a limit while answers are fast, and closes when they are slow", () => {
    const state = actorWith(10_000);
    state.open("node", 0);
    expect(roundTrips(state, 13, ACTOR_WINDOW_MS)).toEqual([1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 1025, 1025]);
    expect(roundTrips(state, 3, ACTOR_WINDOW_MS + 1)).toEqual([1025, 1, 1]);
  });

  test("does not grow while no call waits for it", () => {
    const state = actorWith(1);
    state.open("node", 0);
    const [first] = send(state);
    state.finish(first!, 0);
    for (const number of [2, 3]) state.add({ ...first!, number });
    expect(send(state)).toHaveLength(1);
  });

  test("bounds the calls that are lost with a node, and starts again on the next", () => {
    const state = actorWith(100);
    state.open("node", 0);
    roundTrips(state, 2, 0);
    send(state);
    expect(state.close("lost").map(({ number }) => number)).toEqual([4, 5, 6, 7]);
    state.open("node", 0);
    expect(send(state).map(({ number }) => number)).toEqual([8]);
  });
});

test("a crash also fails the call after a cancelled one, because it may already have started", () => {
  const state = actorWith(3);
  state.open("process", 0);
  send(state)[0]!.isCancelled = true;
  expect(state.close("died").map(({ number }) => number)).toEqual([1, 2]);
});
