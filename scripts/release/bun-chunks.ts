/** The chunks that Bun loads. Unlike those for Node.js, a git install does not build them. */
import { join } from "node:path";
import { type Chunks, type Entries, splitChunks } from "./chunks.ts";
import { toCommonJs } from "./commonjs.ts";
import { compactSourceMap } from "./source-map.ts";

/** Where the chunks belong. At the same depth as `src/native`, so that relative paths to the cores stay valid. */
export const HOME = "src/prebundled";

/** Builds the chunks for Bun, with source maps for their place `home`. */
export async function buildChunks(directory: string, entries: Entries, home = HOME): Promise<Chunks> {
  const { files, chunkOf } = await splitChunks(directory, entries, { sourcemap: "linked" });
  const convert = (name: string, text: string) =>
    name.endsWith(".map") ? compactSourceMap(text, join(directory, home)) : toCommonJs(text);
  return { files: new Map(files.entries().map(([name, text]) => [name, convert(name, text)])), chunkOf };
}
