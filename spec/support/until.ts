/** Only a hang takes this long, even on a busy machine. */
export const HANG_MS = 30_000;

/** A product timeout that outlasts the test, so that waiting for it by mistake is a hang. */
export const FOREVER_MS = 3_600_000;

/** Waits until a condition holds, and returns the milliseconds that it took. Long waits poll less often. */
export async function until(holds: () => boolean | Promise<boolean>): Promise<number> {
  const start = performance.now();
  for (let pauseMs = 5; !(await holds()); pauseMs = Math.min(pauseMs * 1.2, 100)) {
    await Bun.sleep(pauseMs);
    if (performance.now() > start + HANG_MS) throw new Error(`this does not become true: ${holds}`);
  }
  return performance.now() - start;
}
