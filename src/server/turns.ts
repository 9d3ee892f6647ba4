import { AbortedError } from "../base/errors.ts";
import { TimeSlice } from "../base/time-slice.ts";
import { TIME_SLICE_MS } from "./timeouts.ts";

/** Takes all steps, and lets the event loop run in between. Returns the result of the last one. @throws AbortedError */
export async function finishInTurns<T>(steps: Iterator<void, T>, signal?: AbortSignal): Promise<T> {
  const slice = new TimeSlice(TIME_SLICE_MS);
  for (;;) {
    if (signal?.aborted) throw new AbortedError("the request has ended");
    const step = steps.next();
    if (step.done) return step.value;
    if (slice.isOver()) await slice.yield();
  }
}
