/**
 * The bundler creates a chunk for each set of entry points that share a module, which gives `Store` dozens of files.
 * Modules stay together if every file that imports one of them imports them all.
 */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/**
 * Each root forms one chunk with the modules below `within` that it imports, and that no earlier root has taken. The
 * same goes for package.json.
 */
const GROUPS = [
  { root: "src/codec/functions/runtime.ts", within: "src" },
  { root: "src/codec/index.ts", within: "src" },
  { root: "src/index.ts", within: "src" },
  { root: "src/tasks/index.ts", within: "src/tasks" },
];

const transpiler = new Bun.Transpiler({ loader: "ts" });

function staticImportsOf(file: string, text: string): string[] {
  return transpiler
    .scanImports(text.replace(/^#!.*/, ""))
    .filter(({ kind, path }) => kind === "import-statement" && /^\..*(\.ts|\/package\.json)$/.test(path))
    .map(({ path }) => join(dirname(file), path));
}

/**
 * Returns the `virtual` modules and the package's sources, by absolute path, with imports added at their ends.
 * `variantOf` returns the file that the build uses for an imported one.
 */
export function withMergedChunks(
  directory: string,
  virtual: Record<string, string>,
  variantOf = (path: string) => path,
): Record<string, string> {
  const sources = [...new Bun.Glob("src/**/*.ts").scanSync({ cwd: directory, absolute: true })];
  // The server imports these as text, and sends them to browsers.
  const paths = sources.filter(path => !path.startsWith(join(directory, "src/server/page/client")));
  const texts = new Map([
    ...paths.map(path => [path, readFileSync(path, "utf8")] as const),
    ...Object.entries(virtual),
  ]);
  const imports = new Map(texts.entries().map(([path, text]) => [path, staticImportsOf(path, text).map(variantOf)]));
  const rootOf = new Map<string, string>();
  for (const { root, within } of GROUPS) {
    const reached = new Set([join(directory, root)]);
    for (const path of reached) {
      if (rootOf.has(path) || !(path.startsWith(join(directory, within)) || path.endsWith(".json"))) continue;
      rootOf.set(path, join(directory, root));
      for (const imported of imports.get(path) ?? []) reached.add(imported);
    }
  }
  const files = { ...virtual };
  for (const [path, text] of texts) {
    const roots = new Set(imports.get(path)!.flatMap(imported => rootOf.get(imported) ?? []));
    roots.delete(rootOf.get(path) ?? "");
    if (roots.size > 0)
      files[path] = [text, ...roots.values().map(root => `import ${JSON.stringify(root)};`)].join("\n");
  }
  return files;
}
