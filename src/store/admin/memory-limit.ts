import { join } from "node:path";
import { cgroupsOf, readOrEmpty } from "../../base/system/cgroup.ts";

/**
 * Returns the smallest of the machine's memory and the limits of this process's cgroup and its ancestors, in bytes, or
 * Infinity if unknown. `system` is the file system root.
 */
export function memoryLimit(system = "/"): number {
  const limits = cgroupsOf("memory", system).map(({ directory, version }) =>
    bytesOf(readOrEmpty(join(directory, version === 2 ? "memory.max" : "memory.limit_in_bytes"))),
  );
  return Math.min(machineMemory(system), ...limits);
}

// Parses a cgroup memory limit. "max" and an empty file mean no limit; cgroup v1 writes a huge number instead.
function bytesOf(text: string): number {
  return /^\d+\s*$/.test(text) ? Number(text) : Number.POSITIVE_INFINITY;
}

function machineMemory(system: string): number {
  const kilobytes = /^MemTotal:\s+(\d+) kB$/m.exec(readOrEmpty(join(system, "proc/meminfo")))?.[1];
  return kilobytes === undefined ? Number.POSITIVE_INFINITY : Number(kilobytes) * 1024;
}
