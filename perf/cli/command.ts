import { type ParseArgsConfig, parseArgs } from "node:util";

/** The arguments of a command. */
export interface Call {
  names: string[];
  /** Options such as `--json`. Use `integerOption` for numeric ones. */
  options: Record<string, string | boolean | undefined>;
}

/** A command of `bun perf`. */
export interface Command {
  /** One line for the list of commands. */
  about: string;
  /** The text of `--help`. */
  help: string;
  options: ParseArgsConfig["options"];
  /** The maximum number of positional arguments, and a hint to show if there are more. */
  names: { max: number; hint?: string };
  /** Runs the command and returns the exit code. */
  run(call: Call): Promise<number>;
}

/** Invalid usage. Only the message is printed, without a stack trace. */
export class UsageError extends Error {}

/** Runs a command with its arguments. */
export async function call(command: Command, args: string[]): Promise<number> {
  let parsed: ReturnType<typeof parseArgs>;
  try {
    const options = { ...command.options, help: { type: "boolean", short: "h" } } as const;
    parsed = parseArgs({ args, allowPositionals: true, options });
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
  if (parsed.values.help) {
    console.log(command.help);
    return 0;
  }
  const { max, hint } = command.names;
  const surplus = parsed.positionals[max];
  if (surplus !== undefined) throw new UsageError(`unexpected argument ${surplus}: ${hint ?? "see --help"}`);
  return await command.run({ names: parsed.positionals, options: parsed.values as Call["options"] });
}

/** Reads an integer option. @throws UsageError if it is not an integer of at least `min` */
export function integerOption({ options }: Call, name: string, fallback: number, min = 1): number {
  const text = options[name];
  if (text === undefined) return fallback;
  const number = Number(text);
  if (!Number.isInteger(number) || number < min)
    throw new UsageError(`--${name} must be an integer of at least ${min}`);
  return number;
}
