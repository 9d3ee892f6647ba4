import { readFileSync } from "node:fs";

/** Memory of a process, without the pages of stores, which all processes share. */
export function ownBytes(pid: number): number {
  return Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]) * 1024;
}
