/**
 * Bundles the library for Node.js, which cannot run the TypeScript of a package. In the bundle, `NAME.node.ts` replaces
 * `NAME.ts` of src/runtime. It is one CommonJS file, so that `import` and `require` share it and tools can trace it. A
 * module in it is evaluated on first use.
 *
 * A git install runs this script, so `files` in package.json must list what it imports.
 */
import { existsSync, renameSync } from "node:fs";
import { join, resolve } from "node:path";
import type { BunPlugin } from "bun";
import { LOWERING_HELPERS, lower } from "./lower.ts";

/** Where the bundle belongs. At the same depth as `src/base`, so that it finds the package's root. */
export const NODE_BUNDLE = "prebuilds/node/plasmid.cjs";

/** Entry points that the package loads by path. */
const INTERNAL_ENTRIES = ["src/tasks/worker/run-worker.ts"];

/** The sources of the subpaths that Node.js can import. */
export async function nodeSources(directory: string): Promise<string[]> {
  const { exports } = (await Bun.file(join(directory, "package.json")).json()) as {
    exports: Record<string, { aot?: string }>;
  };
  return [...Object.values(exports).flatMap(({ aot }) => (aot === undefined ? [] : join(aot))), ...INTERNAL_ENTRIES];
}

/** Returns the file that Node.js uses instead of this one, or the file itself. */
export function variantForNode(path: string): string {
  const variant = path.replace(/\.ts$/, ".node.ts");
  return path.endsWith(".ts") && existsSync(variant) ? variant : path;
}

const variants: BunPlugin = {
  name: "node",
  setup: ({ onResolve }) =>
    void onResolve({ filter: /\/runtime\/[\w-]+\.ts$/ }, ({ path, resolveDir }) => ({
      path: variantForNode(resolve(resolveDir, path)),
    })),
};

/** Returns the text of a bundle that exports, for each of these source paths, a function that loads it. */
export async function bundleForNode(directory: string, sources: readonly string[]): Promise<string> {
  const entry = join(directory, "node.entry.js");
  const loaders = sources.map(source => `"${source}": () => require("${variantForNode(join(directory, source))}"),`);
  const { outputs } = await Bun.build({
    entrypoints: [entry],
    files: { [entry]: `module.exports = {\n${loaders.join("\n")}\n};` },
    target: "node",
    format: "cjs",
    packages: "external",
    define: { "import.meta.dir": "$directory", "import.meta.path": "$file" },
    plugins: [variants],
  });
  // Comments name the modules by their paths from the working directory.
  const code = (await outputs[0]!.text()).replace(/^\/\/ .*?(?=src\/)/gm, "// ");
  return `"use strict"; const $directory = __dirname, $file = __filename; ${LOWERING_HELPERS}\n${lower(tuned(code))}`;
}

/** Removes two costs of the bundler's output. */
function tuned(code: string): string {
  return (
    code
      // This wrapper only adds a default export, but makes every other one a getter that V8 cannot inline.
      .replace(/__toESM\((require\("node:[\w/]+"\))(, 1)?\)/g, "$1")
      // V8 retains the source, with two bytes for every character if one of them needs that.
      .replace(/[\u0080-\uffff]/g, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
  );
}

export async function buildNodeBundle(directory: string): Promise<void> {
  const file = join(directory, NODE_BUNDLE);
  // Several processes may build it on first use, while others load it.
  await Bun.write(`${file}.${process.pid}`, await bundleForNode(directory, await nodeSources(directory)));
  renameSync(`${file}.${process.pid}`, file);
}

if (import.meta.main) await buildNodeBundle(join(import.meta.dir, "..", ".."));
