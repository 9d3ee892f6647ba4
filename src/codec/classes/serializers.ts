import { InvalidArgumentError } from "../../base/errors.ts";
import type { Callable } from "./callable.ts";
import { findNamed, mayNameAgain, register, registeredName, unregister } from "./names.ts";

/**
 * A class, abstract or not.
 *
 * @example `const type: Class<Date> = Date;`
 */
export type Class<T = unknown> = abstract new (...args: never[]) => T;

/**
 * Converts the objects of a class to data and back.
 *
 * @example
 * ```ts
 * const serializer: Serializer<Date, number> = {
 *   serialize: date => date.getTime(),
 *   deserialize: time => new Date(time),
 * };
 * ```
 */
export interface Serializer<T = unknown, D = unknown> {
  /** Returns the data of an object, which can be any value that can be encoded. One message may call it more than once. */
  serialize(object: T): D;
  /**
   * Returns the object for the data. If the data refers to an object that contains this one, that object is not complete yet: keep it, and read
   * it later. `type` is the class of the original object if that has a name, otherwise the class with the serializer.
   */
  deserialize(data: D, type: Class<T>): T;
  /** The name of the class in messages, if `register` has not named it. Default: the class's own name. */
  name?: string;
}

interface Entry {
  readonly type: Class;
  readonly serializer: Serializer;
  /** The name that goes when the serializer does; null if the class was named without it. */
  readonly ownName: string | null;
}

const entries = new Map<object, Entry>();

/** The method of a class that returns how to build an object: `[build, args]` or `[build, args, state]`. */
export const REDUCE: unique symbol = Symbol.for("plasmid.reduce");
/** The method that receives the state of a reduce. Without it, the properties of the state are assigned. */
export const RESTORE: unique symbol = Symbol.for("plasmid.restore");

/**
 * Sets the serializer of a class and its subclasses for this process. A second call replaces the first. A subclass can have its own serializer
 * or reduce method.
 *
 * The class must have the same name on the other side: that of `register`, or `name`, or the class's own.
 *
 * @throws InvalidArgumentError if an argument is invalid, or the name belongs to another class.
 * @example
 * ```ts
 * class Angle {
 *   constructor(readonly degrees: number) {}
 * }
 * registerSerializer(Angle, { serialize: angle => angle.degrees, deserialize: degrees => new Angle(degrees) });
 * ```
 */
export function registerSerializer<T, D>(type: Class<T>, serializer: Serializer<T, D>): void {
  const prototype = typeof type === "function" ? (type.prototype as unknown) : undefined;
  if (typeof prototype !== "object" || prototype === null) {
    throw new InvalidArgumentError(
      "registerSerializer() needs a class first",
      {},
      "Pass the class, not an object of it.",
    );
  }
  if (prototype === Object.prototype || prototype === Array.prototype) {
    throw new InvalidArgumentError(
      `the serializer of ${type.name} cannot be replaced`,
      {},
      "Extend the class, and register a serializer for the subclass.",
    );
  }
  if (typeof serializer?.serialize !== "function" || typeof serializer.deserialize !== "function") {
    throw new InvalidArgumentError("a serializer needs two functions", {}, "Pass { serialize, deserialize }.");
  }
  deregisterSerializer(type);
  const callable = type as unknown as Callable;
  let ownName: string | null = null;
  if (registeredName(callable) === undefined) {
    ownName = serializer.name ?? type.name;
    const taken = findNamed(ownName, null);
    if (taken !== undefined && !mayNameAgain(ownName, callable)) {
      throw new InvalidArgumentError(
        `${ownName} is the name of another ${taken.name || "function"}`,
        {},
        'Give this class another name: registerSerializer(type, { name: "…", serialize, deserialize }).',
      );
    }
    register(ownName, callable);
  }
  entries.set(prototype, { type, serializer: serializer as unknown as Serializer, ownName });
}

/**
 * Removes the serializer of a class, if it has one.
 *
 * @example
 * ```ts
 * class Angle {}
 * deregisterSerializer(Angle);
 * ```
 */
export function deregisterSerializer(type: Class): void {
  const entry = entries.get(type?.prototype as object);
  if (entry === undefined) return;
  entries.delete(type.prototype as object);
  // The class of a module that was evaluated again may have the name now.
  if (entry.ownName !== null && findNamed(entry.ownName, null) === (type as unknown)) unregister(entry.ownName);
}

/** Whether objects with this prototype go by a serializer. */
export function isSerialized(prototype: object): boolean {
  if (entries.size === 0) return false;
  for (let at: object | null = prototype; at !== null; at = Object.getPrototypeOf(at) as object | null) {
    if (entries.has(at)) return true;
  }
  return false;
}

/** Returns the nearest serializer or reduce method of a value, its own or inherited; null if there is none. */
export function customOf(value: object): Entry | typeof REDUCE | null {
  const { size } = entries;
  if (size === 0) return typeof (value as { [REDUCE]?: unknown })[REDUCE] === "function" ? REDUCE : null;
  for (let at: object | null = value; at !== null; at = Object.getPrototypeOf(at) as object | null) {
    const entry = entries.get(at);
    if (entry !== undefined && at !== value) return entry;
    if (Object.hasOwn(at, REDUCE)) return REDUCE;
  }
  return null;
}

/** The serializer of a class, its own or inherited. */
export function serializerOf(type: Callable): Serializer | undefined {
  let at = (type as { prototype?: unknown }).prototype as object | null | undefined;
  for (; at !== null && at !== undefined; at = Object.getPrototypeOf(at) as object | null) {
    const entry = entries.get(at);
    if (entry !== undefined) return entry.serializer;
  }
  return undefined;
}
