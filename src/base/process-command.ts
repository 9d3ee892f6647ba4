import { readFileSync } from "node:fs";

/** Returns the command line of a process, or null if it has exited or is in another container. */
export function processCommand(pid: number): string | null {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ").trim() || null;
  } catch {
    return null;
  }
}
