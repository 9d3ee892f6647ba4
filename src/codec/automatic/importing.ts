// Imports the module of an automatic name, for the readers that are allowed to.

import { realpathSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { mainFile, resolveFrom } from "../../runtime/process/process.ts";
import type { Name } from "../classes/callable.ts";
import { requireModule } from "../classes/module-name.ts";
import type { Importer, ReaderOptions } from "../classes/resolver.ts";
import { type Found, lookUp } from "./lookup.ts";
import { modulesOf } from "./modules.ts";
import { GLOBAL, MAIN_SCRIPT, parseModule } from "./name.ts";
import { hiddenReason } from "./naming.ts";
import { type Package, packageAt, specifiersOf, splitSpecifier } from "./packages.ts";
import { ImportFailure } from "./pending-import.ts";

const EXTENSIONS = ["", ".ts", ".tsx", ".mts", ".cts", ".js", ".jsx", ".mjs", ".cjs"];

/**
 * Imports what the options allow until a module has the name.
 *
 * @throws ImportFailure, or the error of a module in `imports`
 */
export function importName(name: Name, { imports, importer }: ReaderOptions): Found | undefined {
  const { specifier, version } = parseModule(name.module!);
  for (const allowed of Array.isArray(imports) ? imports : []) {
    // A path could be any file of the package.
    if (/^[./]/.test(allowed) || splitSpecifier(allowed)[0] === splitSpecifier(specifier)[0]) requireModule(allowed);
    const found = lookUp(name, false);
    if (found !== undefined) return found;
  }
  if (importer === undefined || version === MAIN_SCRIPT || specifier === GLOBAL) return undefined;
  const file = fileFor(specifier, importer);
  if (file === undefined || file === attempt(() => realpathSync(mainFile()))) return undefined;
  importer.check?.(file);
  try {
    requireModule(file);
  } catch (cause) {
    throw new ImportFailure(file, cause);
  }
  return lookUp(name, false);
}

/** Says which module to import for a specifier. */
export function importAdvice(specifier: string): string {
  const [name, path] = splitSpecifier(specifier);
  const isLoaded = modulesOf(name).some(module => module.specifiers.some(({ text }) => text === specifier));
  if (isLoaded)
    return "its module is, but lacks that export: load the writer's version, or register() the class on both sides";
  const module =
    path === "" ? JSON.stringify(name) : `the module ${path} of ${name === "." ? "the application" : name}`;
  const hidden = hiddenReason();
  const unused = "TypeScript removes an import that is used only as a type, or not at all";
  return `import ${module} before reading (${hidden ?? unused}), or list it in { imports }`;
}

/** Finds the file that has a specifier. Whatever the message says, that is a module of the package that it names. */
function fileFor(specifier: string, importer: Importer): string | undefined {
  const [name, path] = splitSpecifier(specifier);
  if (path.split(/[/\\]/).some(part => part === ".." || part === "node_modules")) return undefined;
  const directories = importer.directories();
  const owners = [
    ...directories.map(packageAt),
    ...directories.flatMap(directory => installedIn(directory, name) ?? []),
    ...modulesOf(name).map(module => module.package),
  ];
  for (const owner of new Set(owners.filter(owner => owner.name === name)))
    for (const candidate of candidatesIn(owner, specifier, path)) {
      const file = attempt(() => (statSync(candidate).isFile() ? realpathSync(candidate) : undefined));
      if (file !== undefined && specifiersOf(file, owner).some(({ text }) => text === specifier)) return file;
    }
  return undefined;
}

/** Not with the runtime's resolver, with which Bun would download a package that is missing. */
function installedIn(directory: string, name: string): Package | undefined {
  const found = attempt(() => realpathSync(join(directory, "node_modules", name)));
  if (found !== undefined) return packageAt(found);
  return dirname(directory) === directory ? undefined : installedIn(dirname(directory), name);
}

function* candidatesIn(owner: Package, specifier: string, path: string): Generator<string, void> {
  const { directory } = owner;
  // A package with `exports` can import itself by name, wherever it is installed.
  const resolve = (text: string) => attempt(() => resolveFrom(owner.hasExports ? text : directory, directory));
  const entry = owner.hasExports || path === "" ? resolve(specifier) : undefined;
  if (entry !== undefined) yield entry;
  const root = owner.isLibrary ? resolve(owner.name) : undefined;
  for (const base of root === undefined ? [directory] : [dirname(root), directory])
    for (const extension of EXTENSIONS) yield join(base, path + extension);
}
