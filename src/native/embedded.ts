import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { PlatformError } from "../base/errors.ts";
import { bundledCore } from "../runtime/bundle.ts";
import { sha256 } from "../runtime/values/hash.ts";
import { randomUuid } from "../runtime/values/random.ts";
import { coreInMemory } from "./memory-file.ts";

/**
 * Yields paths of the bundled library, best first. There are several, because a directory may be mounted noexec.
 *
 * @throws PlatformError if a compiled executable can extract it neither to a private directory nor to memory.
 */
export function* embeddedLibraries(target: string): Generator<string, void> {
  const path = bundledCore(target);
  if (path === undefined) return;
  // Only files embedded in an executable need extracting. Bun could do it, but would trust a same-named file in /tmp.
  if (!path.startsWith("/$bunfs/")) return yield path;
  const bytes = readFileSync(path);
  const hash = sha256(bytes).slice(0, 32);
  const { cacheDirectories } = require("./private-directory.ts") as typeof import("./private-directory.ts");
  let isExtracted = false;
  for (const directory of cacheDirectories("core")) {
    const library = join(directory, `${target}-${hash}.so`);
    if (!extract(library, bytes)) continue;
    isExtracted = true;
    yield library;
  }
  if (isExtracted) return;
  const inMemory = coreInMemory(bytes);
  if (inMemory !== undefined) return yield inMemory;
  throw new PlatformError(
    "this compiled program found no private directory to extract its core to, and cannot create a memfd",
    {},
    "Set XDG_CACHE_HOME to a directory that only this user can write to, and that is not mounted noexec.",
  );
}

function extract(library: string, bytes: Uint8Array): boolean {
  if (attempt(() => readFileSync(library))?.equals(bytes)) return true;
  try {
    const temporary = `${library}.${randomUuid()}`;
    writeFileSync(temporary, bytes, { mode: 0o700, flag: "wx" });
    renameSync(temporary, library);
    return true;
  } catch {
    return false;
  }
}
