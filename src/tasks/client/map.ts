/** The options of `map` and `mapIterable`, and the two ways to read a `MapStream`. */

import { checkInteger, checkOptions, showValue } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import type { Duration } from "../../base/units/duration.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { MapSettings, MapStream } from "./map-stream.ts";
import { RefStream } from "./stream.ts";
import { checkSignal, normalizeTimeout } from "./submit-options.ts";
import type { BoundTask, IfSome, NoGenerator, OrRef, Submitted, Task } from "./task.ts";

/** Options of `map`. */
export interface MapOptions {
  /** Items per call. A call reads its items as one value, so they share the objects they have in common. Default: 1. */
  chunk?: number;
  /**
   * Cancels the whole `map` after this many milliseconds, or after a time like `"1m"`. For each call, use `with`.
   * Default: no timeout.
   */
  timeout?: Duration;
  /** Aborting this signal cancels the `map`. Default: none. */
  signal?: AbortSignal;
}

/** Options of `mapIterable`. */
export interface MapIterableOptions<Refs extends boolean = boolean> extends MapOptions {
  /** With false, yields the results as they finish. Default: true, which is the order of the items. */
  ordered?: boolean;
  /** Yields a ref to each result instead of its value. Each item then has a call of its own. Default: false. */
  refs?: Refs;
}

/** What `map` and `mapIterable` call for each item: a task, or a method of an actor or a group. */
export type Mapper<T, A extends unknown[], R> =
  Task<[T, ...A], R> | BoundTask<[T, ...A], R> | ((item: OrRef<T>, ...args: A) => ObjectRef<R> | Promise<R>);

/** The items of a map, each as a value or a ref. */
export type MapItems<T> = Iterable<Submitted<[T]>[0]> | AsyncIterable<Submitted<[T]>[0]>;

/** The option `args`. `Given` records whether it was passed. */
export type MapArguments<A extends unknown[], Given> = { args?: NoInfer<Readonly<Submitted<A>>> } & { args?: Given };

/** The type of `this` for a map, which turns a mistake into advice. */
export type MapCheck<R, A, Given> = NoGenerator<
  R,
  "pool.map cannot run a generator: call task.submit(item) for each item, or return an array"
> &
  IfSome<[Given, A], [undefined, [unknown, ...unknown[]]], "pass the other arguments as { args: [...] }", unknown>;

export type AllMapOptions = MapIterableOptions & { args?: readonly unknown[] };

const MAP_NAMES = { args: 1, chunk: 1, timeout: 1, signal: 1 } as const;
const OPTION_NAMES = {
  map: new OptionNames<Omit<AllMapOptions, "ordered" | "refs">>("map", MAP_NAMES),
  mapIterable: new OptionNames<AllMapOptions>("mapIterable", { ...MAP_NAMES, ordered: "boolean", refs: "boolean" }),
};

/** Validates the items and options of a map. The signals in `bound` also cancel it. @throws InvalidArgumentError */
export function checkMap(
  method: keyof typeof OPTION_NAMES,
  items: unknown,
  options: AllMapOptions | undefined,
  bound: readonly (AbortSignal | undefined)[],
): MapSettings {
  const list = items as Partial<Iterable<unknown> & AsyncIterable<unknown>> | undefined;
  if (typeof (list?.[Symbol.asyncIterator] ?? list?.[Symbol.iterator]) !== "function")
    throw new InvalidArgumentError(`the items are ${showValue(items)}`, {}, "pass an array or another iterable");
  checkOptions(options, "{ chunk: 16 }", OPTION_NAMES[method]);
  const chunk = options?.chunk ?? 1;
  if (chunk !== Infinity) checkInteger(chunk, "chunk", 1);
  const signals = [...bound, options?.signal].filter(signal => signal !== undefined);
  for (const signal of signals) checkSignal(signal);
  const args = options?.args ?? [];
  if (!Array.isArray(args))
    throw new InvalidArgumentError("args is not an array", {}, "write { args: [first, second] }");
  const isCollected = method === "map";
  const yieldsRefs = !isCollected && options?.refs === true;
  return {
    args,
    chunk: yieldsRefs ? 1 : chunk,
    timeoutMs: normalizeTimeout(options),
    signal: signals.length > 1 ? AbortSignal.any(signals) : signals[0],
    isCollected,
    isOrdered: !isCollected && options?.ordered !== false,
    yieldsRefs,
    // Other code has seen the refs of any other source, and may still use them.
    ownsItems: items instanceof RefStream || (items instanceof MapIterator && items.yieldsRefs),
  };
}

/** Returns all results in the order of the items. It takes them as they finish, so a slow item holds up no others. */
export async function collect(stream: MapStream): Promise<unknown[]> {
  const chunks: unknown[][] = [];
  for (;;) {
    const chunk = stream.take();
    if (chunk !== undefined) chunks[chunk.number] = chunk.values;
    else if (!(await stream.waitForMore())) return chunks.flat();
  }
}

/** What `mapIterable` returns. A generator would not do, because its `return` waits behind a pending `next`. */
export class MapIterator implements AsyncGenerator<unknown, void> {
  readonly yieldsRefs: boolean;
  #start: (() => MapStream) | undefined;
  #stream: MapStream | undefined;
  /** The rest of the current chunk, in reverse order. */
  #values: unknown[] = [];
  /** Set while a `next` waits. Later ones wait behind it, so that they settle in order. */
  #last: Promise<unknown> | undefined;

  /** The refs that the map was given, until it ends. */
  readonly #holds: Disposable;

  constructor(start: () => MapStream, yieldsRefs: boolean, holds: Disposable) {
    this.#holds = holds;
    this.#start = start;
    this.yieldsRefs = yieldsRefs;
  }

  next(): Promise<IteratorResult<unknown, void>> {
    const read = () => this.#read();
    const result = this.#last?.then(read) ?? read();
    const forget = (step?: IteratorResult<unknown, void>) => {
      if (this.#last === last) this.#last = undefined;
      if (step?.done !== false) this.#holds[Symbol.dispose]();
    };
    const last: Promise<unknown> = result.then(forget, () => forget());
    this.#last = last;
    return result;
  }

  async #read(): Promise<IteratorResult<unknown, void>> {
    const start = this.#start;
    this.#start = undefined;
    this.#stream ??= start?.();
    const stream = this.#stream;
    if (stream?.isAborted) this.#values = [];
    while (this.#values.length === 0) {
      const chunk = stream?.take();
      if (chunk !== undefined) this.#values = chunk.values.reverse();
      else if (!(await stream?.deliver(stream.waitForMore()))) return { done: true, value: undefined };
    }
    return { done: false, value: this.#values.pop() };
  }

  async return(): Promise<IteratorResult<unknown, void>> {
    this.#start = undefined;
    this.#values = [];
    this.#holds[Symbol.dispose]();
    await this.#stream?.close();
    return { done: true, value: undefined };
  }

  async throw(error: unknown): Promise<never> {
    await this.return();
    throw error;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
