// Which tables of a version are merged, and how. Merges copy encoded entries, so they need no classes.

import { translate } from "../read/positions.ts";
import { Stack } from "../read/stack.ts";
import type { Table } from "../read/table.ts";
import { KEYS_PER_STEP } from "../write/index-builder.ts";
import { TableWriter } from "./table-writer.ts";

/**
 * Each layer stays at least this many times as large as all later ones together. A higher ratio leaves fewer layers
 * for a lookup to probe, but copies each change more often.
 */
const LAYER_RATIO = 3;
/** Everything is merged once the layers exceed this share of the base's bytes, or hide this share of its entries. */
const MAX_CHANGED_SHARE = 1 / 6;

/** Returns the number of the first table to merge with all later ones, at least `min`. The last number means no merge. */
export function mergeStart({ tables, base }: Stack, min = 0): number {
  let start = tables.length - 1;
  let bytes = 0;
  let hidden = 0;
  for (let i = start; i >= Math.max(min, 1); i--) {
    if (tables[i]!.byteLength < LAYER_RATIO * bytes) start = i;
    bytes += tables[i]!.byteLength;
    hidden += tables[i]!.removed.length;
  }
  const isDue = bytes > base.byteLength * MAX_CHANGED_SHARE || hidden > base.items.count * MAX_CHANGED_SHARE;
  return min === 0 && isDue ? 0 : start;
}

/** Returns the same version with the tables from number `start` on merged into one. Yields between steps. */
export function* merge(stack: Stack, start: number): Generator<void, Stack> {
  const table = start === 0 ? yield* mergeAll(stack) : yield* mergeLayers(stack, start);
  const merged = new Stack([...stack.tables.slice(0, start), table]);
  return merged.count === stack.count ? merged : stack.fail();
}

function* mergeAll(stack: Stack): Generator<void, Table> {
  const output = new TableWriter(stack);
  for (let position = 0; position < stack.count; position++) {
    output.copy(stack.locate(position), stack.item);
    if (isEndOfStep(position)) yield;
  }
  const table = yield* output.finish();
  table.stores = stack.base.stores;
  return table;
}

function* mergeLayers(stack: Stack, start: number): Generator<void, Table> {
  const { tables } = stack;
  const layers = tables.slice(start);
  const positions = new PositionList(layers.map(layer => layer.positions));
  const removed = new PositionList(layers.map(layer => layer.removed));
  for (let level = start; level < tables.length; level++) {
    const layer = tables[level]!;
    for (let item = 0; item < layer.positions.length; item++) {
      positions.add(stack.positionOfItem(level, item));
      if (isEndOfStep(item)) yield;
    }
    for (let i = 0; i < layer.removed.length; i++) {
      let position = layer.removed[i]!;
      for (let k = level - 1; k >= start && position >= 0; k--)
        position = translate(position, tables[k]!.positions, tables[k]!.removed);
      removed.add(position);
      if (isEndOfStep(i)) yield;
    }
  }
  const output = new TableWriter(stack);
  const own = positions.sorted();
  for (let i = 0; i < own.length; i++) {
    output.copy(stack.locate(own[i]!), stack.item);
    if (isEndOfStep(i)) yield;
  }
  // A tombstone is still needed if nothing overrides it, and the tables below have its key.
  const below = new Stack(tables.slice(0, start));
  for (const layer of layers) {
    for (let item = layer.positions.length; item < layer.items.count; item++) {
      layer.reader.open(layer.items, item);
      const key = layer.reader.readKey();
      if (stack.search(key) === layer && below.find(key) !== null) output.copy(layer, item);
      if (isEndOfStep(item)) yield;
    }
  }
  return yield* output.finish({ positions: own, removed: removed.sorted() });
}

function isEndOfStep(index: number): boolean {
  return (index + 1) % KEYS_PER_STEP === 0;
}

class PositionList {
  readonly #positions: Uint32Array;
  #count = 0;

  /** Reserves space for as many positions as these lists have. */
  constructor(lists: readonly Uint32Array[]) {
    this.#positions = new Uint32Array(lists.reduce((sum, { length }) => sum + length, 0));
  }

  /** Ignores -1. */
  add(position: number): void {
    if (position >= 0) this.#positions[this.#count++] = position;
  }

  sorted(): Uint32Array {
    return this.#positions.slice(0, this.#count).sort();
  }
}
