/** This package's own names. It was called `plasmid` at first, which is another author's package on npm. */
const OWN = /^plasmid(?:-store)?(?=\/|$)/;

/** The classes and functions of this package that messages name, by the modules that register them. */
const ownNames: ReadonlyMap<string, readonly string[]> = new Map([
  ["plasmid-store/arrow", ["tableOf", "tableOfStream"]],
  ["plasmid-store/tasks", ["actorProxy", "failedTask", "refStream", "sentActor", "sentTask"]],
  ["plasmid-store/tensor", ["Tensor"]],
]);

/** Whether a class or function belongs to this package, so that a message may cause the import of its module. */
export function isOwnName(name: string, module: string): boolean {
  return ownNames.get(module)?.includes(name) === true;
}

/**
 * Returns the path of a module that a message names. Packages are resolved from the working directory, but this package's names always
 * mean the package itself.
 *
 * @throws if there is no such module
 */
function resolveModule(specifier: string): string {
  if (!OWN.test(specifier)) return Bun.resolveSync(specifier, process.cwd());
  return Bun.resolveSync(specifier.replace(OWN, "plasmid-store"), import.meta.dir);
}

/**
 * Loads a module that a message names.
 *
 * @throws if there is no such module
 */
export function requireModule(specifier: string): unknown {
  // bun-ignore TS100064: only the message knows the name, and callers report a module that is missing.
  return require(resolveModule(specifier));
}
