import { expect, test } from "bun:test";
import { WaitGroup } from "../../src/base/async/wait-group.ts";
import { useClock } from "../../src/runtime/time/clock.ts";
import { SimulatedClock } from "../support/simulated-clock.ts";

function startWait(group: WaitGroup, timeoutMs?: number): { isOver: boolean } {
  const wait = { isOver: false };
  void group.wait(timeoutMs).then(() => (wait.isOver = true));
  return wait;
}

test("an empty group does not wait", async () => {
  using _ = useClock(new SimulatedClock());
  await new WaitGroup().wait();
});

test("all waiters resume once the work is done, including work that it added", async () => {
  const clock = new SimulatedClock();
  using _ = useClock(clock);
  const group = new WaitGroup();
  group.add(2);
  const waits = [startWait(group), startWait(group, 1000)];
  group.done(2);
  queueMicrotask(() => group.add());
  await clock.advance(100);
  expect(waits).toEqual([{ isOver: false }, { isOver: false }]);
  group.done();
  await clock.advance(0);
  expect(waits).toEqual([{ isOver: true }, { isOver: true }]);
  expect(clock.timerCount).toBe(0);
});

test("a wait gives up after its timeout", async () => {
  const clock = new SimulatedClock();
  using _ = useClock(clock);
  const group = new WaitGroup();
  group.set(1);
  const wait = startWait(group, 100);
  await clock.advance(99);
  expect(wait.isOver).toBe(false);
  await clock.advance(1);
  expect(wait.isOver).toBe(true);
  expect(group.count).toBe(1);
});
