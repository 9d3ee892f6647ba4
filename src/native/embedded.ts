import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { PlatformError } from "../base/errors.ts";
import { coreFolders } from "./private-folder.ts";

/**
 * A bundler copies the libraries into the bundle, or into the compiled program, and replaces each `require` by the path of the copy. Only
 * inside of `try` may a library be missing when it does. No installation has all of them, so `bun compile` is told not to warn.
 */
function embedded(target: string): string | undefined {
  try {
    // bun-ignore TS100150
    if (target.startsWith("linux-x64-")) return require("../../prebuilds/linux-x64/libplasmid.so") as string;
    // bun-ignore TS100150
    if (target.startsWith("linux-arm64-")) return require("../../prebuilds/linux-arm64/libplasmid.so") as string;
  } catch {
    // The package came from a git URL, so it has only a library that was compiled.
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

/** Whether a bundler has moved this module's code. */
export const isBundled: boolean = !import.meta.path.endsWith("/src/native/embedded.ts") || !isBesideItself();

// In a bundle for CommonJS, which bytecode needs, `import.meta` is that of the source. But `require` starts at the bundle.
function isBesideItself(): boolean {
  try {
    return require.resolve(`./${basename(import.meta.path)}`) === import.meta.path;
  } catch {
    return false;
  }
}

/**
 * The paths at which the bundled library may be loaded, the best first. Some folders may not permit to run code.
 *
 * @throws PlatformError if a compiled program has no folder for it.
 */
export function* embeddedLibraries(target: string): Generator<string, void> {
  const copy = embedded(target);
  if (copy === undefined) return;
  const path = require.resolve(copy);
  // Bun would extract a library of a compiled program to the temporary folder, where it loads any file of that name.
  if (!path.startsWith("/$bunfs/")) return yield path;
  const bytes = readFileSync(path);
  const hash = new Bun.CryptoHasher("sha256").update(bytes).digest("hex").slice(0, 32);
  let isKept = false;
  for (const folder of coreFolders()) {
    const library = join(folder, `${target}-${hash}.so`);
    if (!keep(library, bytes)) continue;
    isKept = true;
    yield library;
  }
  if (isKept) return;
  throw new PlatformError(
    "this compiled program finds no private folder for its core",
    {},
    "Set XDG_CACHE_HOME to a folder that only this user can write to, and that permits to run code.",
  );
}

function keep(library: string, bytes: Uint8Array): boolean {
  try {
    if (readFileSync(library).equals(bytes)) return true;
  } catch {
    // It is not there yet.
  }
  try {
    const draft = `${library}.${process.pid}-${Math.random().toString(36).slice(2)}`;
    writeFileSync(draft, bytes, { mode: 0o700, flag: "wx" });
    renameSync(draft, library);
    return true;
  } catch {
    return false;
  }
}
