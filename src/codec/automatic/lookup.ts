// Finds the value of an automatic name among the loaded modules.

import { sep } from "node:path";
import { isModuleNamespaceObject } from "node:util/types";
import { currentExports } from "../../runtime/modules/loaded-modules.ts";
import { getOrInsertComputed } from "../../runtime/values/maps.ts";
import type { Name } from "../classes/callable.ts";
import { globalClass, isEngineClass } from "../classes/intrinsics.ts";
import { exportAt } from "./members.ts";
import { type LoadedModule, listModules, modulesOf, warnIfUnlisted } from "./modules.ts";
import { formatName, GLOBAL, MAIN_SCRIPT, parseModule } from "./name.ts";
import { splitSpecifier } from "./packages.ts";
import { reader } from "./reader.ts";

/** The cache is cleared when it has names of this many modules, which only hostile messages would cause. */
const MAX_CACHED_MODULES = 10_000;

export interface Found {
  readonly value: unknown;
  /** Undefined for a built-in class. */
  readonly module: LoadedModule | undefined;
  readonly exports: unknown;
  /** Set if the module's version is not compatible with the writer's. */
  readonly otherVersion?: string | undefined;
}

/** By the reader's file, the name's module, and its path. */
const caches = new Map<string | undefined, Map<string, Map<string, Found>>>();
/** The module whose values this thread has written under a name. It reads those back, even if it has two builds. */
const written = new Map<string, LoadedModule>();

const newMap = <K, V>(): Map<K, V> => new Map();

export function preferModule(name: Name, module: LoadedModule): void {
  const key = formatName(name);
  if (!written.has(key)) written.set(key, module);
}

/** Lets names be looked up again, after an import. */
export function forgetLookups(): void {
  caches.clear();
}

/** Returns undefined if no loaded module has the name. @throws if two files of applications have it */
export function lookUp(name: Name, isOptional: boolean): Found | undefined {
  const cache = getOrInsertComputed(caches, reader.file, newMap);
  const known = cache.get(name.module!)?.get(name.name);
  if (known !== undefined && (known.module === undefined || currentExports(known.module.key) === known.exports))
    return known;
  listModules(isOptional);
  const found = search(name);
  if (found === undefined) return void warnIfUnlisted();
  if (cache.size >= MAX_CACHED_MODULES) cache.clear();
  getOrInsertComputed(cache, name.module!, newMap).set(name.name, found);
  return found;
}

function search(name: Name): Found | undefined {
  const { specifier, version } = parseModule(name.module!);
  if (specifier === GLOBAL) {
    const value = /^[A-Z]/.test(name.name) ? globalClass(name.name) : undefined;
    return isEngineClass(value, name.name) ? { value, module: undefined, exports: undefined } : undefined;
  }
  const own = written.get(formatName(name));
  const candidates = modulesOf(splitSpecifier(specifier)[0]).flatMap(module => {
    const rank = module.specifiers.find(({ text }) => text === specifier)?.rank;
    const exports = rank === undefined ? undefined : module.state?.exports;
    const value = exportAt(exports, name.name);
    if (value === undefined) return [];
    const scores = [
      +(module.package.version !== version),
      +!areCompatible(module.package.version, version),
      -sharedDepth(module.package.directory, reader.file),
      +(module.package.isLibrary && module !== own),
      rank!,
      // If both builds are loaded, the application is more likely to use this one, and its dependencies the other.
      +!isModuleNamespaceObject(exports),
    ];
    return [{ value, module, exports, scores }];
  });
  const [found, ...others] = candidates.sort(
    (a, b) => a.scores.map((score, i) => score - b.scores[i]!).find(Boolean) ?? 0,
  );
  if (found === undefined) return undefined;
  const { file, package: owner } = found.module;
  const isTied = ({ scores }: typeof found) => scores.slice(0, -1).every((score, i) => score === found.scores[i]);
  const twin = others.find(other => other.value !== found.value && other.module.file !== file && isTied(other));
  if (twin !== undefined && !owner.isLibrary) throw new Error(sameNameReason(file, twin.module.file));
  return { ...found, otherVersion: areCompatible(owner.version, version) ? undefined : owner.version };
}

export function sameNameReason(file: string, other: string): string {
  return `${file} and ${other} have the same automatic name: rename one, or give each package.json its own name`;
}

/** Whether two versions are compatible under semantic versioning, or one is unknown. */
function areCompatible(a: string | undefined, b: string | undefined): boolean {
  const rangeOf = (version: string) => /^(?:0\.)?\d*/.exec(version)![0];
  return a === undefined || b === undefined || b === MAIN_SCRIPT || rangeOf(a) === rangeOf(b);
}

/** Counts the leading directories that two paths have in common. */
function sharedDepth(directory: string, file: string | undefined): number {
  const parts = file?.split(sep) ?? [];
  return [...directory.split(sep), undefined].findIndex((part, i) => part === undefined || part !== parts[i]);
}
