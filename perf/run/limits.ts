import { dlopen, type Pointer } from "bun:ffi";
import { join } from "node:path";
import { buildDirectory } from "./build-directory.ts";

const { symbols } = dlopen(join(buildDirectory, "libperf_limits.so"), {
  limits_nothing: { args: ["i32", "i32", "i32", "i32"], returns: "i32" },
  limits_copy: { args: ["ptr", "ptr", "u64", "i32"], returns: "void" },
  limits_now: { args: [], returns: "f64" },
  limits_thread_time: { args: [], returns: "f64" },
  limits_process_time: { args: ["i32"], returns: "f64" },
  limits_fresh: { args: ["cstring", "ptr", "u64"], returns: "f64" },
});

/** A call into C that does nothing. */
export const nothing = symbols.limits_nothing;

/** The copy methods, with their enum values in limits.c. */
export const copies = {
  memcpy: 0,
  "non-temporal stores": 1,
  "memcpy on all cores": 2,
  "non-temporal stores on all cores": 3,
} as const;

export const PARALLEL_COPIES = ["memcpy on all cores", "non-temporal stores on all cores"] as const;
/** From this size on, a put may copy with several threads (PM_LARGE_COPY_BYTES). */
export const MIN_PARALLEL_PUT_BYTES = 2 ** 20;

/** Nanoseconds on a clock shared by all processes; Bun's own clock counts from process start. */
export const nowNs = symbols.limits_now;

/** This thread's CPU time in ns. */
export const threadNs = symbols.limits_thread_time;

/** The CPU time of all threads of a process in ns, or -1 if it has exited. */
export const processNs = symbols.limits_process_time;

/** Copies bytes between two addresses. */
export function copy(to: Pointer, from: Pointer, bytes: number, method: keyof typeof copies): void {
  symbols.limits_copy(to, from, bytes, copies[method]);
}

/** Measures the milliseconds to touch each page of a new mapped file, or to copy `from` into it. */
export function freshMs(path: string, bytes: number, from: Pointer | null): number {
  const ns = symbols.limits_fresh(Buffer.from(`${path}\0`) as unknown as string, from, bytes);
  if (ns < 0) throw new Error(`${path} cannot be created`);
  return ns / 1e6;
}
