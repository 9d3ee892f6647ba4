import { lstatSync, mkdirSync, realpathSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { isAbsolute, join } from "node:path";

/**
 * Creates the directory if needed, and returns whether only this user and root can modify or replace it. The preload
 * script has a copy of this function, because it must be a single file.
 */
export function isPrivate(directory: string): boolean {
  try {
    if (lstatSync(directory, { throwIfNoEntry: false }) === undefined) {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
    }
    const own = process.getuid!();
    const real = realpathSync(directory);
    const { uid, mode } = lstatSync(real);
    if (uid !== own || (mode & 0o077) !== 0) return false;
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

/** Returns the user's home directory, or undefined if there is none, as in a container with an arbitrary uid. */
function home(): string | undefined {
  try {
    return homedir();
  } catch {
    return undefined;
  }
}

/** Yields private directories for caching compiled cores, best first. Each is created lazily. */
export function* coreCacheDirectories(
  environment: Record<string, string | undefined> = process.env,
): Generator<string, void> {
  const { XDG_CACHE_HOME: caches, XDG_RUNTIME_DIR: runtime } = environment;
  const own = home();
  for (const path of [caches, own && join(own, ".cache"), runtime]) {
    const directory = path !== undefined && isAbsolute(path) ? join(path, "plasmid", "core") : undefined;
    if (directory !== undefined && isPrivate(directory)) yield directory;
  }
  const fallback = join(tmpdir(), `plasmid-core-${process.getuid!()}`);
  if (isPrivate(fallback)) yield fallback;
}
