import type { Callable, Name } from "./callable.ts";
import { engineClassNamed } from "./engine-classes.ts";
import { isOwnName, requireModule } from "./module-name.ts";
import { findNamed, registerModule } from "./names.ts";

/**
 * The sources of the classes and functions that a message names.
 *
 * @example `decode(bytes, { unknown: "keep", resolve: ({ name }) => (name === "Point" ? class Point {} : undefined) });`
 */
export interface ResolveOptions {
  /** Called with names that are not registered. It returns undefined if it does not know them. Default: none. */
  resolve?: (name: Name) => Callable | undefined;
  /**
   * Modules that the decoder may import for a message, by the specifiers that the writer registered. Relative ones start at the working
   * directory. Default: none, because an import runs code.
   */
  imports?: readonly string[];
  /**
   * The result for objects of unknown classes. `"refuse"`: a DecodeError that names the class. `"keep"`: an OpaqueValue, which encodes to the
   * same bytes. Default: `"refuse"`.
   */
  unknown?: "refuse" | "keep";
}

/** Returns the class or function with a name; undefined if it is unknown. */
export function resolveName(name: Name, options: ResolveOptions | undefined): Callable | undefined {
  const known = findNamed(name.name, name.module) ?? options?.resolve?.(name);
  if (known !== undefined || name.module === null) return known;
  if (isOwnName(name.name, name.module)) return loadOwn(name.name, name.module, options);
  const engineClass = engineClassNamed(name);
  if (engineClass !== undefined) return engineClass;
  if (options?.imports?.includes(name.module) !== true) return undefined;
  const namespace = requireModule(name.module) as Record<string, unknown>;
  const value = Object.hasOwn(namespace, name.name) ? namespace[name.name] : undefined;
  return typeof value === "function" ? (value as Callable) : undefined;
}

/** Loads a class or function of this package, which the program has not imported. */
function loadOwn(name: string, module: string, options: ResolveOptions | undefined): Callable | undefined {
  let namespace: Record<string, Callable>;
  try {
    namespace = requireModule(module) as Record<string, Callable>;
  } catch (cause) {
    // A bundle contains only the modules that the program imports.
    if (options?.unknown === "keep") return undefined;
    throw new Error(`import ${JSON.stringify(module)} in this program before decoding`, { cause });
  }
  const value = namespace[name] as Callable;
  // Beside a bundle, the module belongs to another copy of this package, and has registered the class there.
  if (findNamed(name, module) === undefined) registerModule(module, { [name]: value });
  return value;
}
