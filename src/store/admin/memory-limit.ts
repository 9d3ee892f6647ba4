import { readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";

/** For cgroup v2 and v1: the line of /proc/self/cgroup that names the group, and where its memory limit is stored. */
const LIMIT_FILES = [
  { line: /^0::(\/.*)$/m, mounts: ["sys/fs/cgroup", "sys/fs/cgroup/unified"], file: "memory.max" },
  {
    line: /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(\/.*)$/m,
    mounts: ["sys/fs/cgroup/memory"],
    file: "memory.limit_in_bytes",
  },
];

/**
 * Returns the smallest of the machine's memory and the limits of this process's cgroup and its ancestors, in bytes, or
 * Infinity if unknown. `system` is the file system root.
 */
export function memoryLimit(system = "/"): number {
  const groups = read(join(system, "proc/self/cgroup"));
  const limits = [machineMemory(system)];
  for (const { line, mounts, file } of LIMIT_FILES) {
    const group = line.exec(groups)?.[1];
    if (group === undefined) continue;
    for (const mount of mounts) limits.push(...limitsAround(join(system, mount), group, file));
  }
  return Math.min(...limits);
}

// Returns the limits of a cgroup and its ancestors, in bytes. A limit that can't be read counts as Infinity.
function limitsAround(mount: string, group: string, file: string): number[] {
  const limits: number[] = [];
  for (let at = normalize(group); ; at = dirname(at)) {
    limits.push(bytesOf(read(join(mount, at, file))));
    if (at === "/") return limits;
  }
}

// Parses a cgroup memory limit. "max" and an empty file mean no limit; cgroup v1 writes a huge number instead.
function bytesOf(text: string): number {
  return /^\d+\s*$/.test(text) ? Number(text) : Number.POSITIVE_INFINITY;
}

function machineMemory(system: string): number {
  const kilobytes = /^MemTotal:\s+(\d+) kB$/m.exec(read(join(system, "proc/meminfo")))?.[1];
  return kilobytes === undefined ? Number.POSITIVE_INFINITY : Number(kilobytes) * 1024;
}

function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
