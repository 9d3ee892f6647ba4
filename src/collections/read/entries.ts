import { throwPrivateConstructor } from "../../base/arguments.ts";
import type { DecoderOptions } from "../../codec/decoder.ts";
import { withPath } from "../../codec/wire/errors.ts";
import { noteGarbage } from "../../engine/gc-pacing.ts";
import type { Layout } from "../format.ts";
import { CHUNK_MASK, firstSlot, hashOf, MISMATCH_COST, PROBE_BUDGET, tagOf } from "../hash.ts";
import { isKey, type Key, pathOfKey } from "../keys.ts";
import type { Step } from "../path.ts";
import { failReleased, Items, KEY_BYTES } from "./cursor.ts";
import { layoutProblem } from "./layout.ts";
import { PositionIterator } from "./position-iterator.ts";
import { ValueReader } from "./value-reader.ts";

export type CollectionName = "SharedMap" | "SharedSet" | "SharedList";

/** The path to a whole value. */
export const WHOLE: readonly Step[] = [];
const NO_INDEX = new Int32Array(2);

/** Finds and decodes the entries of a collection, by position or by key. */
export class Entries {
  readonly name: CollectionName;
  readonly layout: Layout;
  readonly count: number;
  readonly #items: Items;
  readonly #index: Int32Array;
  readonly #seed: number;
  readonly #reader: ValueReader;

  constructor(name: CollectionName, layout: Layout, options: DecoderOptions | undefined) {
    if (layout?.version === undefined) throwPrivateConstructor(`use ${name}.from(…)`);
    const problem = layoutProblem(layout, name !== "SharedList");
    if (problem !== null) throw new Error(`a ${name} can't be read: ${problem}`);
    this.name = name;
    this.layout = layout;
    this.#items = new Items(layout.entries);
    this.count = this.#items.count;
    this.#index = layout.index ?? NO_INDEX;
    this.#seed = layout.seed ?? 0;
    this.#reader = new ValueReader(layout, options);
  }

  get sorted(): boolean {
    return this.layout.sorted === true;
  }

  /** Whether a key exists. If it does, the reader is left at its value. */
  find(key: unknown): boolean {
    if (!isKey(key)) return false;
    const index = this.#index;
    if (index.length === 0) failReleased();
    // Callers usually create a key for each lookup.
    noteGarbage(KEY_BYTES);
    const hash = hashOf(key, this.#seed);
    const tag = tagOf(hash);
    let slot = firstSlot(hash, index.length);
    for (let budget = PROBE_BUDGET; budget > 0; budget--) {
      const word = index[slot + 1]!;
      if (word === 0) break;
      if ((word & ~CHUNK_MASK) === tag) {
        this.#reader.openAt(this.#items, word & CHUNK_MASK, index[slot]! >>> 0);
        if (this.#reader.matchKey(key)) return true;
        budget -= MISMATCH_COST;
      }
      slot = slot + 2 === index.length ? 0 : slot + 2;
    }
    return false;
  }

  /** Decodes the key at a position, and leaves the reader at its value. */
  keyAt(position: number): Key {
    this.#reader.open(this.#items, position);
    return this.#reader.readKey();
  }

  /** Decodes a part of a key's value. Returns undefined if the key is missing. */
  get(key: unknown, path: readonly Step[]): unknown {
    try {
      return this.find(key) ? this.#reader.readAt(path) : undefined;
    } catch (error) {
      throw withPath(error, "$", pathOfKey(key));
    }
  }

  /** Decodes the key and value at a position of a map. */
  entryAt(position: number): [Key, unknown] {
    const key = this.keyAt(position);
    try {
      return [key, this.#reader.readAt(WHOLE)];
    } catch (error) {
      throw withPath(error, "$", pathOfKey(key));
    }
  }

  /** Decodes a part of an element of a list. */
  elementAt(position: number, path: readonly Step[]): unknown {
    try {
      this.#reader.open(this.#items, position);
      return this.#reader.readAt(path);
    } catch (error) {
      throw withPath(error, "$", `$[${position}]`);
    }
  }

  /** Yields `read(position)` for each position from `start` up to `end`. */
  each<T>(read: (position: number) => T, start = 0, end = this.count): PositionIterator<T> {
    return new PositionIterator(read, start, end);
  }
}
