import { writeSync } from "node:fs";
import { styleText } from "node:util";
import { jsonText } from "./printable.ts";

const STDOUT = 1;

/** Writes to standard output synchronously, so nothing is lost on exit. */
export function write(bytes: Uint8Array): void {
  let at = 0;
  while (at < bytes.length) {
    try {
      at += writeSync(STDOUT, bytes, at);
    } catch (error) {
      // Another process may have made the pipe non-blocking.
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
      Bun.sleepSync(1);
    }
  }
}

/** Prints a line. Names and values in it must be `printable`. */
export function print(line: string): void {
  write(Buffer.from(`${line}\n`));
}

/** Prints a line of JSON. */
export function printJson(value: unknown): void {
  print(jsonText(value));
}

/** Whether the error means that the reader closed the pipe, as `head` does. */
export function isClosedPipe(error: unknown): boolean {
  const { code, syscall } = error as NodeJS.ErrnoException;
  return code === "EPIPE" && syscall === "write";
}

/** A heading: bold on a terminal, unless NO_COLOR is set. */
export function heading(text: string): string {
  return styleText("bold", text, { stream: process.stdout });
}

const LINES_PER_WRITE = 1000;

/** Prints many lines with few system calls. */
export function printLines(lines: Iterable<string>): void {
  let batch: string[] = [];
  const flush = () => {
    if (batch.length > 0) write(Buffer.from(`${batch.join("\n")}\n`));
    batch = [];
  };
  for (const line of lines) {
    batch.push(line);
    if (batch.length === LINES_PER_WRITE) flush();
  }
  flush();
}
