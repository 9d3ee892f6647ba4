const { setTimeout } = globalThis;

/** Then `setTimeout` may be a fake of Bun 1.5, which keeps its mark for ever. */
const wasLoadedStopped = isMarked(setTimeout);

/**
 * Whether `jest.useFakeTimers()` of bun:test is on. It stops all clocks of the engine, also those that were captured before. Bun 1.4 marks the
 * original `setTimeout` meanwhile, and Bun 1.5 replaces the global with a marked one.
 */
export function areClocksStopped(): boolean {
  return isMarked(globalThis.setTimeout) || (isMarked(setTimeout) && !wasLoadedStopped);
}

/** Whether bun:test has marked a `setTimeout` as fake. */
export function isMarked(timer: unknown): boolean {
  return (timer as { clock?: unknown } | undefined)?.clock === true;
}

/** Returns a clock that also goes on while the one of `read` is stopped. Both count milliseconds. */
export function unstoppable(read: () => number): () => number {
  const origin = unixMs() - read();
  // If `read` is stopped now, it jumps when it runs again.
  let shift = areClocksStopped() ? undefined : 0;
  return () => {
    if (areClocksStopped()) return unixMs() - origin;
    shift ??= unixMs() - origin - read();
    return read() + shift;
  };
}

/** The real Unix time. */
export function unixMs(): number {
  // The time in such an id is never a fake one.
  return Bun.randomUUIDv7("buffer").readUIntBE(0, 6);
}
