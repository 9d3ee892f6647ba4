/** Looks up other processes in /proc, without mistaking a local process for one in another pid namespace. */

import { readFileSync, readlinkSync, statSync } from "node:fs";
import { attempt } from "../attempt.ts";
import type { ProcessId } from "./process-id.ts";

/** Returns the directory of a process in /proc, or undefined if its pid would name another process there. */
export function procDirectory({ pid, elsewhere }: ProcessId): string | undefined {
  try {
    // After `unshare --pid` without a new mount, /proc still lists the pids of the parent namespace.
    return !elsewhere && readlinkSync("/proc/self") === String(process.pid) ? `/proc/${pid}` : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the command line of a process, or null if it has exited or is in another pid namespace. */
export function processCommand(id: ProcessId): string | null {
  const directory = procDirectory(id);
  if (directory === undefined) return null;
  const text = attempt(() => readFileSync(`${directory}/cmdline`, "utf8")) ?? "";
  return text.replaceAll("\0", " ").trim() || null;
}

/** Returns the inode number of this process's pid namespace, or 0 on a system without /proc. */
export function ownPidNamespace(): number {
  return attempt(() => statSync("/proc/self/ns/pid").ino) ?? 0;
}
