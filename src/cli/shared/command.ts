import { Command } from "commander";
import { parseTime } from "../../base/units/duration.ts";

export interface Description {
  /** The argument synopsis, such as `NAME...`. */
  usage: string;
  /** One line for the list of commands. */
  summary: string;
  about: string;
  /** Complete command lines that can be run verbatim. */
  examples: readonly string[];
}

/** Creates a command with its help text. The caller adds arguments, options and the action. */
export function command(name: string, { usage, summary, about, examples }: Description): Command {
  return new Command(name)
    .usage(usage)
    .summary(summary)
    .description(about)
    .addHelpText("after", `\nExamples:\n${examples.map(example => `  ${example}\n`).join("")}`.trimEnd());
}

/** The values of `DIRECTORY_OPTION` and `JSON_OPTION`. */
export interface CommonOptions {
  directory?: string;
  json?: true;
}

export const JSON_OPTION = ["--json", "print JSON, one value per line"] as const;
export const STORE_OPTION = ["--store <NAME>", "the store (default: PLASMID_STORE)"] as const;
export const DIRECTORY_OPTION = [
  "--directory <DIR>",
  "the store directory (default: PLASMID_DIRECTORY, or a per-user directory in /dev/shm)",
] as const;

/** Invalid command line: exit code 2. */
export class UsageError extends Error {}

/** An expected failure, printed without a stack trace: exit code 1. */
export class Failure extends Error {}

/** Returns a parser for a non-negative integer option. */
export function count(option: string): (text: string) => number {
  return text => {
    if (/^\d{1,9}$/.test(text)) return Number(text);
    throw new UsageError(`${option} needs a whole number, not "${text}"`);
  };
}

/** Collects the values of an option that can be repeated. */
export function collect(value: string, previous: readonly string[] | undefined): string[] {
  return [...(previous ?? []), value];
}

/** Returns a parser that converts a duration such as `5`, `5s`, `200ms` or `2m` to milliseconds. */
export function time(option: string): (text: string) => number {
  return text => {
    const ms = parseTime(text);
    if (ms === undefined) throw new UsageError(`${option} needs a time such as 5s or 2m, not "${text}"`);
    return ms;
  };
}

/** Returns the key of `formats` whose flag is set, if any. @throws UsageError if there are several */
export function formatOption<K extends string>(
  formats: Record<K, string>,
  options: { [_ in NoInfer<K>]?: true },
): K | undefined {
  const [format, another] = (Object.keys(formats) as K[]).filter(key => options[key]);
  if (another !== undefined) throw new UsageError("specify only one format option");
  return format;
}
