import { isNative } from "../../base/is-native.ts";

// The engine's classes, getters and methods, taken when the codec loads. They read the internal slots of an object: its own properties,
// its class and a global that is replaced later can't change what they say.

/** Modules that keep the engine's classes when a preload has replaced the globals before the codec loads. */
const MODULES = [() => process.getBuiltinModule("node:buffer"), () => process.getBuiltinModule("node:url")];

/**
 * The engine's class of this name. A preload may have replaced the global: then a class that it extends counts, or the one that a module
 * exports, or the one to which the global's objects refer, and the global itself if there is none.
 */
export function engineClass<T>(name: string): T {
  const given = globalClass(name);
  for (let at: unknown = given; typeof at === "function"; at = Object.getPrototypeOf(at)) {
    if (isEngineClass(at, name)) return at as T;
  }
  const referred: unknown = (given as { prototype?: { constructor?: unknown } } | undefined)?.prototype?.constructor;
  if (isEngineClass(referred, name)) return referred as T;
  for (const load of MODULES) {
    const exported = (load() as unknown as Record<string, unknown> | undefined)?.[name];
    if (isEngineClass(exported, name)) return exported as T;
  }
  return given as T;
}

/** Whether a value is the engine's class of this name. */
export function isEngineClass(value: unknown, name: string): boolean {
  return typeof value === "function" && value.name === name && isNative(value as never);
}

/** The global class of this name at this moment. */
export function globalClass(name: string): unknown {
  return (globalThis as unknown as Record<string, unknown>)[name];
}

/** The getter of a property. A class that replaces the global has only an inherited one. */
export function getterOf<This extends object, Value>(prototype: object, key: PropertyKey): (this: This) => Value {
  let at: object | null = prototype;
  while (at !== null && !Object.hasOwn(at, key)) at = Object.getPrototypeOf(at) as object | null;
  return Object.getOwnPropertyDescriptor(at ?? prototype, key)?.get as (this: This) => Value;
}

/** Runs work whose errors need no stack, because looking at the stack takes longer than all else. */
export function withoutStack<T>(work: () => T): T {
  return withStackLimit(0, work);
}

/** Runs work whose errors have stacks of so many lines. */
export function withStackLimit<T>(limit: number, work: () => T): T {
  const { stackTraceLimit } = Error;
  // The program may have frozen the class.
  Reflect.set(Error, "stackTraceLimit", limit);
  try {
    return work();
  } finally {
    Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  }
}

/** Whether a getter or method of the engine's accepts an object, which says what the object is. */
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

/** Whether a class is the engine's, which takes a look at its text. */
const checked = new WeakMap<NamedClass, boolean>();
const inherits = Object.prototype.isPrototypeOf;

/** Whether an object's class replaces the engine's without extending it, so that the object has none of the engine's internal slots. */
export function isForeign(engine: NamedClass, value: object): boolean {
  let isEngine = checked.get(engine);
  if (isEngine === undefined) {
    isEngine = isEngineClass(engine, engine.name);
    checked.set(engine, isEngine);
  }
  return !isEngine || !inherits.call(engine.prototype, value);
}

/** The global class as it is now, if it has this method as the engine's class has; otherwise the engine's. */
export function classNow<T extends NamedClass>(engine: T, method: string): T {
  const now = globalClass(engine.name);
  if (now === engine || typeof now !== "function") return engine;
  const prototype = now.prototype as Record<string, unknown> | undefined;
  return typeof prototype?.[method] === "function" ? (now as unknown as T) : engine;
}
