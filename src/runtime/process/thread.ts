/** Returns the script for a Worker that runs one of this package's entry points. */
export const threadScript = (entry: string): string => entry;

/** Ends the process at once, whereas `process.exit` ends only the calling Worker. */
export function exitFromThread(code: number): void {
  const { dlopen } = require("bun:ffi") as typeof import("bun:ffi");
  // The name "libc.so.6" also works on musl.
  dlopen("libc.so.6", { _exit: { args: ["i32"] } }).symbols._exit(code);
}
