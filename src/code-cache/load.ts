/** The tarball's entry points load their code through this file: from the cache if possible, or else from the package. */
import { rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { memoryLimit } from "../base/system/memory.ts";
import { type ChunkLoader, chunkLoader } from "./chunk-loader.ts";
import { isCompiled, isWorthCompiling } from "./compiled-chunk.ts";
import { codeCacheDirectory } from "./directory.ts";

/** How long after its last progress an unfinished compilation prevents another attempt. */
const RETRY_MS = 60_000;

/** The compiler needs about 100 MiB, which could get the application killed in a small container. */
const MIN_MEMORY_BYTES = 2 ** 29;

let loader: ChunkLoader | undefined;
/** Only workers and the command line fill the cache. An application just reads it. */
let mayWrite = false;

/** Returns the exports of a chunk. `caller` is an entry point's directory, which is beside the chunks. */
export function load(caller: string, name: string, isOwnProcess: boolean): object {
  mayWrite ||= isOwnProcess;
  const home = dirname(caller);
  loader ??= chunkLoader(home, chunk => compiledCopy(home, chunk) ?? join(home, chunk));
  return loader(name);
}

/** Loads the cache's copy of a chunk and returns its path, if there is a valid one. */
function compiledCopy(home: string, name: string): string | undefined {
  if (!isWorthCompiling(join(home, name))) return undefined;
  // Check for each chunk: during a long-running process, the directory may be removed and recreated by another user.
  const cache = codeCacheDirectory(dirname(dirname(home)), mayWrite);
  if (cache === undefined) return undefined;
  const copy = join(cache, name);
  if (!isCompiled(join(home, name), copy)) return mayWrite ? void startCompiler(home, cache) : undefined;
  try {
    // This only defines the chunk's function.
    require(copy);
    return copy;
  } catch {
    // The cached copy was removed after `isCompiled` checked it.
    return undefined;
  }
}

/** Fills the cache for later runs from a detached process, so that this one neither waits nor uses extra memory. */
function startCompiler(home: string, cache: string): void {
  const marker = join(cache, "compiling");
  try {
    if (memoryLimit() < MIN_MEMORY_BYTES) return;
    const startedAt = statSync(marker, { throwIfNoEntry: false })?.mtimeMs;
    if (startedAt !== undefined && Math.abs(Date.now() - startedAt) > RETRY_MS) rmSync(marker);
    writeFileSync(marker, "", { flag: "wx" });
    Bun.spawn([process.execPath, join(home, "compile.cjs"), home, marker], {
      // Don't inherit the working directory or environment, so that the compiler runs no application preloads.
      cwd: cache,
      env: { BUN_BE_BUN: "1" },
      stdio: ["ignore", "ignore", "ignore"],
      detached: true,
    }).unref();
  } catch {
    // Another process is compiling, the cache is not writable, or this process may not start others.
  }
}
