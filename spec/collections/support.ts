import "../support/code-budget.ts";
import { runSteps } from "../../src/base/async/steps.ts";
import { REDUCE } from "../../src/codec/classes/serializers.ts";
import { decode, encode, register } from "../../src/codec/index.ts";
import type { Layout } from "../../src/collections/format.ts";
import { type Key, SharedList } from "../../src/collections/index.ts";
import { ENTRIES, type Entries } from "../../src/collections/read/entries.ts";
import { USES_BEFORE_INLINING } from "../../src/collections/read/shape.ts";
import { keysOf } from "../../src/collections/write/builder.ts";
import { Merger, materialize } from "../../src/collections/write/merger.ts";
import { bigint, number, text } from "../codec/values.ts";
import fc from "../support/fast-check.ts";

/** Keys of every kind. The small ones repeat often, and collide across types: 1, 1n and "1". */
export const key: fc.Arbitrary<Key> = fc.oneof(
  text,
  number,
  bigint,
  fc.integer({ min: -1, max: 3 }).chain(n => fc.constantFrom<Key>(n, BigInt(n), String(n))),
  fc.string({ unit: fc.constantFrom("a", "b", "é", "\uffff", "😀"), maxLength: 3 }),
);

/** Returns a value as another process would read it. */
export function copyOf<T>(value: T): T {
  return decode(encode(value)) as T;
}

export function layoutOf(collection: object): Layout {
  return (collection as { [REDUCE](): [unknown, [Layout]] })[REDUCE]()[1][0];
}

export function product(i: number) {
  return {
    sku: `sku-${i}`,
    category: ["tools", "garden", "kitchen"][i % 3]!,
    price: { net: i / 4, currency: "EUR" },
    tags: ["new", "sale"].slice(0, i % 3),
    added: new Date(i * 1000),
  };
}

export type Product = ReturnType<typeof product>;

export function* products(count: number): Generator<[string, Product]> {
  for (let i = 0; i < count; i++) yield [`sku-${i}`, product(i)];
}

/** Warms up the shapes of `value`. Later collections with those shapes use inlined code from their 50th read on. */
export function inlineShapesOf(value: unknown): void {
  const list = SharedList.from([value, value]);
  for (let i = 0; i < USES_BEFORE_INLINING; i++) list.at(1);
}

/** Copies the entries of some maps or sets into a new one. As in a Map, a key keeps its first position and last value. */
export function merge(sources: readonly Layout[], isCopied = (_item: number) => true): Layout {
  const merger = new Merger();
  const copies = new Map<Key, () => void>();
  for (const source of sources) {
    const [copy, keys] = [merger.copierFrom(source), keysOf(source.entries)];
    for (let item = 0; item < keys.count; item++) if (isCopied(item)) copies.set(keys.keyAt(item), () => copy(item));
  }
  for (const copy of copies.values()) copy();
  return runSteps(materialize(runSteps(merger.finish(1))!));
}

export function order(i: number) {
  return { id: i, customer: `c-${i}`, net: i / 4, created: new Date(i), updated: new Date(i), tags: [], notes: [] };
}

export class Order {
  declare readonly net: number;
  get total(): number {
    // A mutated row can have a value of any type here.
    return typeof this.net === "number" ? this.net * 2 : Number.NaN;
  }
}
register("spec.collections.Order", Order);

/** The rows that version 1 embeds as messages. */
export const ROWS = {
  "rows without a prototype": (i: number): object => ({ __proto__: null, ...order(i) }),
  "class instances": (i: number): object => Object.assign(new Order(), order(i)),
  "rows that repeat a Date": (i: number): object => (one => ({ ...one, updated: one.created }))(order(i)),
  "rows that repeat an array": (i: number): object => (one => ({ ...one, notes: one.tags }))(order(i)),
};

const CONTAINERS: readonly (() => object)[] = [
  () => ({}),
  () => Object.create(null),
  () => new Order(),
  () => [],
  () => new Date(7),
  () => new Map(),
];
const LOCKS: readonly ((object: object) => unknown)[] = [
  ...Array(3).fill(() => {}),
  ...Array(3).fill(Object.freeze),
  Object.seal,
  Object.preventExtensions,
  object => Object.defineProperty(object, "hidden", { value: 1 }),
  object => Object.freeze(Object.defineProperty(object, Symbol.for("extra"), { value: 1 })),
];

/** Creates values from objects of every kind, which contain later ones any number of times, and rarely earlier ones. */
export const row: fc.Arbitrary<() => object> = fc
  .array(
    fc.record({
      create: fc.constantFrom(...CONTAINERS),
      lock: fc.constantFrom(...LOCKS),
      fields: fc.array(fc.tuple(fc.constantFrom("net", "b", "__proto__", "7"), fc.nat(12)), { maxLength: 4 }),
    }),
    { minLength: 1, maxLength: 6 },
  )
  .map(nodes => () => {
    const objects = nodes.map(({ create }) => create());
    for (const [i, object] of objects.entries()) {
      for (const [name, n] of nodes[i]!.fields) {
        const value = (name === "net" ? n : objects[n === 12 ? i >> 1 : i + 1 + (n >> 2)]) ?? `text ${n}`;
        const property = { value, writable: true, enumerable: true, configurable: true };
        if (Array.isArray(object)) object.push(value);
        else if (object instanceof Map) object.set(name, value);
        else if (!(object instanceof Date)) Object.defineProperty(object, name, property);
      }
      nodes[i]!.lock(object);
    }
    return objects[0]!;
  });
/** The number of tables that a lookup may probe: the base and its layers. */
export function tableCount(collection: { [ENTRIES]: Entries }): number {
  return collection[ENTRIES].stack.tables.length;
}
