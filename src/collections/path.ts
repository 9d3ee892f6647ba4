import type { Key, ScalarKey } from "./keys.ts";

/** One step of a path for `getIn`: a property name, an array index, or a key of a nested map. */
export type Step = Key;

/** An array, typed array or SharedList. */
interface List<V> {
  readonly length: number;
  at(index: number): V | undefined;
}

/** The keys of `T` that are not methods, which a path can't read. */
type DataKeyOf<T> = keyof {
  [K in keyof T as unknown extends T[K] ? K : T[K] extends (...args: never) => unknown ? never : K]: 0;
};

/** `undefined` if `S` only matches an index signature of `T`, and so may be missing. */
type IfIndexed<T, S extends ScalarKey> = string extends keyof T
  ? undefined
  : `${S}` extends keyof T
    ? never
    : number extends keyof T
      ? undefined
      : never;

type StepsOf<T> = unknown extends T
  ? Step
  : T extends ReadonlyMap<infer K, unknown>
    ? K extends readonly ScalarKey[]
      ? Readonly<K>
      : K & ScalarKey
    : T extends object
      ? T extends List<unknown>
        ? number | "length"
        : string extends keyof T
          ? string | number
          : DataKeyOf<T> & ScalarKey
      : never;

type ChildOf<T, S> = unknown extends T
  ? T
  : T extends ReadonlyMap<unknown, infer V>
    ? V | undefined
    : S extends keyof T
      ? T[S] | IfIndexed<T, S & ScalarKey>
      : T extends List<infer V>
        ? V | undefined
        : string extends keyof T
          ? T[string & keyof T] | undefined
          : undefined;

/** The type of the part of a `T` that the path `P` leads to. */
export type ValueAt<T, P extends readonly Step[]> = P extends readonly []
  ? T
  : P extends readonly [infer S, ...infer Rest extends readonly Step[]]
    ? ValueAt<ChildOf<T, S>, Rest>
    : unknown;

/** `P` with its first invalid step replaced by the valid ones, which is what the compiler then suggests. */
type Corrected<T, P> = P extends readonly [infer S, ...infer Rest]
  ? S extends StepsOf<T>
    ? readonly [S, ...Corrected<ChildOf<T, S>, Rest>]
    : readonly [StepsOf<T>, ...Step[]]
  : readonly Step[];

/** The path `P` if a `T` has it. Otherwise, a type that rejects its first wrong step. */
export type PathIn<T, P extends readonly Step[]> = P extends Corrected<T, P> ? P : Corrected<T, P>;

/** The method through which a path continues into a nested collection. Shared by all copies of the package. */
export const GET_IN: unique symbol = Symbol.for("plasmid.getIn");

interface Nested {
  [GET_IN](step: Step, path: readonly Step[]): unknown;
}

/** Follows `path` from index `start` through a value that is already decoded. */
export function follow(value: unknown, path: readonly Step[], start: number): unknown {
  for (let i = start; i < path.length; i++) {
    if (typeof value !== "object" || value === null) return undefined;
    if (GET_IN in value) return (value as Nested)[GET_IN](path[i]!, path.slice(i + 1));
    value = value instanceof Map ? value.get(path[i]) : propertyOf(value, String(path[i]));
  }
  return value;
}

/** Reads an own property or a class's getter, such as a URL's `host`, but not methods, `constructor` or `__proto__`. */
function propertyOf(object: object, name: string): unknown {
  const value = (object as Record<string, unknown>)[name];
  if (Object.hasOwn(object, name)) return value;
  return typeof value === "function" || name in Object.prototype ? undefined : value;
}

/** Returns the array index that a step names as a property, or NaN. */
export function arrayIndexOf(step: Step): number {
  const index = Number(step);
  const isCanonical = typeof step === "number" || String(index) === String(step);
  return isCanonical && Number.isInteger(index) && index >= 0 ? index : Number.NaN;
}
