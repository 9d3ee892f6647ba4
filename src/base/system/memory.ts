import { join } from "node:path";
import { cgroupsOf, readOrEmpty } from "./cgroup.ts";

/**
 * Returns the smallest of the machine's memory and the limits of this process's cgroup and its ancestors, in bytes, or
 * Infinity if unknown. `system` is the file system root.
 */
export function memoryLimit(system = "/"): number {
  return Math.min(machineMemory(system, "MemTotal"), ...limitedGroups(system).map(({ limit }) => limit));
}

/** Returns a function that measures how much the machine and the cgroups have left. The page cache counts as free. */
export function availableMemoryGauge(system = "/"): () => number {
  const groups = limitedGroups(system);
  const leftIn = ({ directory, version, limit }: (typeof groups)[number]) =>
    limit - sumOf(join(directory, "memory.stat"), version === 2 ? "anon|shmem" : "total_rss|total_shmem");
  return () => Math.min(machineMemory(system, "MemAvailable|SwapFree"), ...groups.map(leftIn));
}

function limitedGroups(system: string): { directory: string; version: number; limit: number }[] {
  return cgroupsOf("memory", system).flatMap(({ directory, version }) => {
    // Beyond memory.high, the kernel throttles a group until it has freed memory, which it cannot do with a store's.
    const files = version === 2 ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"];
    const limits = files.map(file => Number.parseInt(readOrEmpty(join(directory, file)), 10));
    // "max" and an empty file mean no limit; cgroup v1 writes a huge number instead.
    const limit = Math.min(...limits.filter(Number.isSafeInteger));
    return Number.isFinite(limit) ? [{ directory, version, limit }] : [];
  });
}

function machineMemory(system: string, fields: string): number {
  return sumOf(join(system, "proc/meminfo"), fields) * 1024 || Number.POSITIVE_INFINITY;
}

function sumOf(file: string, fields: string): number {
  const lines = readOrEmpty(file).matchAll(new RegExp(`^(?:${fields}):? +(\\d+)`, "gm"));
  return lines.reduce((sum, [, value]) => sum + Number(value), 0);
}
