import { unixMs } from "../runtime/process.ts";

const { setTimeout } = globalThis;

/** Whether fake timers were on at load. On Bun 1.5, the `setTimeout` above then looks fake even after they are off. */
const wasLoadedStopped = isMarked(setTimeout);

/**
 * Whether bun:test's `jest.useFakeTimers()` is on, which stops even clocks and timers that were captured earlier. Bun
 * 1.4 marks the original `setTimeout` as fake, while Bun 1.5 replaces the global with a marked function.
 */
export function areClocksStopped(): boolean {
  return isMarked(globalThis.setTimeout) || (isMarked(setTimeout) && !wasLoadedStopped);
}

/** Whether `timer` is a `setTimeout` that bun:test has faked, which it marks with `clock: true`. */
export function isMarked(timer: unknown): boolean {
  return (timer as { clock?: unknown } | undefined)?.clock === true;
}

/** Wraps the millisecond clock `read` so that it keeps running while fake timers have stopped it. */
export function unstoppable(read: () => number): () => number {
  const origin = unixMs() - read();
  // If fake timers are on now, `read` will jump when they are removed. The first call after that computes `shift`.
  let shift = areClocksStopped() ? undefined : 0;
  return () => {
    if (areClocksStopped()) return unixMs() - origin;
    shift ??= unixMs() - origin - read();
    return read() + shift;
  };
}
