#!/usr/bin/env bun
import { CommanderError } from "commander";
import { InvalidArgumentError, PlasmidError } from "../base/errors.ts";
import { inspect } from "../runtime/values/values.ts";
import { CONVERTER_FLAG } from "../server/converters/converter-messages.ts";
import { COMMANDS } from "./commands.ts";
import { program } from "./program.ts";
import { Failure, UsageError } from "./shared/command.ts";
import { Interrupted } from "./shared/interrupt.ts";
import { isClosedPipe, report, sanitized } from "./shared/output.ts";

// Escape control characters and mask passwords in each warning, before the runtime's own listener prints it.
process.prependListener("warning", warning => {
  warning.message = sanitized(warning.message);
});
// The pre-bundled code is CommonJS, which has no top-level await.
void run(process.argv.slice(2)).then(code => {
  process.exitCode = code;
});

/** Runs a command line. Returns the exit code. */
async function run(line: string[]): Promise<number> {
  if (line[0] === CONVERTER_FLAG) {
    (await import("../server/routes/converter.ts")).runConverter(Number(line[1] ?? process.ppid));
    return 0;
  }
  // Treat `plasmid help get` as `plasmid get --help`.
  const args = line[0] === "help" ? [...line.slice(1, 2), "--help"] : commandFirst(line);
  const name = args[0] ?? "";
  const isKnown = Object.hasOwn(COMMANDS, name);
  try {
    // `completion` needs the definitions of all commands.
    const loadsOnlyOne = isKnown && name !== "completion";
    const plasmid = await program(loadsOnlyOne ? [name] : /^(-v|--version)$/.test(name) ? [] : undefined);
    if (args.length === 0) throw new UsageError("a command is missing: see plasmid --help");
    // Drop the arguments of an unknown command, so that even with --help it fails and suggests the right name.
    await plasmid.parseAsync(isKnown || name.startsWith("-") ? args : [name], { from: "user" });
    return Number(process.exitCode ?? 0);
  } catch (error) {
    return handleError(error);
  }
}

/** Moves leading options after the command name, so that `plasmid --store main ls` works as in other tools. */
function commandFirst(line: readonly string[]): string[] {
  let at = 0;
  while (/^--(store|directory|json)(=|$)/.test(line[at] ?? "")) at += /^--(store|directory)$/.test(line[at]!) ? 2 : 1;
  return at < line.length ? [line[at]!, ...line.slice(0, at), ...line.slice(at + 1)] : [...line];
}

function handleError(error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
  if (isClosedPipe(error)) return 0;
  if (error instanceof Interrupted) error.exit();
  const isUsage = error instanceof UsageError || error instanceof InvalidArgumentError;
  const isExpected =
    isUsage ||
    error instanceof Failure ||
    error instanceof PlasmidError ||
    (error as NodeJS.ErrnoException).syscall !== undefined;
  report(isExpected ? (error as Error) : inspect(error));
  return isUsage ? 2 : 1;
}
