import { noteGarbage } from "../../gc/thread.ts";
import { hashOf } from "../hash.ts";
import type { Key } from "../keys.ts";
import { KEY_BYTES } from "./cursor.ts";
import { countBeforeRank, countBelow, translate } from "./positions.ts";
import type { Table } from "./table.ts";
import type { ValueReader } from "./value-reader.ts";

/** The tables of one version of a collection: a base, and layers of changes. Each layer overrides those before it. */
export class Stack {
  readonly base: Table;
  readonly count: number;
  /** See `Layered`; 0 if no merge is postponed. */
  readonly retryAt: number;
  /** Set by `locate`: the index of the entry within the returned table. */
  item = 0;
  protected builtTables: readonly Table[];
  // Caches a run: the positions `[#runStart, #runEnd)` are consecutive items of one table. A scan rarely leaves it.
  #runTable: Table;
  #runStart = 0;
  #runEnd = 0;
  #runShift = 0;

  /** `count` is for a subclass that has further changes. */
  constructor(tables: readonly Table[], retryAt = 0, count?: number) {
    this.builtTables = tables;
    this.retryAt = retryAt;
    this.base = this.#runTable = tables[0]!;
    this.count = this.base.items.count;
    for (let i = 1; i < tables.length; i++) {
      const layer = tables[i]!;
      layer.checkMemory();
      this.count += layer.positions.length - layer.removed.length;
    }
    if (count !== undefined) this.count = count;
  }

  get tables(): readonly Table[] {
    return this.builtTables;
  }

  get byteLength(): number {
    return this.tables.reduce((sum, table) => sum + table.byteLength, 0);
  }

  /** Returns a reader at the key's value, or null if the key is missing. */
  find(key: Key): ValueReader | null {
    // Callers usually create a key for each lookup.
    noteGarbage(KEY_BYTES);
    const { base } = this;
    if (this.tables.length === 1) return base.find(key);
    const table = this.search(key);
    return table === null || table.isAtTombstone() ? null : table.reader;
  }

  /** Returns the last table that has an entry or a tombstone for the key, with its reader after the key. */
  search(key: Key): Table | null {
    const { tables } = this;
    const { seed } = this.base;
    const hash = hashOf(key, seed);
    for (let i = tables.length - 1; i >= 0; i--) {
      const table = tables[i]!;
      const own = table.seed === seed ? hash : hashOf(key, table.seed);
      if (table.filter?.mayHave(own) === false) continue;
      if (table.find(key, own) !== null) return table;
    }
    return null;
  }

  /** Returns the position of a key, or -1. It is slow for a sorted base, whose bytes are in the order of insertion. */
  positionOf(key: Key): number {
    const table = this.search(key);
    if (table === null || table.isAtTombstone()) return -1;
    const { tables } = this;
    const level = tables.lastIndexOf(table);
    const item = table.foundItem();
    let position = level === 0 ? item : (tables[level]!.positions[item] ?? -1);
    for (let i = level + 1; i < tables.length && position >= 0; i++)
      position = translate(position, tables[i]!.removed, tables[i]!.positions);
    return position >= 0 && position < this.count ? position : this.fail();
  }

  /** Returns a reader at the start of the entry at a position, which must exist. */
  open(position: number): ValueReader {
    const { reader, items } = this.locate(position);
    reader.open(items, this.item);
    return reader;
  }

  /** Returns the table that has the entry at a position, and sets `item` to its number there. */
  locate(position: number): Table {
    if (!(position >= this.#runStart && position < this.#runEnd)) this.#findRun(position);
    this.item = position + this.#runShift;
    return this.#runTable;
  }

  #findRun(position: number): void {
    // Walk down the layers. `p` is the entry's position at the current level. `before` and `after` count its neighbors
    // in the run, which ends wherever a layer inserts or removes an entry.
    let before = position;
    let after = this.count - position - 1;
    let p = position;
    let table = this.base;
    for (let i = this.tables.length - 1; i > 0; i--) {
      const { positions, removed, isLayer } = this.tables[i]!;
      // A layer can be released before the base, which later versions share.
      this.tables[i]!.checkMemory();
      const own = countBelow(positions, p);
      if (positions[own] === p) {
        [table, p] = [this.tables[i]!, own];
        // The entries of a slice are consecutive.
        before = isLayer ? 0 : Math.min(before, own);
        after = isLayer ? 0 : Math.min(after, positions.length - own - 1);
        break;
      }
      if (own > 0) before = Math.min(before, p - positions[own - 1]! - 1);
      if (own < positions.length) after = Math.min(after, positions[own]! - p - 1);
      const gone = countBeforeRank(removed, p - own);
      p += gone - own;
      if (gone > 0) before = Math.min(before, p - removed[gone - 1]! - 1);
      if (gone < removed.length) after = Math.min(after, removed[gone]! - p - 1);
    }
    if (!(before >= 0 && after >= 0 && p - before >= 0 && p + after < table.items.count)) this.fail();
    this.#runTable = table;
    this.#runStart = position - before;
    this.#runEnd = position + after + 1;
    this.#runShift = p - position;
  }

  /** @throws if a table's memory has been released */
  checkMemory(): void {
    for (const table of this.builtTables) table.checkMemory();
  }

  /** @throws DecodeError, unless the reason is that its memory was released */
  fail(): never {
    this.checkMemory();
    return this.base.reader.fail("the positions in its layers don't match its entries");
  }
}
