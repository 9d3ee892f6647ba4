// Long work is written once, as a generator that yields between steps, and is then run at once or in time slices.

import { TimeSlice } from "./time-slice.ts";

export const TIME_SLICE_MS = 2;

export function runSteps<T>(steps: Generator<void, T>): T {
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}

/** Lets the event loop run between time slices. `check` is called after each pause, and may throw to cancel. */
export async function runStepsAsync<T>(steps: Generator<void, T>, check?: () => void): Promise<T> {
  const slice = new TimeSlice(TIME_SLICE_MS);
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
    if (!slice.isOver()) continue;
    await slice.yield();
    check?.();
  }
}
