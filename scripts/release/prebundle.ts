/**
 * Adds pre-bundled JavaScript to a copy of the package, which then loads a few files instead of hundreds.
 *
 * package.json names entry points such as `src/index.js`. In a checkout or git install, Bun resolves them to the
 * TypeScript file of the same name. In the tarball they exist, and re-export the code in `src/prebundled`, which is
 * there twice: as CommonJS that Bun runs and `src/code-cache` compiles, and as ES modules for bundlers. Only
 * `bun compile` keeps using the TypeScript, through the condition `aot`, because it needs the types and the comments.
 */
import { readFileSync, realpathSync, rmSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { bundlerChunks, entriesOf, HOME, runtimeChunks } from "./chunks.ts";

/** Entry points that the package loads by path. They must share their classes and state with the subpaths. */
const INTERNAL_ENTRIES = [
  "src/cli/main.js",
  "src/code-cache/compile-cache.js",
  "src/codec/functions/runtime.js",
  "src/server/housekeeping-worker.js",
  "src/tasks/worker/run-worker.js",
];

/** The programs of `src/code-cache`. They load and compile the chunks, so they cannot be part of them. */
const LOADERS = ["load", "compile"];

/** Never runs; see `tracedModule`. */
const TRACED = join(HOME, "traced.cjs");

/** Other files that the package opens by path. */
const INTERNAL_FILES = ["src/tasks/protocol.json", "src/tasks/worker/main.ts"];

/** The entry points of `plasmid serve` and the other commands, which an application does not need. */
const isOfProgram = (entry: string) => /^src\/(cli|server)\//.test(entry);

/** The paths of the tarball's entry points. */
function entryFiles(directory: string): string[] {
  const { exports } = JSON.parse(readFileSync(join(directory, "package.json"), "utf8")) as {
    exports: Record<string, { bun?: string }>;
  };
  const subpaths = Object.values(exports).flatMap(({ bun }) => (bun?.endsWith(".js") ? [join(bun)] : []));
  return [...subpaths, ...INTERNAL_ENTRIES];
}

const sourceOf = (entry: string) => entry.replace(/\.js$/, ".ts");

/** The source files of the tarball's entry points. */
export function entrySources(directory: string): string[] {
  return entryFiles(directory).map(sourceOf);
}

/**
 * Returns the files of an entry point. It imports a directory, whose package.json leads the runtime to `main` and
 * bundlers to `module`. No export condition tells them apart.
 */
function filesOfEntry(entry: string, names: readonly string[], runtimeChunk: string, bundlerChunk: string) {
  const directory = join(HOME, relative("src", entry).replace(/\.js$/, "").replaceAll("/", "-"));
  const pathTo = (file: string) => `./${relative(dirname(entry), file)}`;
  const module = join("..", bundlerChunk);
  const aliases = names.map(name => `$${name}`).join(", ");
  return {
    [entry]: `// @bun
export { ${names.map(name => `$${name} as ${name}`).join(", ")} } from "${pathTo(directory)}";
${traceHint(pathTo(TRACED))}`,
    [join(directory, "package.json")]: JSON.stringify({ type: "module", main: "main.js", module }),
    // An ES module, because Bun would evaluate CommonJS before the application's earlier imports. It has a `require` of
    // its own only in the output of a bundler that prefers `main`.
    [join(directory, "main.js")]: `// @bun
export const { ${aliases} } = typeof require === "function" && require !== globalThis.require
  ? require("${module}")
  : import.meta.require("../load.cjs").load(import.meta.dir, "${runtimeChunk}");\n`,
  };
}

/** A statement without effect, which makes a dependency tracer include a file. Bun's bundler ignores it. */
const traceHint = (path: string) => `() => { new URL("${path}", import.meta.url); };\n`;

/**
 * Returns a CommonJS module that names everything that the package loads on demand. Nitro and other frameworks deploy
 * only the files that @vercel/nft finds.
 */
function tracedModule(bundlerCode: readonly string[], files: readonly string[]): string {
  const required = bundlerCode.flatMap(code => [...code.matchAll(/\brequire\("([^"]+)"\)/g)]);
  const specifiers = [...required.map(([, name]) => name!), ...files.map(file => `./${relative(HOME, file)}`)];
  const lineOf = (name: string) => (name.startsWith(".") ? `__dirname + "/${name}";\n` : `require("${name}");\n`);
  return [...new Set(specifiers)].map(lineOf).join("");
}

/** Builds the pre-bundled files of the package in `directory`. Returns their contents, by path in the package. */
export async function prebundledFiles(directory: string): Promise<Map<string, string>> {
  const entries = await entriesOf(directory, entrySources(directory));
  const [runtime, bundler] = await Promise.all([runtimeChunks(directory, entries), bundlerChunks(directory, entries)]);
  const files = new Map([...runtime.files].map(([name, text]) => [join(HOME, name), text]));
  for (const name of LOADERS) {
    const entrypoints = [join(directory, "src", "code-cache", `${name}.ts`)];
    const { outputs } = await Bun.build({ entrypoints, target: "bun", format: "cjs" });
    files.set(join(HOME, `${name}.cjs`), await outputs[0]!.text());
  }
  const used = [...INTERNAL_FILES, ...files.keys()];
  for (const entry of entryFiles(directory)) {
    const source = sourceOf(entry);
    const own = filesOfEntry(entry, entries.get(source)!, runtime.chunkOf.get(source)!, bundler.chunkOf.get(source)!);
    for (const [path, text] of Object.entries(own)) files.set(path, text);
    if (!isOfProgram(entry)) used.push(...Object.keys(own));
  }
  files.set(TRACED, tracedModule([...bundler.files.values()], used));
  for (const [name, text] of bundler.files) files.set(join(HOME, name), text);
  return files;
}

/** Adds pre-bundled files to a copy of the package. Default: those built from its own sources. */
export async function prebundle(directory: string, files?: ReadonlyMap<string, string>): Promise<void> {
  removePrebundled(directory);
  for (const [path, text] of files ?? (await prebundledFiles(realpathSync(directory))))
    await Bun.write(join(directory, path), text);
}

export function removePrebundled(directory: string): void {
  for (const path of [HOME, ...entryFiles(directory)]) rmSync(join(directory, path), { recursive: true, force: true });
}
