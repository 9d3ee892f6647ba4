/** Replaces the chunks of bundle.ts in specs, which import hundreds of internal modules. */
import { join } from "node:path";
import { toAscii, variantForNode, variants } from "./bundle.ts";

/**
 * The bundler defines the getters of all modules when the bundle loads, which each of thousands of processes would pay for.
 * This moves the definitions that only a loader uses into that loader.
 */
function withLazyExports(code: string): string {
  const uses = Map.groupBy(code.match(/\bexports_\w+/g) ?? [], name => name);
  const moved = new Map<string, string>();
  const remove = (definition: string, name: string, getters: string): string => {
    if (uses.get(name)!.length > 3) return definition;
    moved.set(name, `(${name} || __export(${name} = {}, ${getters}), ${name})`);
    return `var ${name};`;
  };
  return code
    .replace(/^var (exports_\w+) = \{\};\n__export\(\1, (\{[^}]*\})\);$/gm, remove)
    .replace(/(?<=__toCommonJS\()exports_\w+/g, name => moved.get(name) ?? name);
}

/** Returns the text of a file that exports, for each of these source paths, a function that loads it. */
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
  const code = (await outputs[0]!.text())
    // Comments name the modules by their paths from the working directory.
    .replace(/^\/\/ .*?(?=src\/)/gm, "// ")
    // This wrapper only adds a default export, but makes every other one a slow getter.
    .replace(/__toESM\((require\("node:[\w/]+"\))(, 1)?\)/g, "$1");
  return `"use strict"; const $directory = __dirname, $file = __filename;\n${toAscii(withLazyExports(code))}`;
}
