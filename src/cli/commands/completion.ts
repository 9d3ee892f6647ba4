import type { Command, Option } from "commander";
import { command, JSON_OPTION, UsageError } from "../shared/command.ts";
import { print, printJson } from "../shared/output.ts";

export const completion = command("completion", {
  usage: "bash|zsh|fish",
  summary: "print a shell completion script",
  about: "Prints a script that completes commands and options. Load it from the startup file of your shell.",
  examples: [
    "plasmid completion bash >> ~/.bashrc",
    "plasmid completion zsh >> ~/.zshrc",
    "plasmid completion fish > ~/.config/fish/completions/plasmid.fish",
  ],
})
  .argument("<shell>")
  .option(...JSON_OPTION)
  .action((shell: string, { json }: { json?: true }) => {
    const scripts: Record<string, (commands: readonly Command[]) => string> = { bash, zsh, fish };
    if (!Object.hasOwn(scripts, shell))
      throw new UsageError(`completion is available for bash, zsh and fish, not for "${shell}"`);
    const script = scripts[shell]!(completion.parent!.commands);
    if (json) printJson({ shell, script });
    else print(script);
  });

const names = (commands: readonly Command[]) => commands.map(command => command.name()).join(" ");
const long = (options: readonly Option[]) => options.map(option => option.long).join(" ");

/**
 * Returns the bash completion script. It completes options after a dash. Everywhere else it finds nothing, so that the
 * shell completes file names itself, which handles spaces and quotes.
 */
function bash(commands: readonly Command[]): string {
  const cases = commands.map(command => `    ${command.name()}) options="${long(command.options)} --help" ;;`);
  return `_plasmid() {
  local word="\${COMP_WORDS[COMP_CWORD]}" options=""
  if [ "$COMP_CWORD" = 1 ]; then
    COMPREPLY=($(compgen -W "${names(commands)} --help --version" -- "$word"))
    return
  fi
  case "\${COMP_WORDS[1]}" in
${cases.join("\n")}
  esac
  case "$word" in
    -*) COMPREPLY=($(compgen -W "$options" -- "$word")) ;;
    *) COMPREPLY=() ;;
  esac
}
complete -o default -F _plasmid plasmid`;
}

function zsh(commands: readonly Command[]): string {
  return `autoload -U +X compinit && compinit
autoload -U +X bashcompinit && bashcompinit
${bash(commands)}`;
}

const quoted = (text: string) => `'${text.replace(/[\\']/g, "\\$&")}'`;

function fish(commands: readonly Command[]): string {
  const lines = commands.flatMap(command => [
    `complete -c plasmid -n __fish_use_subcommand -f -a ${command.name()} -d ${quoted(command.summary())}`,
    ...command.options.map(option => {
      const value = option.required ? " -r" : "";
      const name = option.long!.slice(2);
      return `complete -c plasmid -n '__fish_seen_subcommand_from ${command.name()}' -l ${name}${value} -d ${quoted(option.description)}`;
    }),
  ]);
  return lines.join("\n");
}
