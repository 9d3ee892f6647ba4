/** Replaces the chunks of bundle.ts in specs, which import hundreds of internal modules. */
import { join } from "node:path";
import { variantForNode, variants } from "./bundle.ts";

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
  return `"use strict"; const $directory = __dirname, $file = __filename;\n${code}`;
}
