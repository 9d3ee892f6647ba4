/** Looks up other processes in /proc, without mistaking a local process for one in another pid namespace. */

import { readFileSync, readlinkSync, statSync } from "node:fs";
import { attempt } from "../attempt.ts";
import { hidePassword } from "../text/hide-password.ts";
import type { ProcessId } from "./process-id.ts";

/** Returns the directory of a process in /proc, or undefined if its pid would name another process there. */
export function procDirectory({ pid, elsewhere }: ProcessId): string | undefined {
  // After `unshare --pid` without a new mount, /proc still lists the pids of the parent namespace.
  return !elsewhere && attempt(() => readlinkSync("/proc/self")) === String(process.pid) ? `/proc/${pid}` : undefined;
}

/** Returns the command line of a process without the passwords in its URLs, or null if it has exited or is in another pid namespace. */
export function processCommand(id: ProcessId): string | null {
  const directory = procDirectory(id);
  if (directory === undefined) return null;
  const text = attempt(() => readFileSync(`${directory}/cmdline`, "utf8")) ?? "";
  return text.split("\0").map(withoutUrlPassword).join(" ").trim() || null;
}

function withoutUrlPassword(argument: string): string {
  const start = argument.search(/\b[a-z][a-z\d+.-]{0,31}:\/\//i);
  return start < 0 ? argument : argument.slice(0, start) + hidePassword(argument.slice(start));
}

/** Returns the inode number of this process's pid namespace, or 0 on a system without /proc. */
export function ownPidNamespace(): number {
  return attempt(() => statSync("/proc/self/ns/pid").ino) ?? 0;
}
