import type { PluginBuilder } from "bun";
import { PlatformError } from "../base/errors.ts";
import { nativeCoreObstacle } from "../runtime/process/process.ts";
import { AfterLoading } from "./after-loading.ts";
import { TransformCache } from "./cache.ts";
import { Sources } from "./sources.ts";
import { escapeRegExp, type Hooks, type LoadedFile, loaderOf, pathFilter, runtime } from "./start.ts";

/**
 * Installs the hooks that find and rewrite files that are not in the cache.
 *
 * An `onLoad` hook must return source for every file that matches its filter. It cannot defer to Bun, and it cannot
 * return a CommonJS module. So each file is inspected when it is resolved, and gets a filter of its own only if it is
 * rewritten.
 *
 * @param files files that are already known, and that the caller has a filter for
 * @param note caches whether the log is closed, meaning that it covers every relative import
 * @param isNoted whether the cache already has that record for the known files
 */
export function addHooks(
  build: PluginBuilder,
  filter: RegExp,
  files: readonly LoadedFile[],
  note: () => void,
  isNoted: boolean,
): Hooks {
  // Every version of Bun has its own cache, so one that is too old always gets here.
  const obstacle = nativeCoreObstacle();
  if (obstacle !== undefined) throw new PlatformError(obstacle.what, {}, obstacle.advice);
  const sources = new Sources(filter, runtime, new TransformCache());
  sources.remember(files);
  const load = (path: string) => ({ contents: sources.text(path), loader: loaderOf(path) });
  let isResolving = false;
  const afterLoading = new AfterLoading(() => {
    // `note` resolves imports without loading them. This flag makes the `onResolve` hook ignore those resolutions.
    isResolving = true;
    try {
      note();
    } finally {
      isResolving = false;
    }
  });
  // Don't schedule `note` in a Worker, which can't tell whether Bun's shared cache of directory listings is stale.
  const scheduleNote = () => Bun.isMainThread && afterLoading.schedule();
  if (!isNoted) scheduleNote();
  const inspect = (specifier: string, importer: string) => {
    const before = sources.added;
    const found = sources.find(specifier, importer);
    if (sources.added > before) scheduleNote();
    if (found?.kind === "rewritten") build.onLoad({ filter: pathFilter([found.path]) }, ({ path }) => load(path));
    return found;
  };
  const resolve = (specifier: string, importer: string) => {
    // `isResolving` prevents recursion: `inspect` resolves specifiers, which makes Bun call this hook again.
    if (isResolving || !sources.isNew(specifier, importer)) return undefined;
    isResolving = true;
    try {
      const found = inspect(specifier, importer);
      // For an import with attributes (text or data), append "?" so that the `onLoad` filter does not match the file.
      if (found?.kind === "attributed") return { path: `${found.path}?` };
    } finally {
      isResolving = false;
    }
    return undefined;
  };
  // Every rewritten module imports `runtime`. Excluding it in the filter is several times cheaper than in the hook.
  const imports = new RegExp(`^(?!node:|bun:|${escapeRegExp(runtime)}$)`);
  build.onResolve({ filter: imports }, ({ path, importer }) => resolve(path, importer));
  return { resolve, load };
}
