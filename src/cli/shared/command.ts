import { Command } from "commander";

interface Description {
  /** The argument synopsis, such as `NAME...`. */
  usage: string;
  /** One line for the list of commands. */
  summary: string;
  /** The full description. Defaults to the summary. */
  about?: string;
  /** Complete command lines that can be run verbatim. */
  examples: readonly string[];
}

/** Creates a command with its help text. The caller adds arguments, options and the action. */
export function command(name: string, { usage, summary, about, examples }: Description): Command {
  return new Command(name)
    .usage(usage)
    .summary(summary)
    .description(about ?? `${summary.charAt(0).toUpperCase()}${summary.slice(1)}.`)
    .addHelpText("after", `\nExamples:\n${examples.map(example => `  ${example}\n`).join("")}`.trimEnd());
}

export const JSON_OPTION = ["--json", "print JSON, one value per line"] as const;
export const STORE_OPTION = ["--store <NAME>", "the store (default: PLASMID_STORE)"] as const;
export const DIRECTORY_OPTION = [
  "--directory <DIR>",
  "the store directory (default: PLASMID_DIRECTORY, or a per-user directory in /dev/shm)",
] as const;
