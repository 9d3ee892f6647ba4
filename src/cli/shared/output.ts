import { styleText } from "node:util";
import { messageFor } from "../../base/advice.ts";
import { STDOUT, writeAll } from "../../base/system/write-all.ts";
import { hideRedisPassword } from "../../base/text/hide-password.ts";
import { printable, printableLines } from "../../base/text/printable.ts";

/** Writes to standard output synchronously, so nothing is lost on exit. */
export function write(bytes: Uint8Array): void {
  writeAll(STDOUT, bytes);
}

/** Prints a line. The caller must escape any names and values in it with `printable`. */
export function print(line: string): void {
  write(Buffer.from(`${line}\n`));
}

export function printJson(value: unknown): void {
  print(jsonText(value));
}

/** Whether the error means that the reader closed the pipe, as `head` does. */
export function isClosedPipe(error: unknown): boolean {
  const { code, syscall } = error as NodeJS.ErrnoException;
  return code === "EPIPE" && syscall === "write";
}

/** Styles a heading: bold on a terminal, unless NO_COLOR is set. */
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

/** Explains an empty listing, but only on a terminal. */
export function explainEmpty(reason: string): void {
  if (process.stdout.isTTY) writeError(`${reason}\n`);
}

/** Prints an error or warning to standard error. */
export function report(problem: Error | string): void {
  writeError(`plasmid: ${typeof problem === "string" ? problem : messageFor(problem, "cli")}\n`);
}

/** Writes to standard error. Sanitizes the text, which may echo arguments, files or replies. */
export function writeError(text: string): void {
  process.stderr.write(sanitized(text));
}

/** Escapes control characters and masks passwords that were passed on the command line. */
export function sanitized(text: string): string {
  const hide = (text: string, argument: string) => text.replaceAll(argument, () => hideRedisPassword(argument));
  return printableLines(process.argv.reduce(hide, text));
}

/** Serializes to JSON with all control characters escaped, so that it is safe to print on a terminal. */
export function jsonText(value: unknown): string {
  return printable(JSON.stringify(value));
}
