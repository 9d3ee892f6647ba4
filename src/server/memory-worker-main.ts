/** The thread of a `MemoryLimit`. It can act while the main thread is inside a native call such as `JSON.parse`. */
import { writeSync } from "node:fs";
import { workerData } from "node:worker_threads";
import { availableMemoryGauge } from "../base/system/memory.ts";
import { exitFromThread } from "../runtime/process/thread.ts";
import { startInterval } from "../runtime/time/clock.ts";
import { privateMemory } from "../tasks/worker/private-memory.ts";
import { MEMORY_POLL_MS } from "./timeouts.ts";

export interface MemoryWatch {
  /** Shared memory: the private memory before decoding began, and by how much it may grow, in bytes. */
  readonly bounds: Float64Array;
  readonly exitCode: number;
  /** Written to stderr before the exit. */
  readonly message: string;
}

/** Decoding stops at three quarters of what is available, well before the kernel would kill a process. */
const MAX_USED_PER_AVAILABLE = 3;

const { bounds, exitCode, message } = workerData as MemoryWatch;
const available = availableMemoryGauge();

startInterval(() => {
  const used = privateMemory() - bounds[0]!;
  // Measure what is left each time, because other converters and the store take from the same memory.
  if (used <= 0 || used <= Math.min(bounds[1]!, MAX_USED_PER_AVAILABLE * available())) return;
  try {
    writeSync(2, message);
  } finally {
    exitFromThread(exitCode);
  }
}, MEMORY_POLL_MS);
