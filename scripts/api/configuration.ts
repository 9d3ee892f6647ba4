import { readFileSync } from "node:fs";
import { join } from "node:path";
import { SETTINGS } from "../../src/server/settings/list.ts";
import { root } from "../paths.ts";
import { docstringOf, membersOf, publicSymbols } from "./docstrings.ts";
import { block, code, page, paragraphs, table, wrap } from "./markdown.ts";
import { type DeclaredEntry, propertyTable } from "./reference.ts";

/** The variables that the package reads, other than the server's options. `null` hides one from the page. */
const VARIABLES: Readonly<Record<string, string | null>> = {
  PLASMID_DIRECTORY: "The store directory, for calls and commands that name none. Default: `/dev/shm/plasmid-<uid>`.",
  PLASMID_STORE: "The store, for commands that name none.",
  PLASMID_CONFIG: "The server's [configuration file](#configuration-file), like `--config`.",
  PLASMID_BACKEND: "`memory` keeps stores inside one process, as on macOS and Windows. Useful for unit tests.",
  PLASMID_GC: "The default of the option `gc` of stores and caches, also in task workers and in the server.",
  PLASMID_POLLING: "`0` turns the store option `polling` off by default, also for a server's workers.",
  PLASMID_COPY_THREADS: "The default of the store option `copyThreads`.",
  PLASMID_HUGE_PAGES: "`0` turns [huge pages](process.md#huge-pages) off.",
  PLASMID_LIBRARY: "The path of the native library, `libplasmid.so`. Default: the package's own.",
  PLASMID_CODE_CACHE:
    "The directory for [compiled code](../operate/deployment.md#start-up); empty disables that cache. Default: in `XDG_CACHE_HOME` or `~/.cache`.",
  PLASMID_CAPTURE_CACHE:
    "The cache directory of the `plasmid-store/capture` preload; empty disables the cache. Default: in `XDG_CACHE_HOME` or `~/.cache`.",
  PLASMID_CODEC_DEBUG: "`1` or `2`: every encoder reports its messages on stderr, with `2` in detail.",
  PLASMID_TASK_WORKER: "Set by Plasmid in task workers, so that a preload can skip what only the application needs.",
  PLASMID_TEST_TIMEOUTS: null,
};

const COMMON_OPTIONS: readonly string[] = ["capacity", "lifetime", "directory", "mustExist", "spill", "imports"];

const EXAMPLE = `stores = ["main"]
capacity = "8GiB"
spill = ["/var/lib/plasmid/spill"]
spill-from = "90%"`;

/** Returns the page on options, environment variables and the server's configuration file. */
export function configurationPage(entries: readonly DeclaredEntry[]): string {
  checkVariables();
  const { nodes } = entries
    .flatMap(({ declarations }) => publicSymbols(declarations))
    .find(({ name }) => name === "OpenOptions")!;
  const options = nodes.flatMap(membersOf);
  const variables = Object.entries(VARIABLES).flatMap(([name, text]) => (text === null ? [] : [[code(name), text]]));
  const reloadable = SETTINGS.filter(({ reloads }) => reloads).map(({ name }) => code(name));
  return page("the docstrings and scripts/api/configuration.ts", [
    "# Configuration",
    "## Store options",
    ...paragraphs(docstringOf(nodes).text),
    "Most programs need no more than these:",
    ...propertyTable(COMMON_OPTIONS.map(common => options.find(({ name }) => name === common)!)),
    "### Other store options",
    ...propertyTable(options.filter(({ name }) => !COMMON_OPTIONS.includes(name))),
    "The options of all other calls are in the [API reference](api/README.md).",
    "## Environment variables",
    table(["variable", "meaning"], variables),
    wrap(`Every option of [\`plasmid serve\`](cli.md#plasmid-serve) is also a variable: \`--spill-from\` is
      \`PLASMID_SPILL_FROM\`, and the store names are \`PLASMID_STORES\`. Separate the items of a list with commas.
      A misspelling of a variable, or an invalid value, is an error where the variable would be read. Other names are ignored:
      an application's own, and those that Kubernetes and Docker links define for a service, such as \`PLASMID_CLUSTER_PORT=tcp://10.96.0.7:7420\`.`),
    "## Configuration file",
    wrap(`\`plasmid serve --config FILE\` reads TOML. The keys are [its options](cli.md#plasmid-serve) without the leading
      dashes, plus \`stores\`. An option that can be repeated takes an array. Unknown keys are errors.`),
    block(EXAMPLE, "toml"),
    wrap(`\`--print-config\` shows each value and [where it came from](cli.md#plasmid-serve).
      SIGHUP reloads the tokens, the TLS certificate and ${reloadable.join(", ")}; other changes need a restart.`),
  ]);
}

/** @throws if the sources read a variable that is not in `VARIABLES` */
function checkVariables(): void {
  for (const path of new Bun.Glob("{src,csrc}/**/*.{ts,c}").scanSync(root)) {
    const reads = /(?:\benv\.|\benvironment\.|getenv\("|_VARIABLE = ")(PLASMID_\w+)/g;
    for (const [, name] of readFileSync(join(root, path), "utf8").matchAll(reads)) {
      if (!(name! in VARIABLES)) throw new Error(`${path} reads ${name}: describe it in scripts/api/configuration.ts`);
    }
  }
}
