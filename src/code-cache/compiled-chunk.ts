/**
 * Bun loads the bytecode of a CommonJS file from a `.jsc` file beside it, and its source map from a `.map` file. The
 * package's directory may be read-only or shared by several versions of Bun, so the cache has a copy of each chunk, with
 * those two files and a `.sum` file.
 */

import { closeSync, existsSync, openSync, readFileSync, readSync, renameSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { attempt } from "../base/attempt.ts";

/** A smaller chunk is parsed in less time than it takes to check a copy. */
const MIN_COMPILED_BYTES = 8192;

export function isWorthCompiling(chunk: string): boolean {
  return statSync(chunk).size >= MIN_COMPILED_BYTES;
}

/** Whether `copy` is complete, undamaged, and was compiled from the current contents of `chunk`. */
export function isCompiled(chunk: string, copy: string): boolean {
  return attempt(() => readFileSync(`${copy}.sum`, "latin1") === checksumsOf(chunk, copy)) ?? false;
}

function checksumsOf(chunk: string, copy: string): string {
  return [chunk, copy, `${copy}.jsc`, `${copy}.map`].map(checksumOf).join();
}

/** Reused, because fresh memory for each file costs more than reading it. `Bun.mmap` would need write permission. */
const piece = new Uint8Array(65_536);

function checksumOf(path: string): bigint {
  const file = openSync(path, "r");
  try {
    let sum = 0n;
    for (let length = readSync(file, piece); length > 0; length = readSync(file, piece))
      sum = Bun.hash.wyhash(piece.subarray(0, length), sum);
    return sum;
  } finally {
    closeSync(file);
  }
}

interface SourceMap {
  readonly sources: string[];
}

const EMPTY_MAP = { version: 3, sources: [], sourcesContent: [], mappings: "", names: [] };

/** Ends the name of a file that is still being written. */
export const TEMPORARY_SUFFIX = ".tmp";

/** Writes a copy of a chunk, with its bytecode. */
export async function compileChunk(chunk: string, copy: string): Promise<void> {
  const text = readFileSync(chunk, "latin1");
  const entry = `/${basename(chunk)}`;
  const { outputs } = await Bun.build({
    entrypoints: [entry],
    files: { [entry]: "module.exports = {}; wrapper(module.exports);" },
    // A banner is copied unchanged, and starts on line 2. So the chunk's source map stays valid.
    banner: `const wrapper = ${text.slice(text.indexOf("\n") + 1)}\n;`,
    target: "bun",
    bytecode: true,
  });
  for (const output of outputs)
    replace(output.kind === "bytecode" ? `${copy}.jsc` : copy, Buffer.from(await output.arrayBuffer()));
  // Tools that shrink node_modules delete source maps.
  const map = (existsSync(`${chunk}.map`) ? JSON.parse(readFileSync(`${chunk}.map`, "utf8")) : EMPTY_MAP) as SourceMap;
  replace(`${copy}.map`, JSON.stringify({ ...map, sources: map.sources.map(path => resolve(dirname(chunk), path)) }));
  replace(`${copy}.sum`, checksumsOf(chunk, copy));
}

function replace(file: string, contents: string | Uint8Array): void {
  const temporary = `${file}.${crypto.randomUUID()}${TEMPORARY_SUFFIX}`;
  writeFileSync(temporary, contents, { mode: 0o600 });
  renameSync(temporary, file);
}
