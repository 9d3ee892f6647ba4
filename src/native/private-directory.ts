import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  realpathSync,
  type Stats,
} from "node:fs";
import { homedir, tmpdir } from "node:os";
import { dirname, isAbsolute, join } from "node:path";
import { attempt } from "../base/attempt.ts";
import { nearestExisting } from "../base/system/nearest-existing.ts";

/**
 * Returns the directory's real path if only this user and root can modify or replace it. The preload script has a
 * similar function, because it must be a single file.
 */
export function privateDirectory(directory: string, mayCreate = true): string | undefined {
  try {
    if (!existsSync(directory)) {
      // Checked first, or root would leave a directory of its own in the home of the user who ran sudo.
      if (!mayCreate || !isTrusted(realpathSync(nearestExisting(directory)))) return undefined;
      mkdirSync(directory, { recursive: true, mode: 0o700 });
    }
    const real = realpathSync(directory);
    return isOwnerOnly(lstatSync(real)) && isTrusted(dirname(real)) ? real : undefined;
  } catch {
    return undefined;
  }
}

/** Whether other users can replace neither this directory nor its contents. @throws on Windows, which has no uids */
function isTrusted(real: string): boolean {
  const { uid, mode } = lstatSync(real);
  const isSticky = (mode & 0o1000) !== 0;
  if ((uid !== process.getuid!() && uid !== 0) || ((mode & 0o022) !== 0 && !isSticky)) return false;
  return real === "/" || isTrusted(dirname(real));
}

function isOwnerOnly({ uid, mode }: Stats): boolean {
  return uid === process.getuid!() && (mode & 0o077) === 0;
}

/** What a cache holds: compiled native libraries, or compiled JavaScript. */
type CacheKind = "core" | "code";

/** Yields private directories for a cache, best first. Each is created lazily. */
export function* cacheDirectories(
  kind: CacheKind,
  environment: Record<string, string | undefined> = process.env,
  mayCreate = true,
): Generator<string, void> {
  const { XDG_CACHE_HOME: caches, XDG_RUNTIME_DIR: runtime } = environment;
  // There may be no home directory, as in a container with an arbitrary uid.
  const own = attempt(homedir);
  const bases = [caches, own && join(own, ".cache"), runtime].filter(path => path !== undefined && isAbsolute(path));
  for (const path of [...bases.map(base => join(base!, "plasmid", kind)), temporaryCache(kind)]) {
    const directory = privateDirectory(path, mayCreate);
    if (directory !== undefined) yield directory;
  }
}

function temporaryCache(kind: CacheKind): string {
  return join(tmpdir(), `plasmid-${kind}-${process.getuid?.()}`);
}

/**
 * Opens the last of the core's `cacheDirectories` even if other users can rename it, as in a Kubernetes emptyDir
 * (mode 0777, not sticky). The returned path leads through the descriptor, so replacing the directory has no effect.
 */
export function openTemporaryCache(): (Disposable & { path: string }) | undefined {
  try {
    const self = realpathSync("/proc/self"); // child processes use the path too
    if (!existsSync(temporaryCache("core"))) mkdirSync(temporaryCache("core"), { recursive: true, mode: 0o700 });
    const file = openSync(temporaryCache("core"), constants.O_DIRECTORY | constants.O_NOFOLLOW);
    if (isOwnerOnly(fstatSync(file))) return { path: `${self}/fd/${file}`, [Symbol.dispose]: () => closeSync(file) };
    closeSync(file);
  } catch {
    // It could not be created, or is a symbolic link.
  }
  return undefined;
}
