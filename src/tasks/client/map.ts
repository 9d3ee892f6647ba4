/** The options of `map` and `mapIterable`, and the two ways to read a `MapStream`. */

import { checkFunction, checkInteger, checkOptions, showValue } from "../../base/arguments.ts";
import { InvalidArgumentError, type PlasmidError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import type { Duration } from "../../base/units/duration.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import type { Output } from "./map-call.ts";
import type { MapSettings } from "./map-pool.ts";
import { type Items, isCollection, type Step } from "./map-source.ts";
import type { MapStream } from "./map-stream.ts";
import type { RefStream } from "./stream.ts";
import { checkSignal, normalizeTimeout } from "./submit-options.ts";
import type { BoundTask, IfSome, OrRef, Submitted, Task } from "./task.ts";

/** Options of `map`. */
export interface MapOptions<Item = unknown, Batch extends number | undefined = undefined> {
  /** How many small items travel to a worker together. It changes only the speed. Default: 1. */
  chunk?: number;
  /** Calls the function with arrays of this many items. Only the last is shorter. Default: with each item. */
  batch?: Batch;
  /**
   * Is called and awaited for an item that threw, crashed its process, timed out or could not be encoded. The item is then
   * left out, and the map goes on. An error of `onError` ends the map. Default: the first failure ends the map.
   */
  onError?(error: PlasmidError & { readonly index: number }, item: Item): unknown;
  /**
   * Cancels the whole `map` after this many milliseconds, or after a time like `"1m"`. For each item, use `with`.
   * Default: no timeout.
   */
  timeout?: Duration;
  /** Aborting this signal cancels the `map`. Default: none. */
  signal?: AbortSignal;
}

/** Options of `mapIterable`. */
export interface MapIterableOptions<
  Refs extends boolean = boolean,
  Item = unknown,
  Batch extends number | undefined = undefined,
> extends MapOptions<Item, Batch> {
  /** With false, yields the results as they finish. Default: true, which is the order of the items. */
  ordered?: boolean;
  /** Yields a ref to each result instead of its value. Default: false. */
  refs?: Refs;
}

/** What `map` and `mapIterable` call for each item: a task, or a method of an actor or a group. */
export type Mapper<T, A extends unknown[], R> =
  | Task<[T, ...A], R>
  | BoundTask<[T, ...A], R>
  | ((item: OrRef<T>, ...args: A) => ObjectRef<R> | Promise<R> | RefStream<R>);

/** An item of a map as a value or a ref, if the function takes a `T`. */
export type MapItem<T, Batch> = [Batch] extends [undefined]
  ? Submitted<[T]>[0]
  : T extends readonly (infer E)[]
    ? Submitted<[E]>[0]
    : never;

/** The items of a map. */
export type MapItems<T, Batch = undefined> = Iterable<MapItem<T, Batch>> | AsyncIterable<MapItem<T, Batch>>;

/** What `onError` gets, if the source yields `Item`. */
export type FailedItem<Item, Batch> = [Batch] extends [undefined] ? Item : Item[];

/** The option `args`. `Given` records whether it was passed. */
export type MapArguments<A extends unknown[], Given> = { args?: NoInfer<Readonly<Submitted<A>>> } & { args?: Given };

/** The type of `this` for a map, which turns a mistake into advice. */
export type MapCheck<A, Given> = IfSome<
  [Given, A],
  [undefined, [unknown, ...unknown[]]],
  "pass the other arguments as { args: [...] }",
  unknown
>;

export type AllMapOptions = MapIterableOptions<boolean, never, number> & { args?: readonly unknown[] };

const MAP_NAMES = { args: 1, chunk: 1, batch: 1, onError: 1, timeout: 1, signal: 1 } as const;
const OPTION_NAMES = {
  map: new OptionNames<Omit<AllMapOptions, "ordered" | "refs">>("map", MAP_NAMES),
  mapIterable: new OptionNames<AllMapOptions>("mapIterable", { ...MAP_NAMES, ordered: "boolean", refs: "boolean" }),
};

/** Validates the items and options of a map. The signals in `bound` also cancel it. @throws InvalidArgumentError */
export function checkMap(
  method: keyof typeof OPTION_NAMES,
  name: string,
  items: Items,
  options: AllMapOptions | undefined,
  bound: readonly (AbortSignal | undefined)[],
): MapSettings {
  const list = items as Partial<Iterable<unknown> & AsyncIterable<unknown>> | undefined;
  if (typeof (list?.[Symbol.asyncIterator] ?? list?.[Symbol.iterator]) !== "function")
    throw new InvalidArgumentError(`the items are ${showValue(items)}`, {}, "pass an array or another iterable");
  checkOptions(options, "{ chunk: 16 }", OPTION_NAMES[method]);
  const chunk = options?.chunk ?? 1;
  if (chunk !== Infinity) checkInteger(chunk, "chunk", 1);
  const [batch, onError] = [options?.batch ?? undefined, options?.onError ?? undefined];
  if (batch !== undefined) checkInteger(batch, "batch", 1);
  if (onError !== undefined) checkFunction(onError, "onError", {});
  const signals = [...bound, options?.signal].filter(signal => signal !== undefined);
  for (const signal of signals) checkSignal(signal);
  const args = options?.args ?? [];
  if (!Array.isArray(args))
    throw new InvalidArgumentError("args is not an array", {}, "write { args: [first, second] }");
  const isCollected = method === "map";
  return {
    name,
    args,
    chunk,
    batch,
    timeoutMs: normalizeTimeout(options),
    signal: signals.length > 1 ? AbortSignal.any(signals) : signals[0],
    onError,
    isCollection: isCollection(items),
    isCollected,
    isOrdered: !isCollected && options?.ordered !== false,
    yieldsRefs: !isCollected && options?.refs === true,
  };
}

/** Returns all results in the order of the items. It takes them as they finish, so a slow item holds up no others. */
export async function collect(stream: MapStream): Promise<unknown[]> {
  const byCall: unknown[][] = [];
  for (;;) {
    let step = stream.read();
    if (step instanceof Promise) step = await step;
    step?.ack?.();
    if (step === undefined || step.isError) return await finish(stream, step).then(() => byCall.flat());
    const { number } = (step as Output).call;
    byCall[number] ??= [];
    byCall[number].push(step.value);
  }
}

/** Closes the source after the last step. Like a loop, it prefers the step's error to one from closing. */
async function finish(stream: MapStream, error: Step | undefined): Promise<void> {
  if (error === undefined) return void (await stream.close());
  await stream.close().catch(ignore);
  throw error.value;
}

/** What `mapIterable` returns. A generator would not do, because its `return` waits behind a pending `next`. */
export class MapIterator implements AsyncGenerator<unknown, void> {
  readonly #stream: MapStream;

  constructor(stream: MapStream) {
    this.#stream = stream;
  }

  /** Returns the stream behind an earlier stage, so that only the loop at the end acknowledges items and closes their source. */
  static streamOf(items: Items): MapStream | undefined {
    return items instanceof MapIterator ? items.#stream : undefined;
  }

  async next(): Promise<IteratorResult<unknown, void>> {
    let step = this.#stream.read();
    if (step instanceof Promise) step = await step;
    step?.ack?.();
    if (step !== undefined && !step.isError) return { done: false, value: step.value };
    await finish(this.#stream, step);
    return { done: true, value: undefined };
  }

  async return(): Promise<IteratorResult<unknown, void>> {
    await this.#stream.close();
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
