import { messageFor } from "../../base/advice.ts";
import { hideRedisPassword } from "../../base/hide-password.ts";
import { printableLines } from "./printable.ts";

/** Tells a person why a list is empty. A script only gets the empty list. */
export function explainEmpty(reason: string): void {
  if (process.stdout.isTTY) writeError(`${reason}\n`);
}

/** Prints the reason of a failure to the standard error. */
export function report(problem: Error | string): void {
  writeError(`plasmid: ${typeof problem === "string" ? problem : messageFor(problem, "cli")}\n`);
}

/** Writes to the standard error. The text may echo arguments, files or replies. */
export function writeError(text: string): void {
  process.stderr.write(sanitized(text));
}

/** Returns a diagnostic without control characters, and without passwords from the command line. */
export function sanitized(text: string): string {
  const hide = (text: string, argument: string) => text.replaceAll(argument, () => hideRedisPassword(argument));
  return printableLines(process.argv.reduce(hide, text));
}
