import type { Command, Option } from "commander";
import { program } from "../../src/cli/program.ts";
import { code, page, table, wrap } from "./markdown.ts";

const INTRODUCTION = `# Command line

The package installs the command \`plasmid\`; in a project, run it as \`npx plasmid COMMAND\` or \`bun plasmid COMMAND\`. Commands on stores and
objects need no server. \`plasmid COMMAND --help\` also shows examples.

- **Objects:** a NAME may also be a ref string, such as \`plasmid:4b4b…@1\`. After \`--\`, a name may begin with a dash.
- **Output:** control characters in names and values are escaped. \`NO_COLOR\` turns styles off.
  [Data formats](data-formats.md) describes what \`get\` writes.
- **Exit code:** 0 on success, 1 on failure, and 2 if the command line or the configuration is wrong. After Ctrl-C it is
  130, and partial results are removed. \`watch\`, \`top --live\` and \`serve\` run until Ctrl-C, and then exit with 0.
- **Times:** \`5\` and \`5s\` are seconds; \`200ms\`, \`2m\` and \`1h\` work too.
- **Versions:** \`serve\` and the commands that change a store [take over](../operate/upgrading.md#upgrade-a-machine) that of an
  earlier release. Commands that only read fail until then. \`plasmid --version\` prints the version to stdout, and the store
  layout, sharing number and message format to stderr. With \`--json\`, it prints all four to stdout.`;

/** An option that this many commands share, with the same description, is listed once. */
const MIN_COMMON = 4;

/** Returns the page that lists all commands and options. */
export async function commandLinePage(): Promise<string> {
  const { commands } = await program();
  const common = [...Map.groupBy(commands.flatMap(optionsOf), keyOf).values()]
    .filter(uses => uses.length >= MIN_COMMON)
    .map(uses => uses[0]!);
  const index = commands.map(command => `[${code(command.name())}](#plasmid-${command.name()})`);
  return page("the help of the commands", [
    INTRODUCTION,
    wrap(`The commands: ${index.join(", ")}.`),
    "## Common options",
    table(
      ["option", "effect", "commands"],
      common.map(option => [...rowOf(option), commandsWith(option, commands)]),
    ),
    ...commands.flatMap(command => sectionOf(command, new Set(common.map(keyOf)))),
  ]);
}

function optionsOf(command: Command): Option[] {
  return command.options.filter(({ hidden }) => !hidden);
}

function keyOf({ flags, description }: Option): string {
  return `${flags} ${description}`;
}

function commandsWith({ long }: Option, commands: readonly Command[]): string {
  const having = commands.filter(command => command.options.some(option => option.long === long));
  const lacking = commands.filter(command => !having.includes(command));
  if (lacking.length === 0) return "all";
  const list = (of: readonly Command[]) => of.map(command => code(command.name())).join(", ");
  return having.length <= lacking.length ? list(having) : `all except ${list(lacking)}`;
}

function sectionOf(command: Command, common: ReadonlySet<string>): string[] {
  const options = optionsOf(command).filter(option => !common.has(keyOf(option)));
  return [
    `## plasmid ${command.name()}`,
    code(`plasmid ${command.name()} ${command.usage()}`),
    wrap(command.description()),
    ...(options.length === 0 ? [] : [table(["option", "effect"], options.map(rowOf))]),
  ];
}

function rowOf({ flags, description, defaultValue }: Option): string[] {
  const defaultNote = defaultValue === undefined ? "" : ` (default: ${defaultValue})`;
  return [code(flags.replace(/[<>]/g, "")), description + defaultNote];
}
