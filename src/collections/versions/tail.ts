// Changes a few entries of a version by rewriting its tail. A layer and a merge would give the same table, but their
// builders and typed arrays cost several times as much as all the rest of an update.

import { runSteps } from "../../base/async/steps.ts";
import { MIN_LEASED_PART_BYTES } from "../../codec/wire/parts.ts";
import type { Area } from "../format.ts";
import { isSameKey, type Key } from "../keys.ts";
import { countBelow, translate } from "../read/positions.ts";
import { Stack } from "../read/stack.ts";
import { Table } from "../read/table.ts";
import { type Builder, fitsShapes, keysOf, type Shaped, type Span } from "../write/builder.ts";
import { copyBytes } from "../write/byte-writer.ts";
import { IndexBuilder, seedsFrom } from "../write/index-builder.ts";
import { type Changes, LAYER_SLOTS_PER_ENTRY, newLayerBuilder } from "./merge.ts";

/** Encoded entries or tombstones with distinct keys, which need no tables other than `shapes`. */
export interface SmallChanges {
  readonly entries: readonly (Span & { readonly key: Key })[];
  readonly shapes?: Area;
}

/** A reusable empty builder for each base table, which retains the shapes of earlier changes. */
const spares = new WeakMap<Table, Builder>();

/** Returns the last table if it is a tail, which the next layer absorbs. */
export function tailOf({ tables }: Stack): Table | undefined {
  const last = tables.at(-1)!;
  return last.isSmallLayer && last.stores.length === 0 ? last : undefined;
}

/** Returns a builder for a layer above `base`. If possible, its shapes have the same numbers as those of `tail`. */
export function builderAfter(base: Table, tail: Shaped | undefined): Builder {
  const spare = spares.get(base);
  spares.delete(base);
  if (spare !== undefined && (tail === undefined || fitsShapes(tail, spare.shapes()))) return spare;
  const builder = newLayerBuilder();
  if (tail !== undefined) builder.adoptShapes(tail);
  return builder;
}

/** If a builder has one small entry or tombstone, returns that. It is valid until the next change reuses the builder. */
export function takeSmallChange(base: Table, builder: Builder): SmallChanges | undefined {
  if (builder.count !== 1 || !builder.hasOnlyShapes || builder.entryBytes > MIN_LEASED_PART_BYTES) return undefined;
  const small = { entries: [builder.last()], ...builder.shapes() };
  if (builder.clear()) spares.set(base, builder);
  return small;
}

/** Adds a layer whose entries are in order. It absorbs the tail if the shapes allow, and may outgrow a tail's size. */
export function withSmallLayer(old: Stack, { entries, shapes }: SmallChanges, changes: Changes): Stack {
  const { base } = old;
  const last = tailOf(old);
  const tail = last !== undefined && fitsShapes(last.layout, { shapes }) ? last : undefined;
  const { positions: inserted } = changes;
  const spans: Span[] = [];
  const positions: number[] = [];
  const removed = tail === undefined ? Array.from(changes.removed) : Array.from(tail.removed);
  let hidden = changes.hidden + (tail?.hidden ?? 0);
  let next = 0;
  const addEntriesBefore = (position: number) => {
    for (; next < inserted.length && inserted[next]! < position; next++) {
      spans.push(entries[next]!);
      positions.push(inserted[next]!);
    }
  };
  for (let item = 0; item < (tail?.positions.length ?? 0); item++) {
    const position = translate(tail!.positions[item]!, changes.removed, inserted);
    if (position < 0) {
      // It is dropped, not hidden.
      hidden -= old.open(tail!.positions[item]!).measureEntry();
      continue;
    }
    addEntriesBefore(position);
    spans.push(spanOf(tail!, item));
    positions.push(position);
  }
  addEntriesBefore(Infinity);
  spans.push(...entries.slice(next));
  if (tail !== undefined) {
    for (let item = tail.positions.length; item < tail.items.count; item++) {
      const tombstone = spanOf(tail, item);
      const key = tail.reader.readKey();
      if (!entries.some(entry => isSameKey(entry.key, key))) spans.push(tombstone);
    }
    for (let i = 0; i < changes.removed.length; i++) {
      const below = translate(changes.removed[i]!, tail.positions, tail.removed);
      if (below >= 0) removed.splice(countBelow(removed, below), 0, below);
    }
  }
  const copy = copyOf(spans, positions, removed);
  const indexer = runSteps(IndexBuilder.build(keysOf(copy.entries), seedsFrom(base.seed), LAYER_SLOTS_PER_ENTRY));
  const more = { version: 2, index: indexer.finish(copy.entries), seed: indexer.seed, hidden };
  const table = new Table(Object.assign(more, copy, shapes && { shapes }), base.options);
  const stack = new Stack([...old.tables.slice(0, tail === undefined ? undefined : -1), table], old.retryAt);
  const count = old.count + inserted.length - changes.removed.length;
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
