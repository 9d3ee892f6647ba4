/**
 * Milliseconds on a clock shared by all processes, with microsecond precision. In Bun, `process.hrtime` and
 * `Bun.nanoseconds` count from process start, so they can't be compared across processes.
 */
export function now(): number {
  return performance.timeOrigin + performance.now();
}
