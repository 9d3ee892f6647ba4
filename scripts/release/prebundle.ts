/**
 * Adds pre-bundled JavaScript to a copy of the package, which then loads a few files instead of hundreds.
 *
 * package.json names entry points such as `src/index.js`. In a checkout or git install, Bun resolves them to the
 * TypeScript file of the same name. In the tarball they exist, and re-export the code in `src/prebundled`. Only
 * `bun compile` keeps using the TypeScript, through the condition `aot`, because it needs the types and the comments.
 */
import { readFileSync, rmSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";

/** At the same depth as `src/native`, so that relative paths to the cores stay valid. */
const OUTPUT = "src/prebundled";

/** Entry points that the package loads by path. They must share their classes and state with the subpaths. */
const INTERNAL_ENTRIES = [
  "src/cli/main.js",
  "src/codec/functions/runtime.js",
  "src/server/housekeeping-worker.js",
  "src/tasks/worker/run-worker.js",
];

/** Never runs; see `tracedModule`. */
const TRACED = join(OUTPUT, "traced.cjs");

/** Other files that the package opens by path. */
const INTERNAL_FILES = ["src/tasks/protocol.json", "src/tasks/worker/main.ts"];

/** The entry points of `plasmid serve` and the other commands, which an application does not need. */
const isOfProgram = (entry: string) => /^src\/(cli|server)\//.test(entry);

function entriesOf(directory: string): string[] {
  const { exports } = JSON.parse(readFileSync(join(directory, "package.json"), "utf8")) as {
    exports: Record<string, { bun?: string }>;
  };
  const subpaths = Object.values(exports).flatMap(({ bun }) => (bun?.endsWith(".js") ? [join(bun)] : []));
  return [...subpaths, ...INTERNAL_ENTRIES];
}

/**
 * Makes a chunk fit for an application's bundler, which follows `require` but not `import.meta.require`. When Bun runs
 * a chunk, only the latter exists. No line is added or removed, so the source map stays valid.
 */
function keepRequires(code: string): string {
  const either = (call: string) => `(typeof require === "function" ? require${call} : import.meta.require${call})`;
  return code.replace(/(?:\b__require|import\.meta\.require)(\("[^"]+"\))?/g, (text, call?: string) => {
    if (call !== undefined) return either(call);
    return text === "__require" ? text : either("");
  });
}

/** A statement without effect, which makes a dependency tracer include a file. Bun's bundler ignores it. */
const traceHint = (path: string) => `() => { new URL("${path}", import.meta.url); };\n`;

/**
 * Returns a CommonJS module that names everything that the chunks load on demand. Nitro and other frameworks deploy
 * only the files that @vercel/nft finds, and it does not follow `require` in an ES module.
 */
function tracedModule(chunks: readonly string[], files: readonly string[]): string {
  const required = chunks.flatMap(code => [...code.matchAll(/import\.meta\.require\("([^"]+)"\)/g)]);
  const specifiers = [...required.map(([, name]) => name!), ...files.map(file => `./${relative(OUTPUT, file)}`)];
  const lineOf = (name: string) => (name.startsWith(".") ? `__dirname + "/${name}";\n` : `require("${name}");\n`);
  return [...new Set(specifiers)].map(lineOf).join("");
}

/** The package has the sources anyway. Bun only accepts a map that has the field. */
function withoutSources(text: string): string {
  const map = JSON.parse(text) as { sources: string[] };
  return JSON.stringify({ ...map, sourcesContent: map.sources.map(() => null) });
}

const sourceOf = (entry: string) => entry.replace(/\.js$/, ".ts");

/** Bundles the entries, and returns the output file and the exported names of each. `files` are virtual modules. */
async function build(directory: string, entries: readonly string[], files: Record<string, string> = {}) {
  const { outputs, metafile } = await Bun.build({
    entrypoints: entries.map(entry => join(directory, entry)),
    files,
    outdir: join(directory, OUTPUT),
    naming: { entry: "[name]-[hash].js", chunk: "chunk-[hash].js" },
    target: "bun",
    splitting: true,
    packages: "external",
    external: ["../../prebuilds/*"],
    sourcemap: "linked",
    metafile: true,
  });
  const built = entries.map(entry => {
    const isOfEntry = (path = "") => resolve(path) === resolve(directory, entry);
    const [file, { exports }] = Object.entries(metafile!.outputs).find(([, { entryPoint }]) => isOfEntry(entryPoint))!;
    return { file, names: exports };
  });
  return { outputs, built };
}

export async function prebundle(directory: string): Promise<void> {
  const entries = entriesOf(directory);
  const exported = (await build(directory, entries.map(sourceOf))).built.map(({ names }) => names);
  removePrebundled(directory);

  // The bundler would rename a class that an entry exports under its own name: `Store` would become `Store2`. So the
  // bundled entries export aliases.
  const reexport = (i: number, rename: (name: string) => string, from: string) =>
    `export { ${exported[i]!.map(rename).join(", ")} } from "./${from}";\n`;
  const aliases = entries.map((entry, i) => [
    join(directory, entry),
    reexport(i, name => `${name} as $${name}`, basename(sourceOf(entry))),
  ]);
  const { outputs, built } = await build(directory, entries, Object.fromEntries(aliases));
  const chunks: string[] = [];
  for (const output of outputs) {
    const isMap = output.kind === "sourcemap";
    const text = (isMap ? withoutSources : keepRequires)(await output.text());
    await Bun.write(output.path, text);
    if (!isMap) chunks.push(text);
  }
  // Bun warns about a chunk whose source map is missing.
  const maps = outputs.filter(({ kind }) => kind === "sourcemap").map(({ path }) => join(OUTPUT, basename(path)));
  const files = [...entries.filter(entry => !isOfProgram(entry)), ...INTERNAL_FILES, ...maps];
  await Bun.write(join(directory, TRACED), tracedModule(chunks, files));
  for (const [i, entry] of entries.entries()) {
    const target = relative(dirname(entry), join(OUTPUT, built[i]!.file));
    const hint = traceHint(relative(dirname(entry), TRACED));
    await Bun.write(join(directory, entry), `// @bun\n${reexport(i, name => `$${name} as ${name}`, target)}${hint}`);
  }
}

export function removePrebundled(directory: string): void {
  for (const path of [OUTPUT, ...entriesOf(directory)]) rmSync(join(directory, path), { recursive: true, force: true });
}
