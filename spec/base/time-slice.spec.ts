import { expect, test } from "bun:test";
import { TimeSlice } from "../../src/base/async/time-slice.ts";
import { useClock } from "../../src/runtime/time/clock.ts";
import { SimulatedClock } from "../support/simulated-clock.ts";

test("a time slice expires after its duration, and yielding starts a new one", async () => {
  const clock = new SimulatedClock();
  using _ = useClock(clock);
  const slice = new TimeSlice(10);
  await clock.advance(10);
  expect(slice.isOver()).toBe(false);
  await clock.advance(1);
  expect(slice.isOver()).toBe(true);
  await Promise.all([slice.yield(), clock.advance(0)]);
  expect(slice.isOver()).toBe(false);
});

test("the clock is read only once per stepsPerCheck steps", async () => {
  const clock = new SimulatedClock();
  using _ = useClock(clock);
  const slice = new TimeSlice(10, 64);
  await clock.advance(11);
  expect([slice.isOver(63), slice.isOver(), slice.isOver()]).toEqual([false, true, false]);
});
