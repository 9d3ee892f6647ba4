import { TimeSlice } from "../base/async/time-slice.ts";
import { AbortedError } from "../base/errors.ts";
import { TIME_SLICE_MS } from "./timeouts.ts";

/** Runs `steps` to completion, yielding to the event loop periodically, and returns its result. @throws AbortedError */
export async function finishInTurns<T>(steps: Iterator<void, T>, signal?: AbortSignal): Promise<T> {
  const slice = new TimeSlice(TIME_SLICE_MS);
  for (;;) {
    if (signal?.aborted) throw new AbortedError("the request has ended");
    const step = steps.next();
    if (step.done) return step.value;
    if (slice.isOver()) await slice.yield();
  }
}
