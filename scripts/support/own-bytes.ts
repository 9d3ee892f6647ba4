import { readFileSync } from "node:fs";

/** A process's anonymous resident memory, which excludes the shared pages of stores. */
export function ownBytes(pid: number): number {
  return Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]) * 1024;
}
