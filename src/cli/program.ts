import { Command, CommanderError } from "commander";
import { checkShared } from "../native/backend.ts";
import { VERSION_INFO } from "../server/process/version.ts";
import { COMMANDS } from "./commands.ts";
import { print, printJson, write, writeError } from "./shared/output.ts";

/** Builds the CLI with the named commands, or with all of them by default. */
export async function program(names: readonly string[] = Object.keys(COMMANDS)): Promise<Command> {
  const plasmid = new Command("plasmid")
    .usage("COMMAND")
    .description("Immutable objects in shared memory.")
    .option("-v, --version", "print the version, store layout and message format; as JSON with --json")
    .on("option:version", () => {
      // Commander has not parsed the later arguments yet.
      printVersion(process.argv.includes("--json"));
      throw new CommanderError(0, "commander.version", VERSION_INFO.version);
    })
    .helpOption("-h, --help", "print this help")
    .helpCommand(false)
    .configureHelp({
      subcommandTerm: command => `plasmid ${command.name()} ${command.usage()}`.trimEnd(),
      visibleArguments: () => [],
    })
    .configureOutput({
      writeOut: text => write(Buffer.from(text)),
      writeErr: writeError,
      outputError: (text, write) => write(text.replace(/^error: /, "plasmid: ")),
    })
    .exitOverride()
    .hook("preAction", (_, command) => {
      if (command.name() !== "completion") checkShared("the program plasmid");
    })
    .addHelpText(
      "after",
      "\n`plasmid COMMAND --help` describes a command. The exit code is 0 on success, 1 on failure, and 2 on a usage error.",
    );
  for (const name of names) {
    const command = await COMMANDS[name]!();
    command.copyInheritedSettings(plasmid).helpOption("-h, --help", "print this help");
    plasmid.addCommand(command.showHelpAfterError(`See plasmid ${name} --help.`));
  }
  return plasmid;
}

function printVersion(asJson: boolean): void {
  if (asJson) {
    printJson(VERSION_INFO);
    return;
  }
  // Scripts compare the whole of stdout with a version number, so the rest goes to stderr.
  print(VERSION_INFO.version);
  const { layout, sharing, messageFormat } = VERSION_INFO;
  writeError(`store layout ${layout}, sharing number ${sharing}, message format ${messageFormat}\n`);
}
