import { expect, test } from "bun:test";
import { getEventListeners } from "node:events";
import { race } from "../../src/base/async/race.ts";
import { useClock } from "../../src/runtime/time/clock.ts";
import { SimulatedClock } from "../support/simulated-clock.ts";

const never = new Promise<never>(() => {});

test("work that settles in time decides the result, and leaves no timer or listener", async () => {
  const clock = new SimulatedClock();
  using _ = useClock(clock);
  const options = { timeoutMs: 10, signal: new AbortController().signal };
  expect(await race(Promise.resolve(1), options)).toBe(1);
  await expect(race(Promise.reject(new Error("failed")), options)).rejects.toThrow("failed");
  expect(clock.timerCount).toBe(0);
  expect(getEventListeners(options.signal, "abort")).toEqual([]);
});

test("a timeout resolves to undefined, or the outcome of onTimeout", async () => {
  expect(await race(never, { timeoutMs: -1 })).toBeUndefined();
  expect(await race(never, { timeoutMs: 1, onTimeout: () => "late" })).toBe("late");
  const onTimeout = () => {
    throw new Error("late");
  };
  await expect(race(never, { timeoutMs: 1, onTimeout })).rejects.toThrow("late");
});

test("a timeout beyond the range of timers means no limit", async () => {
  expect(
    await race(
      Bun.sleep(10).then(() => "done"),
      { timeoutMs: 2 ** 31 },
    ),
  ).toBe("done");
});

test("an abort rejects with the signal's reason, or settles with the outcome of onAbort", async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const waiting = race(never, { signal });
  controller.abort(new Error("stop"));
  await expect(waiting).rejects.toThrow("stop");
  expect(await race(never, { signal, onAbort: () => "already aborted" })).toBe("already aborted");
});

test("a rejection after the timeout is not reported as unhandled", async () => {
  const { promise, reject } = Promise.withResolvers<void>();
  await race(promise, { timeoutMs: 0 });
  reject(new Error("late"));
  await Bun.sleep(1);
});
