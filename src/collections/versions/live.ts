// Rewrites versions for a snapshot, which must hold no deleted or replaced entry. Versions that share a base still share
// it: it keeps the entries of the first one, and each version gets one layer with its differences from that.

import type { Layout } from "../format.ts";
import { Stack } from "../read/stack.ts";
import type { Table } from "../read/table.ts";
import { Merger } from "../write/merger.ts";
import { finishLayer, inSteps, merge, newLayerBuilder } from "./merge.ts";

/** Has a 1 for each entry of a base and its slices that stays. Undefined if the base stays as it is. */
export type Kept = Uint8Array | undefined;

const NO_POSITIONS = new Uint32Array(0);

/** Returns a version's base and its slices. */
export function baseOf({ tables }: Stack): Stack {
  const end = tables.findIndex((table, i) => i > 0 && table.isLayer);
  return new Stack(end < 0 ? tables : tables.slice(0, end));
}

/** Returns a version's base as one table, without the entries that the version hides. */
export function* liveBase(stack: Stack): Generator<void, { kept: Kept; layout: Layout }> {
  const base = baseOf(stack);
  const isUnchanged = base.tables.length === 1 && stack.tables.every(({ removed }) => removed.length === 0);
  if (isUnchanged) return { kept: undefined, layout: stack.base.layout };
  const kept = new Uint8Array(base.count);
  yield* eachEntry(stack, (_position, _table, inBase) => {
    if (inBase >= 0) kept[inBase] = 1;
  });
  const removed: number[] = [];
  for (let at = kept.indexOf(0); at >= 0; at = kept.indexOf(0, at + 1)) removed.push(at);
  const changes = { positions: NO_POSITIONS, removed: Uint32Array.from(removed), hidden: 0 };
  // A merge goes by positions, so this layer needs no tombstones.
  const layer = yield* finishLayer(stack.base, newLayerBuilder(), changes);
  return { kept, layout: (yield* merge(new Stack([...base.tables, layer]), 0)).base.layout };
}

/** Returns the layer that turns the kept entries of a version's base into that version, if they differ from it. */
export function* liveLayer(stack: Stack, kept: Kept): Generator<void, Layout | undefined> {
  if (kept === undefined && stack.tables.length === 1) return undefined;
  const base = baseOf(stack);
  // As for a base, because a merger of layers would also copy the property names of deleted entries.
  const merger = new Merger();
  const copiers = new Map(stack.tables.map(table => [table, merger.copierFrom(table.layout)]));
  const isUsed = new Uint8Array(base.count);
  const positions: number[] = [];
  yield* eachEntry(stack, (position, table, inBase) => {
    if (inBase >= 0 && kept?.[inBase] !== 0) {
      isUsed[inBase] = 1;
    } else {
      positions.push(position);
      copiers.get(table)!(stack.item);
    }
  });
  const removed: number[] = [];
  let [rank, hidden] = [0, 0];
  yield* inSteps(base.count, inBase => {
    if (kept?.[inBase] === 0) return;
    if (isUsed[inBase] === 0) {
      removed.push(rank);
      hidden += base.open(inBase).measureEntry();
      const table = stack.search(base.open(inBase).readKey()) ?? stack.fail();
      if (table.isAtTombstone()) copiers.get(table)!(table.foundItem());
    }
    rank++;
  });
  if (merger.count === 0) return undefined;
  const changes = { positions: Uint32Array.from(positions), removed: Uint32Array.from(removed), hidden };
  return (yield* finishLayer(stack.base, merger, changes)).layout;
}

/** Visits the entries in order, with `stack.item` set. `inBase` is the position in `baseOf(stack)`, or -1. */
function eachEntry(stack: Stack, visit: (position: number, table: Table, inBase: number) => void): Generator<void> {
  const starts = new Map<Table, number>();
  let count = 0;
  for (const table of baseOf(stack).tables) {
    starts.set(table, count);
    count += table.items.count;
  }
  return inSteps(stack.count, position => {
    const table = stack.locate(position);
    const start = starts.get(table);
    visit(position, table, start === undefined ? -1 : start + stack.item);
  });
}
