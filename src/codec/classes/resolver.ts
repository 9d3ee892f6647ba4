import { checkChoice, checkFunction, showValue } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import type { Callable, Name } from "./callable.ts";
import { engineClassNamed } from "./engine-classes.ts";
import { isOwnName, requireModule } from "./module-name.ts";
import { findNamed, registerModule } from "./names.ts";

/**
 * Controls how the class and function names in a message are resolved.
 *
 * @example `decode(bytes, { unknown: "keep", resolve: ({ name }) => (name === "Point" ? class Point {} : undefined) });`
 */
export interface ResolveOptions {
  /** Called for names that are neither registered nor exported by a loaded module. Return undefined if the name is unknown. Default: none. */
  resolve?: (name: Name) => Callable | undefined;
  /**
   * Specifiers of the modules that the decoder may import: as the sender registered them, or any that export a class
   * with an automatic name. Relative ones resolve against the working directory. Default: none, because importing runs code.
   */
  imports?: readonly string[];
  /**
   * What to do with instances of unknown classes: `"refuse"` throws a DecodeError that names the class, and `"keep"`
   * returns an OpaqueValue, which encodes back to the same bytes. Default: `"refuse"`.
   */
  unknown?: "refuse" | "keep";
  /**
   * Looks up automatic names among the loaded modules, as a store does. The message then chooses which exported classes
   * its objects get, so enable it only for trusted senders. Default: false.
   */
  automaticNames?: boolean;
}

/** @internal The options that only this package passes. */
export interface ReaderOptions extends ResolveOptions {
  /** Imports the modules of automatic names. */
  importer?: Importer | undefined;
  /** Rejects automatic names with this advice, even with `unknown`, and drops the hints that have one. */
  refusal?: string | undefined;
  /** Makes a collection look up the classes of its shapes when it is decoded, instead of when an entry is read. */
  checksClasses?: boolean;
  /** Replaces each object that decodes its parts later. */
  rebuild?: ((value: object) => object) | undefined;
}

/** @internal */
export interface Importer {
  /** The directories from which packages are found. */
  directories(): string[];
  /** The files whose code has run in this thread, and which a bundler may have compiled. */
  claimedModules(): Iterable<string>;
  /** @throws if the file must not be imported */
  readonly check?: ((file: string) => void) | undefined;
}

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

/** Loads one of this package's classes or functions that the application has not imported. */
function loadOwn(name: string, module: string, options: ResolveOptions | undefined): Callable | undefined {
  let namespace: Record<string, Callable>;
  try {
    namespace = requireModule(module) as Record<string, Callable>;
  } catch (cause) {
    // Loading fails in a bundled application that never imports the module, because the bundle then omits it.
    if (options?.unknown === "keep") return undefined;
    throw new Error(`import ${JSON.stringify(module)} in this application before decoding`, { cause });
  }
  // The entries for Node.js export only the public names, but the module has registered all of them.
  const registered = findNamed(name, module);
  if (registered !== undefined) return registered;
  // In a bundled application the module comes from another copy of this package, which has its own registry.
  registerModule(module, { [name]: namespace[name]! });
  return namespace[name];
}

/** @throws InvalidArgumentError if an option that finds classes is invalid, whether or not a message needs it */
export function checkResolveOptions({ resolve, imports, unknown }: ResolveOptions): void {
  if (resolve !== undefined) checkFunction(resolve, "resolve");
  if (imports !== undefined && !(Array.isArray(imports) && imports.every(specifier => typeof specifier === "string")))
    throw new InvalidArgumentError(`imports is ${showValue(imports)}`, {}, "pass an array of specifiers");
  if (unknown !== undefined) checkChoice(unknown, "unknown", ["keep", "refuse"]);
}
