import { existsSync, mkdirSync, readdirSync, rmSync, statSync, utimesSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import { version } from "../../package.json" with { type: "json" };
import { cacheDirectories, privateDirectory } from "../native/private-directory.ts";

/** The number of caches that are retained. Every installation, upgrade and deployment to a new path adds one. */
export const MAX_CACHES = 16;

/** How often a cache's modification time is updated, so that those in use are removed last. */
const TOUCH_INTERVAL_MS = 3_600_000;

/**
 * Returns the private directory for the compiled code of the package in `root`, or undefined if there is none. With
 * `mayWrite`, it creates the directory if needed, and records its use.
 */
export function codeCacheDirectory(root: string, mayWrite: boolean): string | undefined {
  const base = baseDirectory(mayWrite);
  if (base === undefined) return undefined;
  // Coverage tools, watchers and plugins ignore node_modules, so they skip the cache as they skip the package.
  const caches = join(base, "node_modules");
  // The path is part of the key, because the source maps contain it.
  const directory = join(caches, `${version}-${Bun.revision.slice(0, 12)}-${Bun.hash(root).toString(36)}`);
  if (mayWrite) createOrTouch(directory);
  return existsSync(directory) ? directory : undefined;
}

function createOrTouch(directory: string): void {
  try {
    const usedAt = statSync(directory, { throwIfNoEntry: false })?.mtimeMs;
    if (usedAt === undefined) {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      removeOldest(dirname(directory));
    } else if (Date.now() - usedAt > TOUCH_INTERVAL_MS) {
      utimesSync(directory, new Date(), new Date());
    }
  } catch {
    // The disk is full or read-only, or another process is removing the same caches.
  }
}

function baseDirectory(mayCreate: boolean): string | undefined {
  const { PLASMID_CODE_CACHE: configured, NODE_DISABLE_COMPILE_CACHE: disabled } = process.env;
  if (disabled !== undefined) return undefined;
  if (configured === undefined) return cacheDirectories("code", process.env, mayCreate).next().value ?? undefined;
  return isAbsolute(configured) ? privateDirectory(configured, mayCreate) : undefined;
}

function removeOldest(caches: string): void {
  // PLASMID_CODE_CACHE may be a directory with other contents.
  const paths = readdirSync(caches).flatMap(name => (/-[\da-f]{12}-[\da-z]+$/.test(name) ? join(caches, name) : []));
  const newestFirst = paths.map(path => ({ path, at: statSync(path).mtimeMs })).sort((a, b) => b.at - a.at);
  for (const { path } of newestFirst.slice(MAX_CACHES)) rmSync(path, { recursive: true, force: true });
}
