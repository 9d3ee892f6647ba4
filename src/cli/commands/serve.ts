import { SETTINGS, type Setting } from "../../server/settings/list.ts";
import { collect, command } from "../shared/command.ts";

export const serve = command("serve", {
  usage: "NAME...",
  summary: "serve stores over HTTP and maintain them",
  about:
    "Serves stores over HTTP, frees space in them in the background, and cleans up after dead processes. " +
    "Missing stores are created. Options can also be set in a TOML file under the same names, or in environment " +
    "variables such as PLASMID_CAPACITY. The command line overrides variables, which override the file. SIGTERM " +
    "and SIGINT stop the server once running requests finish; SIGHUP reloads tokens, certificates and some " +
    "options. Needs Bun: on Node.js, this command starts the one on the PATH or in node_modules.",
  examples: [
    "plasmid serve main --capacity 8GiB",
    "plasmid serve main --listen 127.0.0.1:8080 --token-file tokens",
    "plasmid serve --config plasmid.toml --print-config",
  ],
}).argument("[name...]");

const settings = SETTINGS.filter(({ name }) => name !== "stores");
for (const setting of settings) {
  const flags = setting.kind === "flag" ? `--${setting.name}` : `--${setting.name} <${setting.value}>`;
  if (setting.kind === "list") serve.option(flags, aboutOf(setting), collect);
  else serve.option(flags, aboutOf(setting));
  if (setting.defaultValue === true) serve.option(`--no-${setting.name}`, `turn --${setting.name} off`);
}

serve
  .option("--config <FILE>", "a TOML file with options (default: PLASMID_CONFIG)")
  .option("--print-config", "print the options as TOML, with the origin of each, and exit")
  .option("--json", "log as JSON, as --log json does; with --print-config, print the options as JSON")
  .action(async (names: string[], options: Record<string, unknown>) => {
    await (await import("../shared/run-server.ts")).runServer(names, options);
  });

function aboutOf({ about, defaultValue }: Setting): string {
  return typeof defaultValue === "string" ? `${about} (default: ${defaultValue})` : about;
}
