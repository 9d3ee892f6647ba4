import type { InspectOptions } from "node:util";
import { InvalidArgumentError } from "../base/errors.ts";
import { DECODES_LAZILY, REDUCE, VIEW_FIELDS, type ViewFields } from "../codec/classes/serializers.ts";
import type { EncodeContext } from "../codec/context.ts";
import type { DecoderOptions } from "../codec/decoder.ts";
import { REDUCE_FOR_STORE } from "../codec/wire/parts.ts";
import { contentsProperty, INSPECT, inspectEntries } from "./inspect.ts";
import { listJson } from "./json.ts";
import { arrayIndexOf, follow, GET_IN, type PathIn, type Step, type ValueAt } from "./path.ts";
import { ENTRIES, Entries, type Source, WHOLE } from "./read/entries.ts";
import { asyncIterable, iterable, mapperOf, type Stream } from "./source.ts";
import { exportedLayout, storedLayout } from "./versions/stored.ts";
import { Builder } from "./write/builder.ts";

const CONTENTS = contentsProperty("SharedList", (list: SharedList) => list.slice());

/**
 * An immutable list that every process reads in place. A read decodes one element, or one field of it, and returns a
 * new ordinary value each time.
 *
 * Reads throw a DecodeError if the bytes are damaged, or an element's class is unknown.
 *
 * @example
 * ```ts
 * const orders = await store.get(store.put(SharedList.from([{ price: 3 }, { price: 4 }])));
 * console.log(orders.column("price").reduce((sum, price) => sum + price, 0)); // 7
 * ```
 */
export class SharedList<T = unknown> implements Iterable<T> {
  /** @internal */
  static readonly [DECODES_LAZILY] = true;
  /** The number of elements. */
  readonly length: number;
  readonly #entries: Entries;

  private constructor(source: Source, options?: DecoderOptions) {
    this.#entries = new Entries("SharedList", source, options);
    this.length = this.#entries.count;
    Object.defineProperty(this, "contents", CONTENTS);
  }

  /**
   * Builds a list. Elements are encoded immediately, so later changes to them don't affect the list. As in
   * `Array.from`, `map` converts each element first.
   *
   * @throws InvalidArgumentError if `elements` is not iterable; EncodeError if an element can't be encoded.
   * @example `const orders = SharedList.from([{ price: 3 }, { price: 4 }]);`
   */
  static from<T, U>(elements: Iterable<T>, map: (element: T, index: number) => U, thisArg?: unknown): SharedList<U>;
  static from<T>(elements: Iterable<T>): SharedList<T>;
  static from(elements: unknown, map?: unknown, thisArg?: unknown): SharedList {
    const convert = mapperOf(map, thisArg);
    const builder = new Builder();
    for (const element of iterable(elements)) builder.addElement(convert ? convert(element) : element);
    return new SharedList(builder.finishList());
  }

  /**
   * Like `from`, for a stream. Each element is encoded as it arrives, so they are never in the heap together. The
   * results of `map` are awaited.
   *
   * @throws (rejects) as `from`, and with any error of the stream.
   * @example `const orders = await SharedList.fromAsync((async function* () { yield { price: 3 }; })());`
   */
  static fromAsync<T, U>(
    elements: Stream<T>,
    map: (element: T, index: number) => U,
    thisArg?: unknown,
  ): Promise<SharedList<Awaited<U>>>;
  static fromAsync<T>(elements: Stream<T>): Promise<SharedList<T>>;
  static async fromAsync(elements: unknown, map?: unknown, thisArg?: unknown): Promise<SharedList> {
    const convert = mapperOf(map, thisArg);
    const builder = new Builder();
    for await (const element of asyncIterable(elements)) builder.addElement(convert ? await convert(element) : element);
    return new SharedList(builder.finishList());
  }

  /** The size of the list's data in bytes, which is about what it takes in a store. */
  get byteLength(): number {
    return this.#entries.stack.byteLength;
  }

  /**
   * Decodes an element. A negative index counts from the end. Returns undefined if there is no such element.
   *
   * @example `SharedList.from(["a", "b"]).at(-1) // "b"`
   */
  at(index: number): T | undefined {
    return this.#valueAt(index, WHOLE) as T | undefined;
  }

  /**
   * Decodes one part of an element. Each step is a property name, an index, or a key of a nested map. Returns undefined
   * if the element or any step is missing.
   *
   * @example `SharedList.from([{ tags: ["red"] }]).getIn(0, "tags", 0) // "red"`
   */
  getIn<const P extends readonly Step[]>(index: number, ...path: PathIn<T, P>): ValueAt<T, P> | undefined {
    return this.#valueAt(index, path) as ValueAt<T, P> | undefined;
  }

  /**
   * Decodes some elements into an array. The arguments are those of `Array.prototype.slice`.
   *
   * @example `SharedList.from(["a", "b", "c"]).slice(1) // ["b", "c"]`
   */
  slice(start = 0, end: number = this.length): T[] {
    const clamp = (index: number) => Math.min(Math.max(this.#resolve(index), 0), this.length);
    return this.#entries
      .each(position => this.#entries.elementAt(position, WHOLE) as T, clamp(start), clamp(end))
      .toArray();
  }

  /**
   * Iterates over one part of every element, without decoding the rest. Yields undefined where the part is missing.
   *
   * @example `[...SharedList.from([{ price: { net: 3 } }]).column("price", "net")] // [3]`
   */
  column<const P extends readonly Step[]>(...path: PathIn<T, P>): ArrayIterator<ValueAt<T, P>> {
    return this.#entries.each(position => this.#entries.elementAt(position, path) as ValueAt<T, P>);
  }

  /**
   * Iterates over the elements, decoding one at a time.
   *
   * @example `SharedList.from([1, 2, 3]).values().find(n => n > 1) // 2`
   */
  values(): ArrayIterator<T> {
    return this.#entries.each(position => this.#entries.elementAt(position, WHOLE) as T);
  }

  [Symbol.iterator](): ArrayIterator<T> {
    return this.values();
  }

  /**
   * Decodes all elements, so that `JSON.stringify` writes the list as an array, in the form that `plasmid get` prints.
   * Called directly, without the key that `JSON.stringify` passes, it is the same as `slice()`.
   *
   * @throws TypeError if an element contains itself.
   * @example `JSON.stringify(SharedList.from([1, 2])) // "[1,2]"`
   */
  toJSON(key: string): unknown[];
  toJSON(): T[];
  toJSON(key?: string): unknown[] {
    return key === undefined ? this.slice() : listJson(this);
  }

  /** Converts an index as the methods of Array do. The result may be out of range. */
  #resolve(index: number): number {
    const integer = Math.trunc(index) || 0;
    return integer < 0 ? integer + this.length : integer;
  }

  #valueAt(index: number, path: readonly Step[]): unknown {
    const position = this.#resolve(index);
    return position >= 0 && position < this.length ? this.#entries.elementAt(position, path) : undefined;
  }

  /** @internal */
  [GET_IN](step: Step, path: readonly Step[]): unknown {
    if (step === "length") return follow(this.length, path, 0);
    const position = arrayIndexOf(step);
    return position < this.length ? this.#entries.elementAt(position, path) : undefined;
  }

  /** @internal */
  get [ENTRIES](): Entries {
    return this.#entries;
  }

  /** @internal */
  [VIEW_FIELDS](): ViewFields[] {
    return [this.#entries.viewFields];
  }

  /** @internal */
  [REDUCE](): unknown {
    return [SharedList, [exportedLayout(this.#entries)]];
  }

  /** @internal */
  [REDUCE_FOR_STORE](encoder: EncodeContext): unknown {
    return [SharedList, [storedLayout(this.#entries, encoder)]];
  }

  /** @internal */
  [INSPECT](depth: number | null, options: InspectOptions): string {
    return inspectEntries(this.#entries, position => [this.at(position)], depth, options);
  }
}

const isIndex = (key: string | symbol) => typeof key === "string" && /^\d+$/.test(key);

// Throws at code that treats a list as an array, and would otherwise read `undefined`. This must run before the first
// list exists: JavaScriptCore would then switch every array in the process to slow storage.
Object.setPrototypeOf(
  SharedList.prototype,
  new Proxy(
    {},
    {
      has: (target, key) => isIndex(key) || key in target,
      get(target, key, list) {
        if (!isIndex(key)) return Reflect.get(target, key, list);
        throw new InvalidArgumentError(
          "a SharedList has no indexes",
          {},
          "use list.at(index), or list.slice() for an array",
        );
      },
    },
  ),
);
