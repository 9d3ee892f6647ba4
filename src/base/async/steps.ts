// Long work is written once, as a generator that yields between steps, and is then run at once or in time slices.

import { AbortedError } from "../errors.ts";
import { TimeSlice } from "./time-slice.ts";

export const TIME_SLICE_MS = 2;

export function runSteps<T>(steps: Generator<void, T>): T {
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}

/** Lets the event loop run between time slices, which by default are short enough for a server. @throws AbortedError */
export async function runStepsAsync<T>(steps: Iterator<void, T>, signal?: AbortSignal, sliceMs = 1): Promise<T> {
  const slice = new TimeSlice(sliceMs);
  for (;;) {
    if (signal?.aborted) throw new AbortedError("the request has ended");
    const step = steps.next();
    if (step.done) return step.value;
    if (slice.isOver()) await slice.yield();
  }
}
