// A package may have an ES build and a CommonJS build, each with its own classes. Dependencies may load either, so a
// reader selects the one that the application's own files load.

import { join } from "node:path";
import { isModuleNamespaceObject } from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import { keyOf, stateOf } from "../../runtime/modules/loaded-modules.ts";
import { type Loader, mainFile, resolveFrom } from "../../runtime/process/process.ts";
import { LoadedModule, mainScript, modules } from "./modules.ts";
import { isEntry, type Package, splitSpecifier, withoutExtension } from "./packages.ts";
import { reader } from "./reader.ts";

/** The file that a specifier of a package stands for. */
export interface Entry {
  readonly file: string;
  readonly key: string;
}

interface Import {
  readonly specifier: string;
  readonly loader: Loader;
  /** False for a declaration, which has either run or been removed by a compiler. */
  readonly isCall: boolean;
}

const IMPORT =
  /(?:\b(import ?\()|(require\(|Require\([\w$.]{1,40}\)\()|\bfrom|\bimport) ?["']([\w@][\w@./-]{0,200})["']/g;

const imports = new WeakMap<LoadedModule, readonly Import[]>();

/** Neither runtime says which module has imported which, so this reads the source. */
function importsOf(module: LoadedModule): readonly Import[] {
  return imports.getOrInsertComputed(module, () => {
    // In CommonJS, a loader such as tsx has turned the declarations into calls.
    const declared = isEsModule(module) ? "import" : "require";
    return [...module.text().matchAll(IMPORT)].map(([, imported, required, specifier]): Import => {
      const called = imported ? "import" : required ? "require" : undefined;
      return { specifier: specifier!, loader: called ?? declared, isCall: called !== undefined };
    });
  });
}

/** Bun hides only ES modules. */
function isEsModule({ state }: LoadedModule): boolean {
  return state === undefined || isModuleNamespaceObject(state.exports);
}

/** Stands for the main script while Bun hides it. */
let runningMain: LoadedModule | undefined;

/** Returns the module of the current task, or else the main script. */
function readingModule(): LoadedModule {
  const stem = reader.file === undefined ? mainScript : withoutExtension(reader.file);
  runningMain ??= new LoadedModule("", mainFile());
  return modules.find(({ file }) => file.startsWith(stem) && withoutExtension(file) === stem) ?? runningMain;
}

function* applicationModules(): Generator<LoadedModule, void> {
  const first = readingModule();
  yield first;
  for (const module of modules)
    if (!module.isInstalled && (!module.package.isLibrary || module.package === first.package)) yield module;
}

function entryOf(owner: Package, specifier: string, loader: Loader): Entry | undefined {
  const { directory, hasExports } = owner;
  // A package with `exports` can import itself by name, wherever it is installed.
  const request = hasExports ? specifier : join(directory, splitSpecifier(specifier)[1]);
  const file = attempt(() => resolveFrom(request, directory, loader));
  return file === undefined ? undefined : { file, key: keyOf(file, loader) };
}

export const isLoaded = ({ key }: Entry): boolean => attempt(() => stateOf(key)) !== undefined;

/** Yields the entries of a package that the application has loaded, or has a call to load. */
function* usedEntries(owner: Package): Generator<Entry & { readonly loader: Loader }, void> {
  const seen = new Set<string>();
  for (const module of applicationModules())
    for (const { specifier, loader, isCall } of importsOf(module)) {
      const id = `${loader} ${isCall} ${specifier}`;
      if (splitSpecifier(specifier)[0] !== owner.name || seen.has(id)) continue;
      seen.add(id);
      const entry = entryOf(owner, specifier, loader);
      if (entry !== undefined && (isCall || isLoaded(entry))) yield { ...entry, loader };
    }
}

/** Returns how the application loads a package, if it does. */
export function loaderFor(owner: Package): Loader | undefined {
  return usedEntries(owner).next().value?.loader;
}

/**
 * Returns which formats of a package the application has loaded, as whether each is ES, and which one to read. Without
 * an import of its own, it gets the package's classes from dependencies, which tend to have its format.
 */
export function formatsOf(owner: Package): { readonly used: readonly boolean[]; readonly prefersEs: boolean } {
  const used = [...usedEntries(owner)]
    .filter(isLoaded)
    .map(({ key }) => isModuleNamespaceObject(stateOf(key)!.exports));
  return { used, prefersEs: used[0] ?? isEsModule(readingModule()) };
}

/** If a package has two builds and only one is loaded, returns the entry of the other. */
export function unloadedBuild({ package: owner, specifiers }: LoadedModule): Entry | undefined {
  const hasRoot = owner.entries.some(([subpath]) => subpath === ".");
  const specifier = isEntry(specifiers[0]!) ? specifiers[0]!.text : hasRoot ? owner.name : undefined;
  if (!owner.hasExports || specifier === undefined) return undefined;
  const [imported, required] = [entryOf(owner, specifier, "import"), entryOf(owner, specifier, "require")];
  if (imported === undefined || required === undefined || imported.file === required.file) return undefined;
  return isLoaded(imported) === isLoaded(required) ? undefined : isLoaded(imported) ? required : imported;
}

/** Whether the application will load this entry, and has loaded no other of the package. */
export function isAwaited(owner: Package, { file }: Entry): boolean {
  let isUsed = false;
  for (const entry of usedEntries(owner)) {
    if (isLoaded(entry)) return false;
    isUsed ||= entry.file === file;
  }
  return isUsed;
}
