import { fstatSync, writeSync } from "node:fs";
import { sleepSync } from "../../runtime/process/process.ts";
import { attempt } from "../attempt.ts";

export const STDOUT = 1;
export const STDERR = 2;

/**
 * Writes synchronously, so nothing is lost on exit. The streams `process.stdout` and `process.stderr` buffer instead,
 * and the first use of one makes its pipe non-blocking for every process that shares it.
 */
export function writeAll(fd: number, bytes: Uint8Array): void {
  let at = 0;
  while (at < bytes.length) {
    try {
      at += writeSync(fd, bytes, at);
    } catch (error) {
      // Retry on EAGAIN, which occurs if another process has made the pipe non-blocking.
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
      sleepSync(1);
    }
  }
}

/** Like `writeAll`, but ignores errors such as EPIPE, as Bun's console does. */
export function writeOutput(fd: number, output: string | Uint8Array): void {
  attempt(() => writeAll(fd, typeof output === "string" ? Buffer.from(output) : output));
}

/** Like `isTTY`, but leaves a pipe blocking. Importing `node:tty` for that would slow every start. */
export function isTerminal(fd: number): boolean {
  return fstatSync(fd).isCharacterDevice() && (fd === STDOUT ? process.stdout : process.stderr).isTTY === true;
}
