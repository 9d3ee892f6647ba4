import { readFileSync } from "node:fs";

/** Returns whether a process runs. An ended process may remain as a zombie, because its parent is gone here. */
export function lives(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}
