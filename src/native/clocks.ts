const { setTimeout } = globalThis;

/**
 * Whether `jest.useFakeTimers()` of bun:test is on. It stops all clocks of the engine, also those that were captured before. Bun 1.4 marks the
 * original `setTimeout` meanwhile, and Bun 1.5 replaces the global with a marked one.
 */
export function areClocksStopped(): boolean {
  return isMarked(setTimeout) || isMarked(globalThis.setTimeout);
}

function isMarked(timer: unknown): boolean {
  return (timer as { clock?: unknown } | undefined)?.clock === true;
}

/** Returns a clock that also goes on while the one of `read` is stopped. Both count milliseconds. */
export function unstoppable(read: () => number): () => number {
  const origin = unixMs() - read();
  return () => (areClocksStopped() ? unixMs() - origin : read());
}

// The time in such an id is never a fake one.
function unixMs(): number {
  return Bun.randomUUIDv7("buffer").readUIntBE(0, 6);
}
