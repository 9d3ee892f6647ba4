// Builds layered collections without a store, which would copy a small one, and merge its layers.
import { readdirSync, readFileSync } from "node:fs";
import { REDUCE } from "../../src/codec/classes/serializers.ts";
import { encode } from "../../src/codec/index.ts";
import { REFERENCE_MARK } from "../../src/codec/wire/constants.ts";
import { enclose } from "../../src/codec/wire/envelope.ts";
import type { Layout } from "../../src/collections/format.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { ENTRIES, type Entries } from "../../src/collections/read/entries.ts";
import type { Store } from "../../src/index.ts";

/** Returns the tables of a base, and of one layer for each change that has an effect. */
export function layersOf<C extends { [ENTRIES]: Entries }>(base: C, ...changes: ((old: C) => C)[]): Layout[] {
  const last = changes.reduce((old, change) => {
    // `with` and `without` don't merge the tables that a store has.
    for (const table of old[ENTRIES].stack.tables) table.stores = ["some store"];
    return change(old);
  }, base);
  return last[ENTRIES].stack.tables.map(({ layout }) => layout);
}

/** Returns a value that is encoded as a collection of this class with these parts. */
export function withParts(type: unknown, parts: unknown): object {
  return { [REDUCE]: () => [type, [{ version: 2, parts }]] };
}

/** Returns the message of a stored collection whose parts are its first `count` references. */
export function envelopeFor(type: unknown, count: number): Uint8Array {
  const refs = Array.from({ length: count }, (_, index) => ({ [REFERENCE_MARK]: true, index }));
  const references = { index: (ref: object) => (ref as { index: number }).index };
  return enclose(encode(withParts(type, refs), { references }), [...refs.keys()]);
}

/** A stored collection as it was once written. See "Test vectors" in docs/internals/format.md. */
export interface LayeredVector {
  readonly name: string;
  readonly bytes: string;
  readonly parts: readonly string[];
  readonly contents: readonly unknown[];
  readonly absent: readonly unknown[];
}

export function layeredVectors(): LayeredVector[] {
  const directory = new URL("../codec/vectors/v3/", import.meta.url);
  return readdirSync(directory)
    .sort()
    .map(file => JSON.parse(readFileSync(new URL(file, directory), "utf8")) as LayeredVector);
}

/**
 * Puts a map under the name "fragmented" into a new store that has no range for a copy of it. Its version has slices, a layer, a
 * tail and a dead ref. Returns the store and the entries that are not refs.
 */
export function fragmentedMap(open: (capacity: number) => Store): [Store, [string, number][]] {
  const model = new Map(Array.from({ length: 60_000 }, (_, i) => [`key ${i}`, i]));
  const { byteLength } = SharedMap.from(model);
  const store = open(Math.ceil(2.9 * byteLength));
  const [gap, photo] = [store.put(new Uint8Array(Math.ceil(0.95 * byteLength))), store.put("photo")];
  store
    .put(SharedMap.from<string, unknown>([["photo", photo], ...model]), { name: "fragmented", pin: "name" })
    [Symbol.dispose]();
  for (const ref of [gap, photo]) store.free(ref);
  for (let i = 0; i < 40; i++) {
    const key = `key ${i * 1499}`;
    store.update<SharedMap>("fragmented", old => (i % 2 === 0 ? old!.without([key]) : old!.with([[key, -i]])));
    i % 2 === 0 ? model.delete(key) : model.set(key, -i);
  }
  const { tables } = store.peek<SharedMap>("fragmented")![ENTRIES].stack;
  if (!tables[1]!.layout.slice || !tables.at(-1)!.isSmallLayer) throw new Error("the map lacks slices or a tail");
  return [store, [...model]];
}
