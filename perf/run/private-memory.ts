import { readFileSync } from "node:fs";

/** This process's resident anonymous memory. It excludes mapped files, such as stores and programs, which are shared. */
export function privateMiB(): number {
  return Number(/^RssAnon:\s+(\d+) kB/m.exec(readFileSync("/proc/self/status", "utf8"))![1]) / 1024;
}
