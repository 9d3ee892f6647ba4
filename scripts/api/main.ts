/**
 * `bun run types`: generates the type declarations (types/) and the reference (docs/reference/).
 */
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { CommandResult } from "../command.ts";
import { root } from "../paths.ts";
import { applicationFiles } from "../release/prebundle.ts";
import { addonFunctions } from "./addon-functions.ts";
import { commandLinePage } from "./command-line.ts";
import { configurationPage } from "./configuration.ts";
import { declarationsOf, loaderOf, nodeEntryOf, substituteOf, tracedOf } from "./declarations.ts";
import { errorsPage } from "./errors.ts";
import { readApi } from "./model.ts";
import { referenceOf } from "./reference.ts";

const ADDON_FUNCTIONS = "csrc/node/functions.h";
const GENERATED = [
  "types/*",
  "types/node/*",
  "docs/reference/api/*",
  "docs/reference/{cli,configuration,errors}.md",
  ADDON_FUNCTIONS,
];

/** Returns the contents of the generated files, by path relative to the checkout. */
async function generate(): Promise<Map<string, string>> {
  const api = await readApi();
  const { engines } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { engines: { bun: string } };
  const files = new Map([["types/needs-bun.js", loaderOf(engines.bun.replace(">=", ""))]]);
  files.set("types/node/traced.cjs", tracedOf(applicationFiles(root)));
  for (const entry of api.entries) {
    const reexported = entry.foreign.filter(({ reexported }) => reexported);
    const isPublic = new Set([...entry.exported, ...reexported].map(({ name }) => name));
    // Import the entry to learn which exports are values. Don't import an entry that exists only for its side effects.
    const values = isPublic.size === 0 ? {} : ((await import(join(root, entry.source))) as object);
    const names = Object.keys(values).filter(name => isPublic.has(name));
    files.set(`types/${entry.name}.js`, substituteOf(entry, names));
    files.set(`types/node/${entry.name}.js`, nodeEntryOf(entry, names));
  }
  const entries = await Promise.all(
    api.entries.map(async entry => {
      const path = `types/${entry.name}.d.ts`;
      return { entry, path, declarations: await format(path, declarationsOf(entry, api)) };
    }),
  );
  for (const { path, declarations } of entries) files.set(path, declarations);
  for (const [name, page] of referenceOf(entries)) files.set(`docs/reference/api/${name}`, page);
  files.set("docs/reference/cli.md", await commandLinePage());
  files.set("docs/reference/configuration.md", configurationPage(entries));
  files.set("docs/reference/errors.md", errorsPage(entries));
  files.set(ADDON_FUNCTIONS, addonFunctions());
  return files;
}

async function format(path: string, text: string): Promise<string> {
  const biome = join(root, "node_modules", "@biomejs", "biome", "bin", "biome");
  const child = Bun.spawn([process.execPath, biome, "format", `--stdin-file-path=${path}`], {
    cwd: root,
    stdin: new Blob([text]),
    stdout: "pipe",
    stderr: "pipe",
  });
  const [formatted, errors] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  if ((await child.exited) !== 0) throw new Error(`${path} cannot be formatted:\n${errors}`);
  return formatted;
}

/** Checks that the generated files are up to date, or with `write`, updates them. */
export async function lintTypes(write: boolean): Promise<CommandResult> {
  let files: Map<string, string>;
  try {
    files = await generate();
  } catch (error) {
    return { code: 1, output: `${(error as Error).message}\n` };
  }
  const present = new Map(GENERATED.flatMap(filesIn));
  const outdated = [...new Set([...files.keys(), ...present.keys()])].filter(
    path => files.get(path) !== present.get(path),
  );
  if (outdated.length === 0) return { code: 0, output: "" };
  if (!write)
    return {
      code: 1,
      output: `The public API or a command has changed: run bun run types for ${outdated.join(", ")}.\n`,
    };
  for (const path of outdated) {
    const text = files.get(path);
    if (text === undefined) rmSync(join(root, path));
    else await Bun.write(join(root, path), text);
  }
  return { code: 0, output: "" };
}

function filesIn(pattern: string): [path: string, text: string][] {
  const paths = [...new Bun.Glob(pattern).scanSync(root)];
  return paths.map(path => [path, readFileSync(join(root, path), "utf8")]);
}

if (import.meta.main) {
  const { code, output } = await lintTypes(true);
  process.stderr.write(output);
  process.exit(code);
}
