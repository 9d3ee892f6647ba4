// Imports the module of an automatic name, for the readers that are allowed to.

import { realpathSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { mainFile, resolveFrom } from "../../runtime/process/process.ts";
import type { Name } from "../classes/callable.ts";
import { requireModule } from "../classes/module-name.ts";
import type { Importer, ReaderOptions } from "../classes/resolver.ts";
import { loaderFor } from "./builds.ts";
import { type Found, forgetLookups, lookUp, warnOfOtherBuild } from "./lookup.ts";
import { modulesOf, modulesWith } from "./modules.ts";
import { formatName, GLOBAL, MAIN_SCRIPT, parseModule } from "./name.ts";
import { hiddenReason } from "./naming.ts";
import { type Package, packageAt, specifiersOf, splitSpecifier } from "./packages.ts";
import { ImportFailure } from "./pending-import.ts";
import { reader } from "./reader.ts";
import { checkCopy, trackCopies } from "./second-copies.ts";

const EXTENSIONS = ["", ".ts", ".tsx", ".mts", ".cts", ".js", ".jsx", ".mjs", ".cjs"];

/** The names for which an importer or a list of `imports` has nothing more to import. Bounded like a cache. */
const exhausted = new WeakMap<object, Set<string>>();
const MAX_EXHAUSTED = 10_000;

/**
 * Finds a name among the loaded modules, and otherwise imports what the options allow.
 *
 * @throws ImportFailure, or the error of a module in `imports`
 */
export function findOrImport(name: Name, options: ReaderOptions): Found | undefined {
  const loaded = lookUp(name, options.resolve !== undefined || options.unknown === "keep");
  const found = isFinal(loaded) ? loaded : importOnce(name, loaded, options);
  return usable(name, found);
}

/** Finds the name of a hint, for which nothing is imported. */
export function findLoaded(name: Name): Found | undefined {
  return usable(name, lookUp(name, true));
}

function usable(name: Name, found: Found | undefined): Found | undefined {
  if (found === undefined || incompatibleVersionOf(found) !== undefined) return undefined;
  checkCopy(name, found);
  return found;
}

/** The application's own packages change with each deploy, whatever their versions say. */
function incompatibleVersionOf(found: Found | undefined): string | undefined {
  return found?.module?.isInstalled ? found.otherVersion : undefined;
}

/** Explains that only an incompatible version of a name's package is loaded, if that is so. */
export function versionReason(name: Name): string | undefined {
  const loaded = incompatibleVersionOf(attempt(() => lookUp(name, true)));
  if (loaded === undefined) return undefined;
  const { specifier, version } = parseModule(name.module!);
  return `was stored with ${splitSpecifier(specifier)[0]} ${version}, but this process has ${loaded}, which may expect other properties; use the same version, or store the value again`;
}

function isFinal(found: Found | undefined): boolean {
  return found !== undefined && found.otherVersion === undefined && found.needsOtherBuild !== true;
}

function importOnce(name: Name, loaded: Found | undefined, options: ReaderOptions): Found | undefined {
  const tried = exhausted.getOrInsertComputed(options, () => new Set());
  const key = `${reader.file} ${formatName(name)}`;
  if (tried.has(key)) return loaded;
  const load = () => trackCopies(options.importer, () => importName(name, options));
  // The other build's class is still better than an error.
  const found = (loaded?.needsOtherBuild ? attempt(load) : load()) ?? loaded;
  if (tried.size >= MAX_EXHAUSTED) tried.clear();
  if (!isFinal(found)) tried.add(key);
  if (found?.needsOtherBuild) warnOfOtherBuild(name, found);
  return found;
}

function importName(name: Name, { imports, importer }: ReaderOptions): Found | undefined {
  const { specifier, version } = parseModule(name.module!);
  const lookUpAgain = () => {
    forgetLookups();
    return lookUp(name, false);
  };
  for (const allowed of [imports ?? []].flat()) {
    // A path could be any file of the package.
    if (!/^[./]/.test(allowed) && splitSpecifier(allowed)[0] !== splitSpecifier(specifier)[0]) continue;
    requireModule(allowed);
    const found = lookUpAgain();
    if (found !== undefined) return found;
  }
  if (importer === undefined || version === MAIN_SCRIPT || specifier === GLOBAL) return undefined;
  const file = fileFor(specifier, version, importer);
  if (file === undefined || file === attempt(() => realpathSync(mainFile()))) return undefined;
  importer.check?.(file);
  try {
    requireModule(file);
  } catch (cause) {
    throw new ImportFailure(file, cause);
  }
  return lookUpAgain();
}

/** Says which module to import for a specifier. */
export function importAdvice(specifier: string): string {
  const [name, path] = splitSpecifier(specifier);
  if (modulesWith(specifier).length > 0)
    return "its module is, but lacks that export: load the writer's version, or register() the class on both sides";
  const module =
    path === "" ? JSON.stringify(name) : `the module ${path} of ${name === "." ? "the application" : name}`;
  const hidden = hiddenReason();
  const unused = "TypeScript removes an import that is used only as a type, or not at all";
  return `import ${module} before reading (${hidden ?? unused}), or list it in { imports }`;
}

/** Finds the file that has a specifier. Whatever the message says, that is a module of the package that it names. */
function fileFor(specifier: string, version: string | undefined, importer: Importer): string | undefined {
  const [name, path] = splitSpecifier(specifier);
  if (path.split(/[/\\]/).some(part => part === ".." || part === "node_modules")) return undefined;
  for (const owner of packagesCalled(name, version, importer.directories()))
    for (const candidate of candidatesIn(owner, specifier, path)) {
      const file = attempt(() => (statSync(candidate).isFile() ? realpathSync(candidate) : undefined));
      if (file !== undefined && specifiersOf(file, owner).some(({ text }) => text === specifier)) return file;
    }
  return undefined;
}

/** Yields the packages with a name that these directories can reach, those of this version first. */
function* packagesCalled(name: string, version: string | undefined, directories: string[]): Generator<Package, void> {
  const reached = new Set([
    ...directories.map(packageAt),
    ...directories.flatMap(directory => installedIn(directory, name) ?? []),
    ...modulesOf(name).map(module => module.package),
  ]);
  // An alias, or a dependency of a dependency in an isolated install, is found only through the package that lists it.
  for (const owner of reached) {
    if (owner.name === name && owner.version === version) yield owner;
    for (const dependency of owner.dependencies) reached.add(installedIn(owner.directory, dependency) ?? owner);
  }
  yield* [...reached].filter(owner => owner.name === name && owner.version !== version);
}

/** Not with the runtime's resolver, with which Bun would download a package that is missing. */
function installedIn(directory: string, name: string): Package | undefined {
  const found = attempt(() => realpathSync(join(directory, "node_modules", name)));
  if (found !== undefined) return packageAt(found);
  return dirname(directory) === directory ? undefined : installedIn(dirname(directory), name);
}

function* candidatesIn(owner: Package, specifier: string, path: string): Generator<string, void> {
  const { directory } = owner;
  const loader = owner.hasExports ? loaderFor(owner) : undefined;
  // A package with `exports` can import itself by name, wherever it is installed.
  const resolve = (text: string) => attempt(() => resolveFrom(owner.hasExports ? text : directory, directory, loader));
  const entry = owner.hasExports || path === "" ? resolve(specifier) : undefined;
  if (entry !== undefined) yield entry;
  const root = owner.isLibrary ? resolve(owner.name) : undefined;
  for (const base of root === undefined ? [directory] : [dirname(root), directory])
    for (const extension of EXTENSIONS) yield join(base, path + extension);
}
