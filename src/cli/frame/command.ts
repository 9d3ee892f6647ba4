import { Command } from "commander";

interface Description {
  /** The arguments in the help, such as `NAME...`. */
  usage: string;
  /** One line for the list of commands. */
  summary: string;
  /** The whole text, if the summary does not say all. */
  about?: string;
  /** Command lines that work as they are. */
  examples: readonly string[];
}

/** Makes a command with its help. The caller adds arguments, options and the action. */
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
  "the folder of the stores (default: PLASMID_DIRECTORY, or the user's folder in /dev/shm)",
] as const;
