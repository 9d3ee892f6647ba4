/** Measures what all cores achieve together. Other programs and other guests of the host can halve it for hours. */
import { ptr } from "bun:ffi";
import { copy } from "./limits.ts";

const BYTES = 64 * 2 ** 20;
/** Many of the scheduler's time slices, so that a core that is shared with another program counts as such. */
const DURATION_MS = 100;

const [from, to] = [new Uint8Array(BYTES).fill(1), new Uint8Array(BYTES).fill(1)];

/** Returns the rate of a copy on all cores, in GB/s. */
export function allCoresRate(): number {
  const start = performance.now();
  let bytes = 0;
  for (; performance.now() - start < DURATION_MS; bytes += BYTES)
    copy(ptr(to), ptr(from), BYTES, "non-temporal stores on all cores");
  return bytes / (performance.now() - start) / 1e6;
}
