// Finds the value of an automatic name among the loaded modules.

import { sep } from "node:path";
import { isModuleNamespaceObject } from "node:util/types";
import { warnOnce } from "../../base/warnings.ts";
import { currentExports } from "../../runtime/modules/loaded-modules.ts";
import type { Name } from "../classes/callable.ts";
import { globalClass, isEngineClass } from "../classes/intrinsics.ts";
import { type Entry, formatsOf, isAwaited, isLoaded, unloadedBuild } from "./builds.ts";
import { exportAt } from "./members.ts";
import { type LoadedModule, listModules, modulesWith, warnIfUnlisted } from "./modules.ts";
import { formatName, GLOBAL, MAIN_SCRIPT, parseModule, shortName } from "./name.ts";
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
  /** The package's other build, if that is not loaded. Once it is, the name is looked up again. */
  readonly otherBuild?: Entry | undefined;
  /** Whether the application uses only `otherBuild`. */
  readonly needsOtherBuild?: boolean;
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
  const cache = caches.getOrInsertComputed(reader.file, newMap);
  const known = cache.get(name.module!)?.get(name.name);
  if (known !== undefined && isCurrent(known)) return known;
  listModules(isOptional);
  const found = search(name);
  if (found === undefined) return void warnIfUnlisted();
  if (cache.size >= MAX_CACHED_MODULES) cache.clear();
  cache.getOrInsertComputed(name.module!, newMap).set(name.name, found);
  return found;
}

function isCurrent({ module, exports, otherBuild }: Found): boolean {
  if (otherBuild !== undefined && isLoaded(otherBuild)) return false;
  return module === undefined || currentExports(module.key) === exports;
}

function search(name: Name): Found | undefined {
  const { specifier, version } = parseModule(name.module!);
  if (specifier === GLOBAL) {
    const value = /^[A-Z]/.test(name.name) ? globalClass(name.name) : undefined;
    return isEngineClass(value, name.name) ? { value, module: undefined, exports: undefined } : undefined;
  }
  const own = written.get(formatName(name));
  const candidates = modulesWith(specifier).flatMap(({ module, rank }) => {
    const exports = module.state?.exports;
    const value = exportAt(exports, name.name);
    if (value === undefined) return [];
    const scores = [
      +(module.package.version !== version),
      +!areCompatible(module.package.version, version),
      -sharedDepth(module.package.directory, reader.file),
      +(module.package.isLibrary && module !== own),
      rank,
      // Breaks ties, so that the order of loading does not matter.
      +!isModuleNamespaceObject(exports),
    ];
    return [{ value, module, exports, rank, scores }];
  });
  const [found, ...others] = candidates.sort(
    (a, b) => a.scores.map((score, i) => score - b.scores[i]!).find(Boolean) ?? 0,
  );
  if (found === undefined) return undefined;
  const { file, package: owner } = found.module;
  const rivals = others.filter(other => other.value !== found.value && other.module.file !== file);
  if (owner.isLibrary) {
    const otherVersion = areCompatible(owner.version, version) ? undefined : owner.version;
    const rival = rivals.find(
      other => other.module.package === owner && other.rank === found.rank && isEs(other) !== isEs(found),
    );
    if (rival !== undefined) return { ...chooseBuild(name, found, rival, found.module === own), otherVersion };
    const otherBuild = unloadedBuild(found.module);
    const needsOtherBuild = otherBuild !== undefined && found.module !== own && isAwaited(owner, otherBuild);
    return { ...found, otherVersion, otherBuild, needsOtherBuild };
  }
  const twin = rivals.find(({ scores }) => scores.slice(0, -1).every((score, i) => score === found.scores[i]));
  if (twin !== undefined) throw new Error(sameNameReason(file, twin.module.file));
  return found;
}

const isEs = ({ exports }: Found): boolean => isModuleNamespaceObject(exports);

/** Selects the build that this thread has written, or else the application's. Warns if that uses the other one too. */
function chooseBuild(name: Name, first: Found, second: Found, isWritten: boolean): Found {
  const { used, prefersEs } = formatsOf(first.module!.package);
  const chosen = !isWritten && prefersEs === isEs(second) ? second : first;
  if (used.includes(!isEs(chosen))) warnOfOtherBuild(name, chosen);
  return chosen;
}

export function warnOfOtherBuild(name: Name, found: Found): void {
  const [read, other] = isEs(found) ? ["ES", "CommonJS"] : ["CommonJS", "ES"];
  const text = `${shortName(name)} is read from the ${read} build of ${found.module!.package.name}, but the application uses its ${other} build, for whose class instanceof is false. Load the package in only one way, and before reading, or register() the class that you use.`;
  warnOnce("PLASMID_SECOND_COPY", text);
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
