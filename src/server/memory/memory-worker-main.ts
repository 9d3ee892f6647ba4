/** The thread of a `MemoryLimit`. It can act while the main thread is inside a native call such as `JSON.parse`. */
import { writeSync } from "node:fs";
import { workerData } from "node:worker_threads";
import { availableMemoryGauge } from "../../base/system/memory.ts";
import { exitFromThread } from "../../runtime/process/thread.ts";
import { startInterval } from "../../runtime/time/clock.ts";
import { privateMemory } from "../../tasks/worker/private-memory.ts";
import { MEMORY_POLL_MS } from "../timeouts.ts";

export interface MemoryWatch {
  /** Shared memory: the private memory before decoding began, and by how much it may grow, in bytes. */
  readonly bounds: Float64Array;
  readonly exitCode: number;
  /** Written to stderr before the exit. */
  readonly message: string;
}

/** Decoding stops at three quarters of what is available, well before the kernel would kill a process. */
const MAX_USED_PER_AVAILABLE = 3;

/** Measuring takes several percent of a core, so a process skips one poll for each this many bytes that it has left. */
const BYTES_PER_SKIPPED_POLL = 64 * 2 ** 20;
const MAX_SKIPPED_POLLS = 15;

const { bounds, exitCode, message } = workerData as MemoryWatch;
const available = availableMemoryGauge();

let skips = 0;
let measuredFrom: number | undefined;

startInterval(() => {
  // Another input may have a lower limit.
  if (skips-- > 0 && measuredFrom === bounds[0]) return;
  measuredFrom = bounds[0]!;
  const used = privateMemory() - measuredFrom;
  if (used <= 0) return;
  // Measure what is left each time, because other converters and the store take from the same memory.
  const left = Math.min(bounds[1]!, MAX_USED_PER_AVAILABLE * available()) - used;
  // What is allocated also reduces what is available.
  skips = Math.min(MAX_SKIPPED_POLLS, Math.floor(left / (1 + MAX_USED_PER_AVAILABLE) / BYTES_PER_SKIPPED_POLL));
  if (left >= 0) return;
  try {
    writeSync(2, message);
  } finally {
    exitFromThread(exitCode);
  }
}, MEMORY_POLL_MS);
