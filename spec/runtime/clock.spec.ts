import { expect, test } from "bun:test";
import {
  nextTurn,
  now,
  sleep,
  startInterval,
  startTimeout,
  timeoutSignal,
  useClock,
} from "../../src/runtime/time/clock.ts";
import { outputOf } from "../support/child-output.ts";
import { SimulatedClock } from "../support/simulated-clock.ts";

const HOUR = 3_600_000;

test("an injected clock drives the time and every kind of timer", async () => {
  const clock = new SimulatedClock();
  using _ = useClock(clock);
  const log: string[] = [];
  const note = (what: string) => () => log.push(`${what} at ${now() / HOUR}`);
  startTimeout(note("timeout"), HOUR);
  startTimeout(note("cancelled"), HOUR).cancel();
  const interval = startInterval(note("interval"), 2 * HOUR);
  void sleep(3 * HOUR).then(note("sleep"));
  void nextTurn().then(note("turn"));
  const signal = timeoutSignal(5 * HOUR);
  signal.onabort = note("signal");
  await clock.advance(5 * HOUR);
  expect(log).toEqual(["turn at 0", "timeout at 1", "interval at 2", "sleep at 3", "interval at 4", "signal at 5"]);
  expect(signal.reason.name).toBe("TimeoutError");
  interval.cancel();
  expect(clock.timerCount).toBe(0);
});

test("disposing an injected clock restores real time", async () => {
  const before = now();
  useClock(new SimulatedClock())[Symbol.dispose]();
  await sleep(5);
  expect(now()).toBeGreaterThan(before + 3);
});

test("an interval can cancel itself", async () => {
  const clock = new SimulatedClock();
  using _ = useClock(clock);
  let ticks = 0;
  const interval = startInterval(() => ++ticks === 3 && interval.cancel(), 10);
  await clock.advance(100);
  expect(ticks).toBe(3);
});

test("an unreferenced interval lets the process exit after it has fired", async () => {
  const program = `
    const { startInterval, startTimeout } = require(${JSON.stringify(require.resolve("../../src/runtime/time/clock.ts"))});
    startInterval(() => {}, 1).unref();
    startTimeout(() => {}, 20);`;
  const child = Bun.spawn([process.execPath, "-e", program]);
  await outputOf(child, 20_000);
  expect(child.exitCode).toBe(0);
});
