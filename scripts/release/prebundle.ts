/**
 * Adds pre-bundled JavaScript to a copy of the package, which then loads a few files instead of hundreds.
 *
 * package.json names entry points such as `src/index.js`. In a checkout or git install, Bun resolves them to the
 * TypeScript file of the same name. In the tarball they exist, and re-export the CommonJS chunks in `src/prebundled`,
 * which `src/code-cache` loads and compiles. Bundlers need ES modules, so they keep using the TypeScript.
 */
import { readFileSync, realpathSync, rmSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { buildChunks, HOME } from "./bun-chunks.ts";
import { aliasModule, entriesOf } from "./chunks.ts";

/** Workers and the command line load this entry point first, and applications never do. It lets a process fill the cache. */
const OWN_PROCESS_ENTRY = "src/code-cache/compile-cache.js";

/** Entry points that the package loads by path. They must share their classes and state with the subpaths. */
const INTERNAL_ENTRIES = [
  "src/cli/main.js",
  OWN_PROCESS_ENTRY,
  "src/codec/functions/runtime.js",
  "src/server/housekeeping/housekeeping-worker.js",
  "src/server/memory/memory-worker-main.js",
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

/** Packages that only the server and the other commands load on demand. */
const PROGRAM_PACKAGES = ["@prometheus-io/client", "@exodus/bytes/encoding.js"];

/** The paths of the tarball's entry points. */
function entryFiles(directory: string): string[] {
  const { exports } = JSON.parse(readFileSync(join(directory, "package.json"), "utf8")) as {
    exports: Record<string, { bun?: string }>;
  };
  const subpaths = Object.values(exports).flatMap(({ bun }) => (bun?.endsWith(".js") ? [join(bun)] : []));
  return [...subpaths, ...INTERNAL_ENTRIES];
}

/** The files and directories that an application on Bun may load from the tarball. */
export function applicationFiles(directory: string): string[] {
  return [HOME, ...INTERNAL_FILES, ...entryFiles(directory).filter(entry => !isOfProgram(entry))];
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
function filesOfEntry(entry: string, names: readonly string[], chunk: string) {
  const directory = join(HOME, relative("src", entry).replace(/\.js$/, "").replaceAll("/", "-"));
  const pathTo = (file: string) => `./${relative(dirname(entry), file)}`;
  const aliases = names.map(name => `$${name}`).join(", ");
  return {
    [entry]: `// @bun
export { ${names.map(name => `$${name} as ${name}`).join(", ")} } from "${pathTo(directory)}";
${traceHint(pathTo(TRACED))}`,
    [join(directory, "package.json")]: JSON.stringify({ type: "module", main: "main.js", module: "module.js" }),
    [join(directory, "module.js")]: aliasModule(names, relative(directory, sourceOf(entry))),
    // An ES module, because Bun would evaluate CommonJS before the application's earlier imports. It has a `require` of
    // its own only in the output of a bundler that prefers `main`.
    [join(directory, "main.js")]: `// @bun
export const { ${aliases} } = typeof require === "function" && require !== globalThis.require
  ? require("./module.js")
  : import.meta.require("../load.cjs").load(import.meta.dir, "${chunk}", ${entry === OWN_PROCESS_ENTRY});\n`,
  };
}

/** A statement without effect, which makes a dependency tracer include a file. Bun's bundler ignores it. */
const traceHint = (path: string) => `() => { new URL("${path}", import.meta.url); };\n`;

/**
 * Returns a CommonJS module that names everything that the package loads on demand. Nitro and other frameworks deploy
 * only the files that @vercel/nft finds.
 */
function tracedModule(chunks: readonly string[], files: readonly string[]): string {
  // Only calls from the sources look like this. Import statements have become plain calls of `require`.
  const calls = chunks.flatMap(code => [...code.matchAll(/(?:\.|__)require\("([^"]+)"\)/g)]);
  const required = calls.map(([, name]) => name!).filter(name => !PROGRAM_PACKAGES.includes(name));
  const specifiers = [...required, ...files.map(file => `./${relative(HOME, file)}`)];
  const lineOf = (name: string) => (name.startsWith(".") ? `__dirname + "/${name}";\n` : `require("${name}");\n`);
  return [...new Set(specifiers)].map(lineOf).join("");
}

/** Builds the pre-bundled files of the package in `directory`. Returns their contents, by path in the package. */
export async function prebundledFiles(directory: string): Promise<Map<string, string>> {
  const entries = await entriesOf(directory, entrySources(directory));
  const chunks = await buildChunks(directory, entries);
  const files = new Map([...chunks.files].map(([name, text]) => [join(HOME, name), text]));
  for (const name of LOADERS) {
    const entrypoints = [join(directory, "src", "code-cache", `${name}.ts`)];
    const { outputs } = await Bun.build({ entrypoints, target: "bun", format: "cjs" });
    files.set(join(HOME, `${name}.cjs`), await outputs[0]!.text());
  }
  const used = [...INTERNAL_FILES, ...files.keys()];
  for (const entry of entryFiles(directory)) {
    const source = sourceOf(entry);
    const own = filesOfEntry(entry, entries.get(source)!, chunks.chunkOf.get(source)!);
    for (const [path, text] of Object.entries(own)) files.set(path, text);
    if (!isOfProgram(entry)) used.push(...Object.keys(own).filter(path => !path.endsWith("/module.js")));
  }
  files.set(TRACED, tracedModule([...chunks.files.values()], used));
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
