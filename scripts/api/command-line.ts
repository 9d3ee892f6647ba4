import type { Command, Option } from "commander";
import { program } from "../../src/cli/program.ts";
import { wrap } from "./reference.ts";

const NOTICE = "<!-- Written by `bun run types` from the help of the commands. -->";

const INTRODUCTION = `# Command line

\`bunx plasmid-store COMMAND\` runs a command, and so does the program \`plasmid\` of an installed package. All commands work
on the stores of this machine, without a server.

- **Stores:** \`--store NAME\` or the variable \`PLASMID_STORE\` names the store. \`--directory DIR\` or \`PLASMID_DIRECTORY\` names
  the store directory. Both options may also come before the command.
- **Objects:** a NAME may also be a ref string, such as \`plasmid:4b4b…@1\`. After \`--\`, a name may begin with a dash.
- **Output:** \`--json\` prints a line of JSON per row. Control characters in names and values are shown as escapes.
  \`NO_COLOR\` turns styles off. [Output formats](output.md) describes what \`get\` writes.
- **Exit code:** 0 after success, 1 after a failure, 2 if the command line or the configuration is wrong. After Ctrl-C it
  is 130, and partial results are removed. \`watch\`, \`top --live\` and \`serve\` run until Ctrl-C, and then exit with 0.
- **Times:** \`5\` and \`5s\` are seconds, and \`200ms\`, \`2m\` and \`1h\` work, too.
- **Versions:** only \`serve\` upgrades a store that an older version created.

\`\`\`sh
cat x.npy | plasmid put features --npy --store main --create
plasmid get features --json --store main | jq '.[0]'
plasmid save main main.save # before a restart of the machine
plasmid load main.save
\`\`\``;

/** Returns the page that lists all commands and options. */
export async function commandLinePage(): Promise<string> {
  const { commands } = await program();
  const rows = commands.map(command => `| [\`${command.name()}\`](#${command.name()}) | ${cell(command.summary())} |`);
  const index = ["| command | purpose |", "| --- | --- |", ...rows].join("\n");
  return `${[NOTICE, INTRODUCTION, index, ...commands.map(sectionOf)].join("\n\n")}\n`;
}

function sectionOf(command: Command): string {
  let help = "";
  command.configureOutput({
    writeOut: text => {
      help += text;
    },
  });
  command.outputHelp();
  const examples = help.split("\nExamples:\n")[1]!.replace(/^ {2}/gm, "").trimEnd();
  const options = command.options.filter(({ hidden }) => !hidden).map(rowOf);
  return [
    `## ${command.name()}`,
    `\`plasmid ${command.name()} ${command.usage()}\``,
    wrap(command.description()),
    `\`\`\`sh\n${examples}\n\`\`\``,
    ...(options.length === 0 ? [] : [["| option | effect |", "| --- | --- |", ...options].join("\n")]),
  ].join("\n\n");
}

function rowOf({ flags, description, defaultValue }: Option): string {
  const defaultNote = defaultValue === undefined ? "" : ` (default: ${defaultValue})`;
  return `| \`${flags.replace(/[<>]/g, "")}\` | ${cell(description + defaultNote)} |`;
}

function cell(text: string): string {
  return text.replaceAll("|", "\\|");
}
