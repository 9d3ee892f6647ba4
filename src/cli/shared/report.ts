import { messageFor } from "../../base/advice.ts";
import { hideRedisPassword } from "../../base/hide-password.ts";
import { printableLines } from "./printable.ts";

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
