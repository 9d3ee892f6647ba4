/** Times calls: one at a time, many at once, or with pauses. */
import type { Caller } from "./peers.ts";

/** How long to call before the JIT has compiled both sides. Polling gains nothing until then. */
export const WARM_UP_MS = 4000;

/** The results of one window of calls. */
export interface Timing {
  perSecond: number;
  /** The CPU time per call, in ns. */
  cpuNs: number;
  /** The latency of each call, in ns. Empty for concurrent calls. */
  latencies: number[];
}

/** Makes one call after another for `ms`, and awaits `pause` between them. */
export async function timeSingleCalls(
  call: () => Promise<unknown>,
  ms: number,
  cpuNs: () => number,
  pause?: () => Promise<unknown>,
): Promise<Timing> {
  const latencies: number[] = [];
  const cpuBefore = cpuNs();
  const start = performance.now();
  let now = start;
  while (now < start + ms) {
    const called = now;
    await call();
    now = performance.now();
    latencies.push((now - called) * 1e6);
    if (pause === undefined) continue;
    await pause();
    now = performance.now();
  }
  const count = latencies.length;
  return { perSecond: (count * 1000) / (now - start), cpuNs: (cpuNs() - cpuBefore) / count, latencies };
}

/** Makes one batch of concurrent calls. */
export async function timeBatch(caller: Caller, cpuNs: () => number): Promise<Timing> {
  const count = caller.batchSize;
  const cpuBefore = cpuNs();
  const start = performance.now();
  await (caller.callMany?.(count) ?? Promise.all(Array.from({ length: count }, () => caller.call())));
  const perSecond = (count * 1000) / (performance.now() - start);
  return { perSecond, cpuNs: (cpuNs() - cpuBefore) / count, latencies: [] };
}
