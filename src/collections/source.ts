import { checkFunction, checkOptions, isCount, showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";

/** The options for building a SharedMap or SharedSet. */
export interface CollectionOptions {
  /**
   * Iterates in key order, and enables `range`, `floor` and the other ordered queries. Numbers and BigInts come first, by
   * value; then NaN; then strings, in the order of `<`; then arrays, element by element. Default: false, which keeps the
   * order of insertion.
   */
  sorted?: boolean;
}

/** What `for await` accepts. */
export type Stream<T> = AsyncIterable<T> | Iterable<T | PromiseLike<T>>;

const OPTION_NAMES = new OptionNames<CollectionOptions>("A collection", { sorted: "boolean" });

export function isSorted(options: CollectionOptions | undefined): boolean {
  if (typeof options === "function") {
    const advice = "convert the source first, as in from(source.values().map(convert))";
    throw new InvalidArgumentError("the second argument of a map or set is its options, not a function", {}, advice);
  }
  checkOptions(options, "{ sorted: true }", OPTION_NAMES);
  return options?.sorted ?? false;
}

/** Returns a function that calls `map` as `Array.from` does, or undefined if there is nothing to call. */
export function mapperOf(map: unknown, thisArg: unknown): ((element: unknown) => unknown) | undefined {
  let index = 0;
  if (typeof map === "function") return element => map.call(thisArg, element, index++);
  // `arrays.map(SharedList.from)` passes an index.
  if (map !== undefined && map !== null && !isCount(map)) checkFunction(map, "the second argument of a SharedList");
  return undefined;
}

/** Returns the argument of `from`. @throws InvalidArgumentError if it is not iterable */
export function iterable(source: unknown): Iterable<unknown> {
  if (hasMethod(source, Symbol.iterator)) return source as Iterable<unknown>;
  const advice = hasMethod(source, Symbol.asyncIterator) ? "use fromAsync" : "pass an array or another iterable";
  throw new InvalidArgumentError(`cannot build a collection from ${showValue(source)}`, {}, advice);
}

/** Returns the argument of `with` or `without`. @throws InvalidArgumentError if it is a string, or is not iterable */
export function changes(source: unknown, method: "with" | "without", example: string): Iterable<unknown> {
  if (typeof source !== "string" && hasMethod(source, Symbol.iterator)) return source as Iterable<unknown>;
  const advice = `pass an array or another iterable, as in ${method}(${example})`;
  throw new InvalidArgumentError(`${method}() was given ${showValue(source)}`, {}, advice);
}

/** Returns the argument of `fromAsync`. @throws InvalidArgumentError if it is not iterable */
export function asyncIterable(source: unknown): AsyncIterable<unknown> | Iterable<unknown> {
  return hasMethod(source, Symbol.asyncIterator) ? (source as AsyncIterable<unknown>) : iterable(source);
}

/** Converts a plain object to its entries. Returns any other source as it is. */
export function entriesOf(source: unknown): unknown {
  if (typeof source !== "object" || source === null) return source;
  if (hasMethod(source, Symbol.iterator) || hasMethod(source, Symbol.asyncIterator)) return source;
  const prototype = Object.getPrototypeOf(source) as object | null;
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return source;
  return Object.keys(source)
    .values()
    .map(key => [key, (source as Record<string, unknown>)[key]]);
}

function hasMethod(value: unknown, key: symbol): boolean {
  return typeof (value as Record<symbol, unknown> | null | undefined)?.[key] === "function";
}
