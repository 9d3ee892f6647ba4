import { showValue } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { type CallSite, callSite, NEXT_MODULE } from "../../runtime/context/call-site.ts";
import { COPY_NUMBER, keptAcrossReloads, keptWhenHot } from "../../runtime/modules/hot-reload.ts";
import type { Callable, Name } from "./callable.ts";
import { engineClassName } from "./engine-classes.ts";
import { isOwnName, isTiedToLoad } from "./module-name.ts";

/** Registered classes and functions by module specifier, then by name. `register` uses the module key `null`. */
const valuesByModule = keptWhenHot("values", () => new Map<string | null, Map<string, Callable>>([[null, new Map()]]));
/** Like `valuesByModule`, for the modules that each load of `bun --hot` keeps to itself. */
const valuesOfLoad: typeof valuesByModule = new Map();
const modulesFor = (module: string | null) => (isTiedToLoad(module) ? valuesOfLoad : valuesByModule);
const namesByValue = keptWhenHot("namesByValue", () => new Map<Callable, Name>());
/** This package's own functions from every load, because a store kept across `bun --hot` encodes newer values. */
const ownNames = keptAcrossReloads("names", () => new WeakMap<Callable, Name>());
/** Registered classes by prototype. Entries can go stale, because a function's prototype can be replaced. */
const classes = keptWhenHot("classes", () => new WeakMap<object, Callable>());
/** The exported classes of the prototypes that lack a `constructor`, or have one that is not exported. */
export const adoptedClasses = new WeakMap<object, Callable>();
/** Prototypes for which `registeredClass` found no class. */
const misses = keptWhenHot("misses", () => ({ prototypes: new WeakSet<object>() }));

/**
 * Gives a class or function a name for messages, which takes precedence over that of its export. Both sides must use the same name; the
 * class's own name does not matter. A value can have several names: encoders use the first, and decoders accept all. A
 * reloaded module may register its names again, after which old instances decode as the new classes.
 *
 * A message can construct a registered class or call a registered function with any arguments, so register only safe
 * ones.
 *
 * @throws InvalidArgumentError if the name belongs to another value, or the value is not a class or function.
 * @example
 * ```ts
 * class Point {
 *   constructor(readonly x: number) {}
 * }
 * register("Point", Point);
 * console.log(decode(encode(new Point(1)))); // Point { x: 1 }
 * ```
 */
export function register<T extends Callable>(name: string, value: T): T {
  return registerAt(name, value, () => callSite(registerAt));
}

/** Like `register`, with a custom call site. `siteOf` is not called if the value already has this name. */
export function registerAt<T extends Callable>(name: string, value: T, siteOf: () => CallSite | null): T {
  if (typeof name !== "string" || name === "") {
    throw new InvalidArgumentError("a name must be a non-empty string", {}, 'register("geo.Point", Point)');
  }
  if (typeof value !== "function") {
    throw new InvalidArgumentError(
      `${name} is not a class or function`,
      {},
      "Only classes and functions need names. Other values can be encoded without one.",
    );
  }
  const own = valuesByModule.get(null) as Map<string, Callable>;
  const known = own.get(name);
  if (known === value) return value;
  if (known !== undefined && isLoadingCopies) {
    supersede({ name, module: null }, value);
    return value;
  }
  const site = siteOf();
  if (known !== undefined) {
    if (!isReload(name, known, value, site)) {
      // Code from before a reload may still run, and register its class again.
      if (formerNames.get(value)?.name === name) return value;
      throw new InvalidArgumentError(
        `${name} is already registered for another ${known.name || "function"}`,
        {},
        "Unregister it, or choose another name.",
      );
    }
    replace({ name, module: null }, known);
  }
  own.set(name, value);
  // Without a site, the application's own class can take the name later.
  if (isLoadingCopies) sites.delete(name);
  else sites.set(name, site);
  assignName(value, { name, module: null });
  return value;
}

/** Where `register` was called for each name, in this load of the package. */
const sites = new Map<string, CallSite | null>();
/** Names of classes that were superseded when their module was reloaded. */
const formerNames = keptWhenHot("formerNames", () => new WeakMap<Callable, Name>());

let isLoadingCopies = false;

/** Loads modules of which the application has its own, bundled copies. Those keep the names that both register. */
export function loadCopies<T>(load: () => T): T {
  const before = isLoadingCopies;
  isLoadingCopies = true;
  try {
    return load();
  } finally {
    isLoadingCopies = before;
  }
}

/** Whether `value` may be registered under a name in use, because the module that registered it is loaded again. */
export function canReregister(name: string, value: Callable): boolean {
  const known = findNamed(name, null);
  return known !== undefined && (isLoadingCopies || isReload(name, known, value, callSite()));
}

function isReload(name: string, known: Callable, value: Callable, site: CallSite | null): boolean {
  const before = sites.get(name);
  if (before === undefined) return true;
  if (!before || !site || before.module !== site.module) return false;
  if (known.name !== value.name && site.module !== NEXT_MODULE) return false;
  if (before.turn !== site.turn) return true;
  // Two registrations in one tick are a reload only if the same call site passed a class with the same source.
  return before.position === site.position && String(known) === String(value);
}

function replace(name: Name, known: Callable): void {
  const current = nameOf(known);
  if (current?.name !== name.name || current.module !== name.module) return;
  namesByValue.delete(known);
  supersede(name, known);
}

/** Lets a value be written under a name that readers resolve to another. */
function supersede(name: Name, value: Callable): void {
  formerNames.set(value, name);
  const prototype: unknown = value.prototype;
  if (typeof prototype === "object" && prototype !== null) classes.set(prototype, value);
}

/**
 * Removes a name that `register` added, if it exists.
 *
 * @example `unregister("Point");`
 */
export function unregister(name: string): void {
  const own = valuesByModule.get(null) as Map<string, Callable>;
  const value = own.get(name);
  if (value === undefined) return;
  own.delete(name);
  renameAll([value]);
}

/**
 * Registers all classes and functions that a module exports: `registerModule("app/shapes", await
 * import("./shapes.ts"))`. The specifier is only a name, which must be the same on both sides. Registering a module
 * again replaces its names.
 *
 * @example `registerModule("app/shapes", { Circle: class Circle {} });`
 */
export function registerModule(specifier: string, namespace: object): void {
  if (typeof specifier !== "string" || specifier === "") {
    throw new InvalidArgumentError(
      "a module specifier must be a non-empty string",
      {},
      'registerModule("app/shapes", shapes)',
    );
  }
  if (typeof namespace !== "object" || namespace === null) {
    throw new InvalidArgumentError(
      `the module ${JSON.stringify(specifier)} is ${showValue(namespace)}`,
      {},
      "Pass its namespace: await import(…).",
    );
  }
  const before = modulesFor(specifier).get(specifier);
  const bindings = new Map<string, Callable>();
  for (const [name, value] of Object.entries(namespace)) if (typeof value === "function") bindings.set(name, value);
  if (before !== undefined && isLoadingCopies) {
    for (const [name, value] of bindings) supersede({ name, module: specifier }, value);
    return;
  }
  modulesFor(specifier).set(specifier, bindings);
  if (COPY_NUMBER > 0) for (const [name, known] of before ?? []) replace({ name, module: specifier }, known);
  if (before !== undefined) renameAll(before.values());
  for (const [name, value] of bindings) {
    if (isOwnName(name, specifier)) ownNames.set(value, { name, module: specifier });
    else assignName(value, { name, module: specifier });
  }
}

/**
 * Removes the names that `registerModule` added, if there are any.
 *
 * @example `unregisterModule("app/shapes");`
 */
export function unregisterModule(specifier: string): void {
  const before = valuesByModule.get(specifier);
  // The key `null` has the names of `register`.
  if (before === undefined || specifier === null) return;
  valuesByModule.delete(specifier);
  renameAll(before.values());
}

/** Returns the name that identifies a class or function in messages, if any. */
export function nameOf(value: Callable): Name | undefined {
  return registeredName(value) ?? engineClassName(value);
}

/** Like `nameOf`, but ignores the runtime's own classes. */
export function registeredName(value: Callable): Name | undefined {
  const name = ownNames.get(value) ?? namesByValue.get(value);
  if (name !== undefined) return name;
  const former = formerNames.get(value);
  return former !== undefined && findNamed(former.name, former.module) !== undefined ? former : undefined;
}

/** Returns the registered class that has this prototype, if any. */
export function registeredClass(prototype: object): Callable | undefined {
  const known = classes.get(prototype);
  if (known !== undefined && known.prototype === prototype && nameOf(known) !== undefined) return known;
  if (misses.prototypes.has(prototype)) return undefined;
  for (const value of namesByValue.keys()) {
    if (value.prototype !== prototype) continue;
    classes.set(prototype, value);
    return value;
  }
  misses.prototypes.add(prototype);
  return undefined;
}

/** Whether any registered class or function has the same `name` property. */
export function hasNamesake({ name }: Callable): boolean {
  return name !== "" && namesByValue.keys().some(other => other.name === name);
}

export function findNamed(name: string, module: string | null): Callable | undefined {
  return modulesFor(module).get(module)?.get(name);
}

/** Formats a name for error messages: `"geo.Point"`, or `"Point" of module "app/shapes"`. */
export function showName({ name, module }: Name): string {
  return module === null ? JSON.stringify(name) : `${JSON.stringify(name)} of module ${JSON.stringify(module)}`;
}

/** Sets the name under which a value is encoded. A value that already has a name keeps it. */
function assignName(value: Callable, name: Name): void {
  if (namesByValue.has(value)) return;
  namesByValue.set(value, name);
  misses.prototypes = new WeakSet();
}

/** Recomputes the encoding names of `values` after some of their names were unregistered. */
function renameAll(values: Iterable<Callable>): void {
  const lost = new Set(values);
  for (const value of lost) namesByValue.delete(value);
  for (const [module, bindings] of valuesByModule) {
    for (const [name, value] of bindings) {
      if (lost.has(value)) assignName(value, { name, module });
    }
  }
}
