import type { PluginBuilder } from "bun";
import { AfterLoading } from "./after-loading.ts";
import { Cache } from "./cache.ts";
import { Sources } from "./sources.ts";
import { type Hooks, type LoadedFile, literal, onlyPaths, runtime, sourceOf } from "./start.ts";

/**
 * Adds the hooks that find and rewrite files which are not in the cache.
 *
 * Bun asks a plugin for the text of every file that matches its filter, and the plugin can't leave the file to Bun; a CommonJS module has
 * no such text. So the plugin looks at each file when it is resolved, and adds a filter for the path of each one that it rewrites. Bun does
 * not ask about imports without an extension, so the plugin looks at these files when it looks at the importing one.
 *
 * @param files those that are known; the caller has a filter for them
 * @param note writes the resolved imports of all files to the cache
 * @param isNoted whether the cache has such a note for the known files
 */
export function addHooks(
  build: PluginBuilder,
  filter: RegExp,
  files: readonly LoadedFile[],
  note: () => void,
  isNoted: boolean,
): Hooks {
  const sources = new Sources(filter, runtime, new Cache());
  sources.remember(files);
  const load = (path: string) => sourceOf(sources.text(path), path);
  let isResolving = false;
  const afterLoading = new AfterLoading(() => {
    // The note resolves imports, too, but loads none of them.
    isResolving = true;
    try {
      note();
    } finally {
      isResolving = false;
    }
  });
  // Threads share Bun's cache of folders, so a Worker can't tell whether that is up to date.
  const expectNote = () => Bun.isMainThread && afterLoading.expect();
  if (!isNoted) expectNote();
  const look = (specifier: string, importer: string) => {
    const before = sources.added;
    const found = sources.find(specifier, importer);
    if (sources.added > before) expectNote();
    if (found?.kind === "rewritten") build.onLoad({ filter: onlyPaths([found.path]) }, ({ path }) => load(path));
    return found;
  };
  const lookAtUnasked = () => {
    for (let next = sources.nextUnasked(); next !== undefined; next = sources.nextUnasked()) look(...next);
  };
  const resolve = (specifier: string, importer: string) => {
    // The look itself resolves, which asks again.
    if (isResolving || !sources.isNew(specifier, importer)) return undefined;
    isResolving = true;
    try {
      const found = look(specifier, importer);
      lookAtUnasked();
      // A query keeps the filter away from a file that is imported as text.
      if (found?.kind === "attributed") return { path: `${found.path}?` };
    } finally {
      isResolving = false;
    }
    return undefined;
  };
  lookAtUnasked();
  // Each rewritten module imports the runtime, and a call costs several times as much as the filter.
  const imports = new RegExp(`^(?!node:|bun:|${literal(runtime)}$)`);
  build.onResolve({ filter: imports }, ({ path, importer }) => resolve(path, importer));
  return { resolve, load };
}
