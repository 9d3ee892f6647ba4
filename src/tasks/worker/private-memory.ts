import { readFileSync } from "node:fs";

/**
 * Bytes that this process has allocated for itself, resident or swapped. Unlike the resident set size, this excludes
 * the store's pages and mapped files, which replacing the process would not free.
 */
export function privateMemory(): number {
  try {
    const fields = readFileSync("/proc/self/status", "latin1").matchAll(/^(?:RssAnon|VmSwap):\s*(\d+) kB$/gm);
    // Sandboxed kernels such as gVisor lack these fields.
    return fields.reduce((sum, [, kib]) => sum + Number(kib) * 1024, 0) || process.memoryUsage.rss();
  } catch {
    // A task has used up the file descriptors.
    return 0;
  }
}
