import { keptWhenHot } from "../../runtime/modules/hot-reload.ts";
import { resolveFrom } from "../../runtime/process/process.ts";

/** Matches this package's module specifiers, under its current name and its former name `plasmid`. */
const OWN = /^plasmid(?:-store)?(?=\/|$)/;

/** This package's classes and functions that can appear in messages, by the module that registers them. */
const ownNames: ReadonlyMap<string, readonly string[]> = new Map([
  ["plasmid-store/arrow", ["tableOf", "tableOfStream"]],
  ["plasmid-store/collections", ["SharedList", "SharedMap", "SharedSet"]],
  ["plasmid-store/tasks", ["actorProxy", "failedTask", "refStream", "sentActor", "sentTask", "sharedHandle"]],
  ["plasmid-store/tensor", ["Tensor"]],
]);

/** Exports of this package that a sent function may capture. Like built-ins, they travel by name, and only as code. */
export const capturableExports: WeakMap<object, { readonly module: string; readonly name: string }> = keptWhenHot(
  "capturable",
  () => new WeakMap(),
);

const loaders = new Map<string, () => unknown>();

/** Sets how one of this package's modules is loaded on first use. Bundlers include a module that `load` requires. */
export function provideModule(specifier: string, load: () => unknown): void {
  loaders.set(specifier, load);
}

export function isOwnModule(specifier: string): boolean {
  return OWN.test(specifier);
}

/** Whether a class or function belongs to this package. The decoder imports those without the `imports` option. */
export function isOwnName(name: string, module: string): boolean {
  return ownNames.get(module)?.includes(name) === true;
}

/** Whether a module's values share internal state with a store or pool, and so must come from the same load as that. */
export function isTiedToLoad(module: string | null): boolean {
  return module === "plasmid-store/collections" || module === "plasmid-store/tasks";
}

/**
 * Loads a module that a message names, from the working directory. Plasmid's specifiers resolve to the running copy.
 *
 * @throws if there is no such module
 */
export function requireModule(specifier: string): unknown {
  const load = loaders.get(specifier);
  if (load !== undefined) return load();
  const directory = isOwnModule(specifier) ? import.meta.dir : process.cwd();
  // bun-ignore TS100064: only the message knows the name, and callers report a module that is missing.
  return require(resolveFrom(specifier.replace(OWN, "plasmid-store"), directory));
}
