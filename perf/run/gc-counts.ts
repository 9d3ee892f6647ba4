/** Counts the garbage collections of a child process, on Bun and on Node.js. */
import { openSync, readFileSync } from "node:fs";
import { constants, PerformanceObserver } from "node:perf_hooks";

export interface GcCounts {
  young: number;
  full: number;
}

/** The environment that a child needs for `countCollections`. JavaScriptCore then logs each collection to stderr. */
export const GC_LOG_ENV = { BUN_JSC_logGC: "1" };

/**
 * Starts counting, and returns a function that reads the totals, whether forced or not. Bun has no API for this, so
 * there it redirects stderr to the file `log`.
 */
export function countCollections(log: string): () => GcCounts {
  if (process.versions.bun === undefined) return observe();
  const { dlopen } = process.getBuiltinModule("bun:ffi") as typeof import("bun:ffi");
  dlopen("libc.so.6", { dup2: { args: ["i32", "i32"], returns: "i32" } }).symbols.dup2(openSync(log, "a"), 2);
  return () => {
    const text = readFileSync(log, "latin1");
    return { young: text.split("EdenCollection").length - 1, full: text.split("FullCollection").length - 1 };
  };
}

/**
 * Shortens the log of a process that has failed. Pieces of the collector's lines can remain, because its threads write
 * them in parts, so the log of a process that has succeeded is never shown.
 */
export function withoutGcLines(log: string): string {
  return log.replace(/^.*(\bGC\b|\dkb\b|\bp=\d|\bi#\d).*\n?/gm, "");
}

function observe(): () => GcCounts {
  const counts = { young: 0, full: 0 };
  new PerformanceObserver(list => {
    for (const entry of list.getEntries()) {
      const { kind } = (entry as unknown as { detail: { kind: number } }).detail;
      if (kind === constants.NODE_PERFORMANCE_GC_MINOR) counts.young++;
      if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) counts.full++;
    }
  }).observe({ entryTypes: ["gc"] });
  return () => ({ ...counts });
}
