// How the tables of a version are merged. Merges copy encoded entries, so they need no classes.

import type { Gathered } from "../../codec/wire/parts.ts";
import type { Layout } from "../format.ts";
import { Stack } from "../read/stack.ts";
import { Table } from "../read/table.ts";
import { Builder } from "../write/builder.ts";
import { KEYS_PER_STEP } from "../write/index-builder.ts";
import { Merger, materialize } from "../write/merger.ts";
import { Usage } from "../write/usage.ts";
import { releasedByMerge } from "./held-bytes.ts";

/** A merged table whose entries have not been copied yet. */
export type Plan = Layout<Gathered>;

/** All entries of a smaller base are rewritten, because its changes alone are too few to find the frequent strings. */
const MIN_KEPT_BYTES = 1 << 18;

/** Plans the merge of the tables from index `start` on. Yields between steps. */
export function* planMerge(stack: Stack, start: number): Generator<void, Plan> {
  const plan = start === 0 ? yield* mergeAll(stack) : yield* mergeLayers(stack, start);
  // The tables may have been released while the merge was paused.
  stack.checkMemory();
  let count = plan.entries[0].length;
  if (start > 0) count = new Stack(stack.tables.slice(0, start)).count + plan.positions!.length - plan.removed!.length;
  return count === stack.count ? plan : stack.fail();
}

/** Returns the same version with the tables from index `start` on merged in private memory. Yields between steps. */
export function* merge(stack: Stack, start: number, plan?: Plan): Generator<void, Stack> {
  const layout = yield* materialize(plan ?? (yield* planMerge(stack, start)));
  stack.checkMemory();
  const table = newTable(stack.base, layout, start === 0 ? stack.base.stores : []);
  return new Stack([...stack.tables.slice(0, start), table], start === 0 ? 0 : stack.retryAt);
}

function* mergeAll(stack: Stack): Generator<void, Plan> {
  const { base, count, tables } = stack;
  const usage = new Usage(base.layout);
  const mayKeep = base.entryBytes >= MIN_KEPT_BYTES;
  const [levels, items] = [new Uint8Array(count), new Uint32Array(count)];
  yield* inSteps(count, position => {
    const table = stack.locate(position);
    items[position] = stack.item;
    if (table !== base) levels[position] = tables.indexOf(table);
    else if (mayKeep) usage.add(stack.item);
  });
  const merger = new Merger();
  const copiers = tables.map(({ layout }, i) =>
    i === 0 ? merger.copierFromBase(layout, usage) : merger.copierFrom(layout),
  );
  yield* inSteps(count, position => copiers[levels[position]!]!(items[position]!));
  return yield* finishBase(base, merger);
}

function* mergeLayers(stack: Stack, start: number): Generator<void, Plan> {
  const layers = stack.tables.slice(start);
  // Start with the last layer, which is the smallest, so that each list is visited about once.
  let own: Positions = { positions: new Uint32Array(0), levels: new Uint8Array(0), items: new Uint32Array(0) };
  let removed: Uint32Array = own.positions;
  for (let level = layers.length - 1; level >= 0; level--) {
    const layer = layers[level]!;
    const above = removed;
    removed = translateAll(above, layer.positions, { positions: layer.removed }, 0).positions;
    own = translateAll(layer.positions, above, own, level);
    if (layer.items.count > KEYS_PER_STEP) yield;
  }
  const merger = new Merger(true);
  const copiers = layers.map(layer => merger.copierFrom(layer.layout));
  const { positions, levels, items } = own;
  yield* inSteps(positions.length, i => copiers[levels[i]!]!(items[i]!));
  // Keep a tombstone only if no later layer overrides it, and an unmerged table has its key.
  const below = new Stack(stack.tables.slice(0, start));
  for (const [level, layer] of layers.entries()) {
    yield* inSteps(layer.items.count - layer.positions.length, i => {
      const item = layer.positions.length + i;
      layer.reader.open(layer.items, item);
      const key = layer.reader.readKey();
      if (stack.search(key) === layer && below.find(key) !== null) copiers[level]!(item);
    });
  }
  // Entries that one of these layers overrode in another are dropped by the merge.
  const staying = merger.entryBytes - releasedByMerge(below, layers, merger.refs);
  const hidden = layers.reduce((sum, layer) => sum + layer.hidden - layer.entryBytes, staying);
  const plan = yield* merger.finish(stack.base.seed, LAYER_SLOTS_PER_ENTRY);
  return layerOf(stack.base, plan, { positions, removed, hidden: Math.max(hidden, 0) });
}

/** Copies consecutive entries of a base, with about `share` of its bytes. The first slice is a base itself. */
export function* sliceOf(base: Table, from: number, share: number): Generator<void, Table> {
  const merger = new Merger();
  const copy = merger.copierFrom(base.layout);
  const { count } = base.items;
  const maxBytes = base.entryBytes * share;
  let end = from;
  // Include a short remainder, which would otherwise need a slice of its own.
  while (end < count && (merger.entryBytes <= maxBytes || count - end < (end - from) / 16)) {
    copy(end++);
    if (end % KEYS_PER_STEP === 0) yield;
  }
  if (from === 0) return newTable(base, yield* materialize(yield* finishBase(base, merger)), base.stores);
  const positions = new Uint32Array(end - from).map((_, i) => from + i);
  const layout = yield* materialize(unique(base, yield* merger.finish(base.seed)));
  return newTable(base, { ...layout, version: 2, positions, removed: new Uint32Array(0), slice: true }, base.stores);
}

export function* inSteps(count: number, work: (index: number) => void): Generator<void> {
  for (let start = 0; start < count; start += KEYS_PER_STEP) {
    if (start > 0) yield;
    forEachIndex(start, Math.min(start + KEYS_PER_STEP, count), work);
  }
}

// A separate function, because loops in a generator are optimized late.
function forEachIndex(start: number, end: number, work: (index: number) => void): void {
  for (let i = start; i < end; i++) work(i);
}

/** Ascending positions, each with the layer and the item that it comes from. */
interface Positions {
  readonly positions: Uint32Array;
  readonly levels: Uint8Array;
  readonly items: Uint32Array;
}

/** Applies `translate(position, from, to.positions)` to a list in one pass, and returns the results together with `to`. */
function translateAll(
  list: Uint32Array,
  from: Uint32Array,
  to: Partial<Positions> & Pick<Positions, "positions">,
  level: number,
): Positions {
  const inserted = to.positions;
  const positions = new Uint32Array(list.length + inserted.length);
  const levels = new Uint8Array(positions.length);
  const items = new Uint32Array(positions.length);
  let count = 0;
  for (let item = 0, gone = 0, before = 0; item <= list.length; item++) {
    const position = item < list.length ? list[item]! : 2 ** 31 - 1;
    while (gone < from.length && from[gone]! < position) gone++;
    if (gone < from.length && from[gone] === position) continue;
    for (; before < inserted.length && inserted[before]! - before <= position - gone; before++, count++) {
      positions[count] = inserted[before]!;
      levels[count] = to.levels?.[before] ?? 0;
      items[count] = to.items?.[before] ?? 0;
    }
    if (item === list.length) break;
    positions[count] = position - gone + before;
    levels[count] = level;
    items[count++] = item;
  }
  return { positions: positions.subarray(0, count), levels, items };
}

/** Most lookups miss in a layer. At this load, a miss reads 2.5 slots on average instead of 8.5. */
export const LAYER_SLOTS_PER_ENTRY = 2;

export function newLayerBuilder(): Builder {
  return new Builder(true);
}

/** Indexes a new base to replace `base`. */
function* finishBase(base: Table, merger: Merger): Generator<void, Plan> {
  return { ...unique(base, yield* merger.finish(base.seed)), ...(base.layout.sorted === true && { sorted: true }) };
}

/** How a layer changes the sequence of entries below it; see `Layout`. */
export type Changes = Required<Pick<Layout, "positions" | "removed" | "hidden">>;

/** Indexes a new layer above `base`. `source` must have the entries in their final order, and then the tombstones. */
export function* finishLayer(base: Table, source: Builder | Merger, changes: Changes): Generator<void, Table> {
  // With the base's seed, one hash serves all tables.
  const layout =
    source instanceof Builder
      ? yield* source.finishInOrder(base.seed, LAYER_SLOTS_PER_ENTRY)
      : yield* materialize(unique(base, yield* source.finish(base.seed, LAYER_SLOTS_PER_ENTRY)));
  return newTable(base, layerOf(base, layout, changes), []);
}

function layerOf<Chunk>(base: Table, layout: Layout<Chunk> | null, changes: Changes): Layout<Chunk> {
  return { ...unique(base, layout), version: 2, ...changes };
}

function unique<Chunk>(base: Table, layout: Layout<Chunk> | null): Layout<Chunk> {
  return layout ?? base.reader.fail("it has a key twice");
}

function newTable(base: Table, layout: Layout, stores: readonly string[]): Table {
  const table = new Table(layout, base.options);
  table.stores = stores;
  return table;
}
