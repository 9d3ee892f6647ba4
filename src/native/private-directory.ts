import { closeSync, constants, fstatSync, lstatSync, mkdirSync, openSync, realpathSync, type Stats } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { isAbsolute, join } from "node:path";

/**
 * Creates the directory if needed, and returns whether only this user and root can modify or replace it. The preload
 * script has a copy of this function, because it must be a single file.
 */
export function isPrivate(directory: string): boolean {
  try {
    // This throws on Windows, where modes don't tell who has access.
    const own = process.getuid!();
    if (lstatSync(directory, { throwIfNoEntry: false }) === undefined) {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
    }
    const real = realpathSync(directory);
    if (!isOwnerOnly(lstatSync(real))) return false;
    for (let ancestor = real; ancestor !== "/"; ) {
      ancestor = join(ancestor, "..");
      const { uid, mode } = lstatSync(ancestor);
      const isSticky = (mode & 0o1000) !== 0;
      if ((uid !== own && uid !== 0) || ((mode & 0o022) !== 0 && !isSticky)) return false;
    }
    return true;
  } catch {
    return false;
  }
}

function isOwnerOnly({ uid, mode }: Stats): boolean {
  return uid === process.getuid!() && (mode & 0o077) === 0;
}

/** Returns the user's home directory, or undefined if there is none, as in a container with an arbitrary uid. */
function home(): string | undefined {
  try {
    return homedir();
  } catch {
    return undefined;
  }
}

/** What a cache holds: compiled native libraries, or compiled JavaScript. */
type CacheKind = "core" | "code";

/** Yields private directories for a cache, best first. Each is created lazily. */
export function* cacheDirectories(
  kind: CacheKind,
  environment: Record<string, string | undefined> = process.env,
): Generator<string, void> {
  const { XDG_CACHE_HOME: caches, XDG_RUNTIME_DIR: runtime } = environment;
  const own = home();
  for (const path of [caches, own && join(own, ".cache"), runtime]) {
    const directory = path !== undefined && isAbsolute(path) ? join(path, "plasmid", kind) : undefined;
    if (directory !== undefined && isPrivate(directory)) yield directory;
  }
  if (isPrivate(temporaryCache(kind))) yield temporaryCache(kind);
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
    const file = openSync(temporaryCache("core"), constants.O_DIRECTORY | constants.O_NOFOLLOW);
    if (isOwnerOnly(fstatSync(file))) return { path: `${self}/fd/${file}`, [Symbol.dispose]: () => closeSync(file) };
    closeSync(file);
  } catch {
    // It could not be created, or is a symbolic link.
  }
  return undefined;
}
