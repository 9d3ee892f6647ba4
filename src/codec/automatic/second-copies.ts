// If a bundler or a test runner has compiled the caller's modules, the runtime has loaded none of them. A module that
// is then imported for a task's result is a second copy, with classes that are not the caller's.

import { realpathSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { warnOnce } from "../../base/warnings.ts";
import { listingFailure } from "../../runtime/modules/loaded-modules.ts";
import type { Name } from "../classes/callable.ts";
import { isClassLike, isObject } from "../classes/intrinsics.ts";
import { loadCopies } from "../classes/names.ts";
import type { Importer } from "../classes/resolver.ts";
import type { Found } from "./lookup.ts";
import { type LoadedModule, listModules, mainScript, modules } from "./modules.ts";
import { shortName } from "./name.ts";
import { withoutExtension } from "./packages.ts";

const copies = new Set<LoadedModule>();
const warned = new WeakSet<object>();

/** The number of modules before an import that may load copies. It may finish asynchronously. */
let countBeforeImport: number | undefined;

/** Runs `load`, which imports modules for a name, and notes those that are second copies. */
export function trackCopies<T>(importer: Importer | undefined, load: () => T): T {
  if (importer === undefined || listingFailure() !== undefined) return load();
  listModules(false);
  if (![...importer.claimedModules()].some(isHidden)) return load();
  countBeforeImport ??= modules.length;
  return loadCopies(load);
}

/** Whether the code of a file has run, although the runtime has not loaded it. */
function isHidden(path: string): boolean {
  const file = attempt(() => realpathSync(path)) ?? path;
  return withoutExtension(file) !== mainScript && !modules.some(module => module.file === file && !copies.has(module));
}

/** Warns once for each class of a second copy. */
export function checkCopy(name: Name, { module, value }: Found): void {
  if (countBeforeImport !== undefined) {
    for (const imported of modules.slice(countBeforeImport)) copies.add(imported);
    countBeforeImport = undefined;
  }
  if (copies.size === 0 || !copies.has(module!) || !isObject(value) || warned.has(value)) return;
  warned.add(value);
  if (typeof value === "function" && !isClassLike(value)) return;
  const text = `${shortName(name)} was imported from ${module!.file} to read a value. A bundler or a test runner has compiled this application, so that is a second copy of the class, and instanceof is false for the application's own. register() the class in its module, or keep that out of the bundle.`;
  warnOnce("PLASMID_SECOND_COPY", text);
}
