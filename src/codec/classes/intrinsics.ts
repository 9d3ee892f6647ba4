import { isNative } from "../../runtime/values/is-native.ts";
import { withStackLimit } from "../wire/errors.ts";

// Built-in classes, getters and methods, captured at load time. They read internal slots, so own properties, subclasses
// and globals that are replaced later can't affect their results.

/** Modules that still export the built-in classes after a preload has replaced the globals. */
const MODULES = [() => process.getBuiltinModule("node:buffer"), () => process.getBuiltinModule("node:url")];

/**
 * Returns the built-in class with this name, even if a preload replaced the global. Tries the global and its
 * superclasses, its `prototype.constructor`, then module exports, and falls back to the global.
 */
export function engineClass<T>(name: string): T {
  const current = globalClass(name);
  for (let at: unknown = current; typeof at === "function"; at = Object.getPrototypeOf(at)) {
    if (isEngineClass(at, name)) return at as T;
  }
  const original: unknown = (current as { prototype?: { constructor?: unknown } } | undefined)?.prototype?.constructor;
  if (isEngineClass(original, name)) return original as T;
  for (const load of MODULES) {
    const exported = (load() as unknown as Record<string, unknown> | undefined)?.[name];
    if (isEngineClass(exported, name)) return exported as T;
  }
  return current as T;
}

/** Whether `value` is the built-in class called `name`. */
export function isEngineClass(value: unknown, name: string): boolean {
  return typeof value === "function" && value.name === name && isNative(value as never);
}

/** Returns the current global with this name, which may be a replacement. */
export function globalClass(name: string): unknown {
  return (globalThis as unknown as Record<string, unknown>)[name];
}

/** Returns the first result of `find` for an object and its prototypes that is not undefined. */
export function findInChain<T>(start: unknown, find: (at: object) => T | undefined): T | undefined {
  for (let at = start; isObject(at); at = Object.getPrototypeOf(at)) {
    const found = find(at);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Finds a getter along the prototype chain, since a class that replaces a global only inherits it. */
export function getterOf<This extends object, Value>(prototype: object, key: PropertyKey): (this: This) => Value {
  return findInChain(prototype, at => Object.getOwnPropertyDescriptor(at, key))?.get as (this: This) => Value;
}

/** Runs `work` with stack traces disabled, because capturing one dominates the cost of an error. */
export function withoutStack<T>(work: () => T): T {
  return withStackLimit(0, work);
}

/** Brand check: whether a built-in getter or method accepts `value` as its receiver. */
export function accepts(read: (this: never) => unknown, value: object): boolean {
  return withoutStack(() => {
    try {
      read.call(value as never);
      return true;
    } catch {
      return false;
    }
  });
}

interface NamedClass {
  readonly name: string;
  readonly prototype: object;
}

/** Caches `isEngineClass`, which has to read the class's source text. */
const checked = new WeakMap<NamedClass, boolean>();
const inherits = Object.prototype.isPrototypeOf;

/** Whether `value` comes from a polyfill that does not extend the built-in class, and so lacks its internal slots. */
export function isPolyfill(engine: NamedClass, value: object): boolean {
  const isEngine = checked.getOrInsertComputed(engine, type => isEngineClass(type, type.name));
  return !isEngine || !inherits.call(engine.prototype, value);
}

/** Returns the current global of the same name if it implements `method`, otherwise the built-in class. */
export function currentClass<T extends NamedClass>(engine: T, method: string): T {
  const now = globalClass(engine.name);
  if (now === engine || typeof now !== "function") return engine;
  const prototype = now.prototype as Record<string, unknown> | undefined;
  return typeof prototype?.[method] === "function" ? (now as unknown as T) : engine;
}

/** Whether a value is an object or a function. */
export function isObject(value: unknown): value is object {
  return (typeof value === "object" && value !== null) || typeof value === "function";
}

/** Whether a function is a class, or has methods on its prototype like a class of ES5. */
export function isClassLike(fn: object): boolean {
  const { value: prototype, writable } = Object.getOwnPropertyDescriptor(fn, "prototype") ?? {};
  return isObject(prototype) && (!writable || Object.getOwnPropertyNames(prototype).some(key => key !== "constructor"));
}
