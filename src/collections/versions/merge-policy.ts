// Which tables of a version are merged. That decides the cost of updates and the space of a version, never its contents.

import { MAX_TABLES } from "../format.ts";
import type { Stack } from "../read/stack.ts";
import type { Table } from "../read/table.ts";

/**
 * Each layer stays at least this many times as large as all later ones together. A higher ratio leaves fewer layers
 * for a lookup to probe, but copies each change more often.
 */
const LAYER_RATIO = 3;
/** Everything is merged once the layers exceed this share of the base's bytes, or hide this share of its entries or bytes. */
const MAX_CHANGED_SHARE = 1 / 6;
/**
 * A ref makes a merge as slow as about this many bytes do. Without counting that, a map of refs to small objects would be
 * merged every few updates.
 */
const BYTES_PER_REF = 1024;
/** A merge that did not fit is tried again once the changes have grown by this share of the base. */
const RETRY_SHARE = 1 / 16;
/** The merge of a version with more tables cannot be postponed. */
export const MAX_UNMERGED_TABLES = MAX_TABLES - 4;

/** Returns the index, at least `min`, from which to merge tables. The last table's index means no merge. */
export function mergeStart(stack: Stack, min = 0): number {
  const { tables } = stack;
  if (min === 0 && isFullMergeDue(stack)) return 0;
  // A tail is rewritten anyway, so its size is no reason to merge.
  const last = tables.length - (tables.at(-1)!.isSmallLayer ? 2 : 1);
  let start = tables.length - 1;
  for (let i = last, bytes = 0; i >= min && tables[i]!.isLayer; bytes += tables[i--]!.byteLength)
    if (tables[i]!.byteLength < LAYER_RATIO * bytes) start = i;
  return start;
}

/** Whether a merge did not fit into the store, and it is too early to try again. */
export function isPostponed({ tables, retryAt }: Stack): boolean {
  return retryAt > 0 && sizesOf(tables).changed < retryAt && tables.length <= MAX_UNMERGED_TABLES;
}

/** Like `mergeStart`, for a put. While a merge is postponed, only the smallest layers are merged. */
export function dueMergeStart(stack: Stack): number {
  if (!isPostponed(stack)) return mergeStart(stack);
  const { tables } = stack;
  let first = tables.length;
  for (let room = sizesOf(tables).base * RETRY_SHARE; first > 1 && tables[first - 1]!.byteLength <= room;)
    room -= tables[--first]!.byteLength;
  return mergeStart(stack, first);
}

/** Returns the `retryAt` for a version whose merge did not fit. */
export function nextAttemptAt(tables: readonly Table[]): number {
  const { base, changed } = sizesOf(tables);
  return Math.ceil(changed + base * RETRY_SHARE);
}

function isFullMergeDue({ tables }: Stack): boolean {
  const { base, entries, refs, layers, removed, hidden } = sizesOf(tables);
  return (
    layers > base * MAX_CHANGED_SHARE ||
    hidden > (base + refs * BYTES_PER_REF) * MAX_CHANGED_SHARE ||
    removed > entries * MAX_CHANGED_SHARE
  );
}

type Sizes = Record<"base" | "entries" | "refs" | "layers" | "removed" | "hidden" | "changed", number>;

/** Totals of the base with its slices, and of the layers. All are bytes, except `entries`, `refs` and `removed`. */
function sizesOf(tables: readonly Table[]): Sizes {
  const sizes = { base: 0, entries: 0, refs: 0, layers: 0, removed: 0, hidden: 0, changed: 0 };
  for (const { isLayer, byteLength, items, layout, removed, hidden } of tables) {
    sizes[isLayer ? "layers" : "base"] += byteLength;
    if (!isLayer) sizes.entries += items.count;
    if (!isLayer) sizes.refs += layout.refs?.length ?? 0;
    sizes.removed += removed.length;
    sizes.hidden += hidden;
  }
  sizes.changed = sizes.layers + sizes.hidden;
  return sizes;
}
