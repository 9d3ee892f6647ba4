// Changes one entry of a version by rewriting its tail. A layer and a merge would give the same table, but their builders
// and typed arrays cost several times as much as all the rest of an update.

import { runSteps } from "../../base/async/steps.ts";
import { MIN_LEASED_PART_BYTES } from "../../codec/wire/parts.ts";
import { type Area, MAX_TAIL_ENTRIES } from "../format.ts";
import { countBelow, translate } from "../read/positions.ts";
import { Stack } from "../read/stack.ts";
import { Table } from "../read/table.ts";
import { type Builder, keysOf, type Span } from "../write/builder.ts";
import { copyBytes } from "../write/byte-writer.ts";
import { IndexBuilder, seedsFrom } from "../write/index-builder.ts";
import { type Changes, LAYER_SLOTS_PER_ENTRY, newLayerBuilder } from "./merge.ts";

/** The item number that represents the builder's entry in a list of the tail's items. */
const NEW = -1;

/** A reusable empty builder for each base table, which retains the shapes of earlier changes. */
const spares = new WeakMap<Table, Builder>();

/** Returns the last table if it is a tail, which the next layer absorbs. */
export function tailOf({ tables }: Stack): Table | undefined {
  const last = tables.at(-1)!;
  return last.isSmallLayer && last.stores.length === 0 ? last : undefined;
}

/** Returns the builder for a version's next layer. If possible, its shapes have the same numbers as the tail's. */
export function layerBuilderFor(stack: Stack): Builder {
  const spare = spares.get(stack.base);
  spares.delete(stack.base);
  const tail = tailOf(stack);
  if (spare !== undefined && (tail === undefined || spare.hasShapesOf(tail.layout))) return spare;
  const builder = newLayerBuilder();
  if (tail !== undefined) builder.adoptShapes(tail.layout);
  return builder;
}

/** Applies a layer of one entry or tombstone to the tail, which may outgrow its size. Returns undefined if it can't. */
export function withinTail(old: Stack, builder: Builder, changes: Changes): Stack | undefined {
  const tail = tailOf(old);
  const { base } = old;
  if (builder.count !== 1 || !builder.hasOnlyShapes || builder.entryBytes > MIN_LEASED_PART_BYTES) return undefined;
  if (tail !== undefined && (tail.items.count === MAX_TAIL_ENTRIES || !builder.hasShapesOf(tail.layout)))
    return undefined;
  const entry = builder.last();
  const found = tail?.find(entry.key) ? tail.foundItem() : -1;
  const { 0: insertAt = Infinity } = changes.positions;
  const { 0: removeAt = Infinity } = changes.removed;
  const items: number[] = [];
  const positions: number[] = [];
  const removed = tail === undefined ? [] : Array.from(tail.removed);
  for (let item = 0; item < (tail?.items.count ?? 0); item++) {
    if (item === found) continue;
    items.push(item);
    if (item >= tail!.positions.length) continue;
    const rank = tail!.positions[item]! - Number(tail!.positions[item]! > removeAt);
    positions.push(rank + Number(rank >= insertAt));
  }
  const below =
    removeAt === Infinity || tail === undefined ? removeAt : translate(removeAt, tail.positions, tail.removed);
  const hidesBelow = below >= 0 && below !== Infinity;
  if (hidesBelow) removed.splice(countBelow(removed, below), 0, below);
  const at = countBelow(positions, insertAt);
  items.splice(at, 0, NEW);
  if (insertAt !== Infinity) positions.splice(at, 0, insertAt);
  const spans = items.map(item => (item === NEW ? entry : spanOf(tail!, item)));
  const copy = copyOf(spans, positions, removed);
  const indexer = runSteps(IndexBuilder.build(keysOf(copy.entries), seedsFrom(base.seed), LAYER_SLOTS_PER_ENTRY));
  const hidden = (tail?.hidden ?? 0) + (hidesBelow ? changes.hidden : 0);
  const more = { version: 2, index: indexer.finish(copy.entries), seed: indexer.seed, hidden };
  const table = new Table(Object.assign(more, copy, builder.shapes()), base.options);
  if (builder.clear()) spares.set(base, builder);
  const stack = new Stack([...old.tables.slice(0, tail === undefined ? undefined : -1), table], old.retryAt);
  const count = old.count + changes.positions.length - changes.removed.length;
  return indexer.winners === null && stack.count === count ? stack : old.fail();
}

function spanOf({ reader, items }: Table, item: number): Span {
  reader.open(items, item);
  return { view: reader.view, start: items.offsets[item]!, end: reader.end };
}

/** Copies entries and lists into one buffer, because allocating a buffer costs more than filling it. */
function copyOf(
  items: readonly Span[],
  positions: readonly number[],
  removed: readonly number[],
): { entries: Area; positions: Uint32Array; removed: Uint32Array } {
  const { length } = items;
  const listBytes = 4 * (length + positions.length + removed.length) + length;
  const memory = new ArrayBuffer(items.reduce((sum, { start, end }) => sum + end - start, listBytes));
  const offsets = new Uint32Array(memory, 0, length);
  const chunk = new DataView(memory, listBytes);
  for (let i = 0, p = 0; i < length; i++) {
    const { view, start, end } = items[i]!;
    copyBytes(view, start, chunk, p, end - start);
    offsets[i] = p;
    p += end - start;
  }
  const listAt = (word: number, list: readonly number[]) => {
    const words = new Uint32Array(memory, 4 * word, list.length);
    words.set(list);
    return words;
  };
  return {
    entries: [offsets, new Uint8Array(memory, listBytes - length, length), [new Uint8Array(memory, listBytes)]],
    positions: listAt(length, positions),
    removed: listAt(length + positions.length, removed),
  };
}
