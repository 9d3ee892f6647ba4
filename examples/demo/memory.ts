import { readFileSync, statfsSync } from "node:fs";

/** Memory usage of a process, in bytes. A page mapped by n processes counts as 1/n in each, so the sizes add up. */
export interface Memory {
  /** The total (proportional set size). */
  pss: number;
  /** The process's share of shared memory, which here is the store. */
  shared: number;
  /** Private memory: heap, stacks and buffers. */
  own: number;
}

export function memoryOf(pid: number): Memory {
  const text = readFileSync(`/proc/${pid}/smaps_rollup`, "utf8");
  const bytes = (field: string) => 1024 * Number(new RegExp(`^${field}:\\s+(\\d+) kB`, "m").exec(text)?.[1] ?? 0);
  return { pss: bytes("Pss"), shared: bytes("Pss_Shmem"), own: bytes("Pss_Anon") };
}

/** Returns the free bytes in a memory file system, capped at the machine's available memory. */
export function freeBytesIn(directory: string): number {
  const { bavail, bsize } = statfsSync(directory);
  const available = /^MemAvailable:\s+(\d+) kB/m.exec(readFileSync("/proc/meminfo", "utf8"))?.[1];
  return Math.min(bavail * bsize, Number(available) * 1024 || Number.POSITIVE_INFINITY);
}
