/** The thread of a `MemoryLimit`. It can act while the main thread is inside a native call such as `JSON.parse`. */
import { writeSync } from "node:fs";
import { workerData } from "node:worker_threads";
import { exitFromThread } from "../runtime/process/thread.ts";
import { startInterval } from "../runtime/time/clock.ts";
import { privateMemory } from "../tasks/worker/private-memory.ts";
import { MEMORY_POLL_MS } from "./timeouts.ts";

export interface MemoryWatch {
  /** Shared memory with one element: the private memory, in bytes, above which the process exits. */
  readonly ceiling: Float64Array;
  readonly exitCode: number;
  /** Written to stderr before the exit. */
  readonly message: string;
}

const { ceiling, exitCode, message } = workerData as MemoryWatch;

startInterval(() => {
  if (privateMemory() <= ceiling[0]!) return;
  try {
    writeSync(2, message);
  } finally {
    exitFromThread(exitCode);
  }
}, MEMORY_POLL_MS);
