/** Bundles entry points of the package into chunks that they share, so that each class exists once. */
import { basename, join, resolve } from "node:path";
import type { BuildConfig } from "bun";
import { withMergedChunks } from "./merge-chunks.ts";

/** The names that each entry point exports, by the path of its source file in the package. */
export type Entries = ReadonlyMap<string, readonly string[]>;

export interface Chunks {
  /** The contents of the files, by name. */
  readonly files: ReadonlyMap<string, string>;
  /** The chunk of each entry point, like `./index-1a2b.cjs`. It exports each name with the prefix `$`. */
  readonly chunkOf: ReadonlyMap<string, string>;
}

/** Bundles files, given by absolute path. `built` has the output file and the exported names of each. */
async function build(entrypoints: string[], config: Partial<BuildConfig> = {}) {
  const { outputs, metafile } = await Bun.build({
    entrypoints,
    naming: { entry: "[name]-[hash].cjs", chunk: "chunk-[hash].cjs" },
    target: "bun",
    splitting: true,
    packages: "external",
    external: ["../../prebuilds/*"],
    metafile: true,
    ...config,
  });
  const files = Object.entries(metafile!.outputs).map(([file, output]) => ({ file, ...output }));
  const byEntry = new Map(files.map(file => [resolve(file.entryPoint ?? ""), file]));
  return { outputs, built: entrypoints.map(entry => byEntry.get(entry)!) };
}

/** Finds the exported names of these source files. */
export async function entriesOf(
  directory: string,
  sources: readonly string[],
  config?: Partial<BuildConfig>,
): Promise<Entries> {
  const paths = sources.map(source => join(directory, source));
  const { built } = await build(paths, config);
  return new Map(sources.map((source, i) => [source, built[i]!.exports]));
}

/**
 * Returns a module that exports each name with the prefix `$`. The bundler would rename a class that an entry point
 * exports under its own name: `Store` would become `Store2`.
 */
export function aliasModule(names: readonly string[], from: string): string {
  return `export { ${names.map(name => `${name} as $${name}`).join(", ")} } from "${from}";\n`;
}

/** Builds the chunks as ES modules. `variantOf` must agree with the plugins of `config`. */
export async function splitChunks(
  directory: string,
  entries: Entries,
  config: Partial<BuildConfig>,
  variantOf?: (path: string) => string,
): Promise<Chunks> {
  const aliases = Object.fromEntries(
    entries
      .entries()
      .map(([source, names]) => [
        join(directory, source.replace(/\.ts$/, ".entry.js")),
        aliasModule(names, `./${basename(source)}`),
      ]),
  );
  const sources = withMergedChunks(directory, aliases, variantOf);
  const { outputs, built } = await build(Object.keys(aliases), { files: sources, minChunkSize: 16_384, ...config });
  const files = new Map<string, string>();
  // Comments name the modules by their absolute paths.
  for (const output of outputs)
    files.set(basename(output.path), (await output.text()).replaceAll(`\n// ${directory}/`, "\n// "));
  return { files, chunkOf: new Map(entries.keys().map((source, i) => [source, `./${basename(built[i]!.file)}`])) };
}
