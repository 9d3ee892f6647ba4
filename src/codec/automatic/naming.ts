// Chooses the automatic name of an exported value.

import { isBundled } from "../../runtime/bundle.ts";
import { HIDES_RUNNING_MODULES, listingFailure } from "../../runtime/modules/loaded-modules.ts";
import { mainFile } from "../../runtime/process/process.ts";
import type { Name } from "../classes/callable.ts";
import { globalClass, isClassLike, isEngineClass } from "../classes/intrinsics.ts";
import { type Site, sitesOf } from "./exports.ts";
import { forgetLookups, lookUp, preferModule, sameNameReason } from "./lookup.ts";
import { declares, escaped, exportAt, IDENTIFIER, isBuilder, memberOf } from "./members.ts";
import { mainScript, textOf, warnIfUnlisted } from "./modules.ts";
import { automaticModule, GLOBAL, MAIN_SCRIPT } from "./name.ts";
import { isEntry, withoutExtension } from "./packages.ts";
import { instabilityOf } from "./stability.ts";

export interface AutomaticName extends Name {
  readonly module: string;
  readonly isInLibrary?: boolean;
  /** Why the next build or deploy may change the name. */
  readonly instability?: string | undefined;
  /** Whether a reader would call the value if a reducer returned it. */
  isBuilder(): boolean;
}

let mainText: string | undefined;

/** Why an exported value has no name. */
const obstacles = new WeakMap<object, string>();

/** Returns the name of a built-in class, or of a value that is in the index. */
export function nameFor(value: object): AutomaticName | undefined {
  const ownName = String(memberOf(value, "name") ?? "");
  if (isGlobalClass(value, ownName))
    return { name: ownName, module: automaticModule(GLOBAL, undefined), isBuilder: () => false };
  const sites = sitesOf(value).filter(
    site => !isMinified(site, ownName) && exportAt(site.module.state?.exports, site.path) === value,
  );
  // Another module may export the variable again, without showing that it is one.
  const variables = new Set(sites.filter(site => isVariable(site, value)).map(({ path }) => path));
  const fixed = sites.filter(({ path }) => !variables.has(path));
  if (variables.size > 0) obstacles.set(value, "it is exported as a variable, which may differ in the reader");
  if (fixed.length === 0) return void warnIfUnlisted();
  const { module, path } = choose(fixed, ownName);
  const isMain = withoutExtension(module.file) === mainScript;
  const name = {
    name: path,
    module: automaticModule(module.specifiers[0]!.text, isMain ? MAIN_SCRIPT : module.package.version),
  };
  preferModule(name, module);
  const clash = module.package.isLibrary ? undefined : clashOf(name, value, module.file);
  if (clash !== undefined) return void obstacles.set(value, clash);
  const exports = module.state?.exports;
  return {
    ...name,
    isInLibrary: module.package.isLibrary,
    instability: instabilityOf({ module, path }),
    isBuilder: () => isBuilder(value, exports),
  };
}

/** Explains why a reader with the modules of this process could take the name for another value. */
function clashOf(name: Name, value: object, file: string): string | undefined {
  try {
    forgetLookups();
    const other = lookUp(name, true);
    return other === undefined || other.value === value || other.module!.file === file
      ? undefined
      : sameNameReason(file, other.module!.file);
  } catch (error) {
    return (error as Error).message;
  }
}

/** Whether a function is exported with `let`. Compilers also use that for a decorated class. */
function isVariable({ module, path }: Site, value: object): boolean {
  if (module.isInstalled || typeof value !== "function" || isClassLike(value)) return false;
  return new RegExp(`^(?:export )?let ${escaped(path)}(?![\\w$])`, "m").test(module.text());
}

function isGlobalClass(value: unknown, name: string): boolean {
  return /^[A-Z]/.test(name) && isEngineClass(value, name) && globalClass(name) === value;
}

/** Whether a bundler has numbered an export between its chunks. The next build could give that name to another class. */
function isMinified({ module, path }: Site, ownName: string): boolean {
  const [first] = path.split(".") as [string];
  return first.length <= 2 && first !== ownName && !isEntry(module.specifiers[0]!) && path === first;
}

/**
 * Prefers the module that declares the value, because every process that has the value has loaded that module. In a
 * library, its files depend on the build, so an entry of the same package takes its place.
 */
function choose(sites: readonly Site[], ownName: string): Site {
  const [{ module: first }] = sites as [Site];
  const isOnePlace = sites.every(({ module }) =>
    first.package.isLibrary ? module.package === first.package : module.file === first.file,
  );
  const { module: origin } = isOnePlace
    ? sites[0]!
    : best(sites, ({ module, path }) => [
        +!declares(module.text(), IDENTIFIER.test(ownName) ? ownName : path),
        +!module.package.isLibrary,
        +path.includes("."),
        +module.isIndex,
      ]);
  return best(
    sites.filter(({ module }) => (origin.package.isLibrary ? module.package === origin.package : module === origin)),
    ({ module, path }) => [
      module.specifiers[0]!.rank,
      path.split(".").length,
      +(path !== ownName),
      +(path === "default"),
    ],
  );
}

/** Returns the site with the lowest scores. Ties don't depend on the order in which modules were loaded. */
function best(sites: readonly Site[], scoresOf: (site: Site) => number[]): Site {
  const keyOf = (site: Site) =>
    `${scoresOf(site).map(score => score + 1)} ${site.module.specifiers[0]!.text} ${site.path}`;
  return sites.map(site => ({ site, key: keyOf(site) })).reduce((a, b) => (b.key < a.key ? b : a)).site;
}

/** Explains why this process can't see the exports of most of its modules, if that is so. */
export function hiddenReason(): string | undefined {
  const { VITEST, JEST_WORKER_ID } = process.env;
  if (isBundled) return "this program is a bundle, which hides the exports of its modules";
  if ((VITEST ?? JEST_WORKER_ID) !== undefined)
    return "this test runner hides the exports of the modules that it loads";
  return listingFailure();
}

/** Explains why a class or function has no automatic name. */
export function namelessReason(value: object | undefined): string {
  return (value && obstacles.get(value)) ?? `no loaded module exports it (${unexportedReason(value)})`;
}

function unexportedReason(value: object | undefined): string {
  const hidden = hiddenReason();
  if (hidden !== undefined) return hidden;
  if (!HIDES_RUNNING_MODULES) return "it is private to its module, or part of a bundle";
  const name = String(memberOf(value, "name"));
  mainText ??= textOf(mainFile());
  if (IDENTIFIER.test(name) && new RegExp(`^export [a-z ]*${escaped(name)}(?![\\w$])`, "m").test(mainText))
    return "the main script does, but Bun hides its exports while it runs: move it to a module of its own";
  return "it is private to its module, part of a bundle, or in a module that is still running";
}
