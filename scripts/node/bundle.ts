/**
 * Bundles the library for Node.js, which cannot run the TypeScript of a package. In the bundle, `NAME.node.ts` replaces
 * `NAME.ts`. It is CommonJS, so that `import` and `require` share it. It has the same chunks as the
 * code for Bun, because V8 needs time and memory even for code that never runs.
 *
 * A git install runs this script, so `files` in package.json must list what it imports.
 */
import { existsSync, readdirSync, renameSync, rmSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { parse, type Token } from "acorn";
import type { BunPlugin } from "bun";
import { entriesOf, splitChunks } from "../release/chunks.ts";
import { IMPORT, META, toCommonJs, type Wrapper } from "../release/commonjs.ts";

/** The bundle's entry, beside its chunks. At the same depth as `src/base`, so that it finds the package's root. */
export const NODE_BUNDLE = "prebuilds/node/plasmid.cjs";

/** Entry points that the package loads by path. */
const INTERNAL_ENTRIES = [
  "src/capture/index.ts",
  "src/cli/main.ts",
  "src/native/symbols.ts",
  "src/server/memory/memory-worker-main.ts",
  "src/tasks/worker/run-worker.ts",
];

/** The command line imports these on demand, and only on Bun. */
export const ONLY_ON_BUN = /\/(shared\/run-server|routes\/converter)\.ts$/;

const withoutServer: BunPlugin = {
  name: "no server",
  setup: ({ onResolve }) => void onResolve({ filter: ONLY_ON_BUN }, ({ path }) => ({ path, external: true })),
};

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

export const variants: BunPlugin = {
  name: "node",
  setup: ({ onResolve }) =>
    void onResolve({ filter: /^\..*\.ts$/ }, ({ path, resolveDir }) => {
      const variant = variantForNode(resolve(resolveDir, path));
      return variant.endsWith(".node.ts") ? { path: variant } : undefined;
    }),
};

const WRAPPER: Wrapper = {
  head: `"use strict"; const ${META} = { require, dir: __dirname, path: __filename }, ${IMPORT} = name => name.startsWith("./") ? Promise.resolve(name).then(require) : import(name), $builtin = name => require(name);\n`,
  tail: exported => `module.exports = ${exported};`,
};

/** V8 retains the source, with two bytes for every character if one of them needs that. */
export function toAscii(code: string): string {
  return code.replace(/[\u0080-\uffff]/g, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Indentation would take space in the tarball, and in every process. Lines keep their numbers. */
function dedent(chunk: string): string {
  let result = "";
  let at = 0;
  const onToken = ({ start, end }: Token): void => {
    result += chunk.slice(at, start).replace(/\n +/g, "\n") + chunk.slice(start, end);
    at = end;
  };
  parse(chunk, { ecmaVersion: "latest", sourceType: "module", onToken });
  return result;
}

/** Tracers such as @vercel/nft would follow calls of node:fs, and deploy files of /proc or fail on them. */
const hideBuiltins = (code: string): string => code.replace(/\brequire(?=\("(fs|path)\b)/g, "$$builtin");

/** Returns the text of each file by name. The last is `NODE_BUNDLE`, which exports a loader for each source path. */
export async function nodeFiles(directory: string): Promise<Map<string, string>> {
  const entries = await entriesOf(directory, await nodeSources(directory), { plugins: [withoutServer] });
  const { files, chunkOf } = await splitChunks(
    directory,
    entries,
    { plugins: [variants, withoutServer] },
    variantForNode,
  );
  const loaders = chunkOf.entries().map(([source, chunk]) => `  "${source}": () => unaliased(require("${chunk}")),`);
  const index = [
    "const unaliased = chunk => Object.fromEntries(Object.entries(chunk).map(([name, value]) => [name.slice(1), value]));",
    "module.exports = {",
    ...loaders,
    "};\n",
  ];
  return new Map([
    ...files.entries().map(([name, text]) => [name, toAscii(hideBuiltins(toCommonJs(dedent(text), WRAPPER)))] as const),
    [basename(NODE_BUNDLE), index.join("\n")],
  ]);
}

export async function buildNodeBundle(directory: string, built?: ReadonlyMap<string, string>): Promise<void> {
  const files = built ?? (await nodeFiles(directory));
  const home = join(directory, dirname(NODE_BUNDLE));
  for (const [name, text] of files) {
    const file = join(home, name);
    // Several processes may build it on first use, while others load it.
    await Bun.write(`${file}.${process.pid}`, text);
    renameSync(`${file}.${process.pid}`, file);
  }
  for (const name of readdirSync(home))
    if (name.endsWith(".cjs") && !files.has(name)) rmSync(join(home, name), { force: true });
}

if (import.meta.main) await buildNodeBundle(join(import.meta.dir, "..", ".."));
