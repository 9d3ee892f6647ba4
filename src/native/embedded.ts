import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { PlatformError } from "../base/errors.ts";
import { coreInMemory } from "./memory-file.ts";

/**
 * Returns the path of the core library in a bundle or executable. Bundlers copy the libraries and replace each
 * `require` with the copy's path. No installation has them all, so `try` and `bun-ignore` tolerate missing ones.
 */
function embedded(target: string): string | undefined {
  try {
    // bun-ignore TS100150
    if (target.startsWith("linux-x64-")) return require("../../prebuilds/linux-x64/libplasmid.so") as string;
    // bun-ignore TS100150
    if (target.startsWith("linux-arm64-")) return require("../../prebuilds/linux-arm64/libplasmid.so") as string;
  } catch {
    // A git install has no prebuilt libraries, only one that was compiled locally.
  }
  try {
    // bun-ignore TS100150
    if (target === "linux-x64-glibc") return require("../../prebuilds/linux-x64-glibc/libplasmid.so") as string;
    // bun-ignore TS100150
    if (target === "linux-x64-musl") return require("../../prebuilds/linux-x64-musl/libplasmid.so") as string;
    // bun-ignore TS100150
    if (target === "linux-arm64-glibc") return require("../../prebuilds/linux-arm64-glibc/libplasmid.so") as string;
    // bun-ignore TS100150
    if (target === "linux-arm64-musl") return require("../../prebuilds/linux-arm64-musl/libplasmid.so") as string;
  } catch {
    // It was not compiled for this target.
  }
  return undefined;
}

/** Whether `import.meta` refers to a file of this package: its source, or the tarball's pre-bundled code. */
export const hasOwnMeta: boolean = /\/src\/(native\/embedded\.ts|prebundled\/[^/]+)$/.test(import.meta.path);

/** Whether this module is running from an application's bundle. */
export const isBundled: boolean = !hasOwnMeta || !resolvesToItself();

// Returns false in a CommonJS bundle, such as one compiled to bytecode. There, `import.meta` still refers to the source
// file, but `require` resolves relative to the bundle.
function resolvesToItself(): boolean {
  try {
    return require.resolve(`./${basename(import.meta.path)}`) === import.meta.path;
  } catch {
    return false;
  }
}

/**
 * Yields paths of the bundled library, best first. There are several, because a directory may be mounted noexec.
 *
 * @throws PlatformError if a compiled executable can extract it neither to a private directory nor to memory.
 */
export function* embeddedLibraries(target: string): Generator<string, void> {
  const copy = embedded(target);
  if (copy === undefined) return;
  const path = require.resolve(copy);
  // Only files embedded in an executable need extracting. Bun could do it, but would trust a same-named file in /tmp.
  if (!path.startsWith("/$bunfs/")) return yield path;
  const bytes = readFileSync(path);
  const hash = new Bun.CryptoHasher("sha256").update(bytes).digest("hex").slice(0, 32);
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
  try {
    if (readFileSync(library).equals(bytes)) return true;
  } catch {
    // Not extracted yet.
  }
  try {
    const temporary = `${library}.${process.pid}-${Math.random().toString(36).slice(2)}`;
    writeFileSync(temporary, bytes, { mode: 0o700, flag: "wx" });
    renameSync(temporary, library);
    return true;
  } catch {
    return false;
  }
}
