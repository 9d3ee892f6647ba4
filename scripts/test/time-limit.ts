/** Runs a random sample of tests that fits into a time limit. */
import type { Outcome } from "./report.ts";
import { machine } from "./slots.ts";

let limitS = Number.POSITIVE_INFINITY;

/** From now on, tests start in random order, and only until this process has run for `seconds`. */
export function limitTime(seconds: number): void {
  limitS = seconds;
  machine.shuffle();
}

/** Runs a file or group of tests when there is room for its load, unless the time is over by then. */
export function runInTime(load: number, work: () => Promise<Outcome>): Promise<Outcome> {
  return machine.run(load, async () =>
    process.uptime() < limitS ? work() : { passed: 0, unsampled: 1, failures: [] },
  );
}
