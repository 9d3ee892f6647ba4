// Builds layered collections without a store, which would copy a small one, and merge its layers.
import { readdirSync, readFileSync } from "node:fs";
import { REDUCE } from "../../src/codec/classes/serializers.ts";
import { encode } from "../../src/codec/index.ts";
import { REFERENCE_MARK } from "../../src/codec/wire/constants.ts";
import { enclose } from "../../src/codec/wire/envelope.ts";
import type { Layout } from "../../src/collections/format.ts";
import { ENTRIES, type Entries } from "../../src/collections/read/entries.ts";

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
