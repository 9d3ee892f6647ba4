// `with` and `without`. Each adds one layer, so it takes time in proportion to the changes.

import { partitionPoint } from "../../base/arrays/binary-search.ts";
import { runSteps } from "../../base/async/steps.ts";
import { compareKeys, isKey, isSameKey, type Key } from "../keys.ts";
import { Stack } from "../read/stack.ts";
import { Table } from "../read/table.ts";
import type { Builder } from "../write/builder.ts";
import { Merger } from "../write/merger.ts";
import { heldByEntries } from "./held-bytes.ts";
import { type Changes, finishLayer, merge } from "./merge.ts";
import { mergeStart } from "./merge-policy.ts";
import { builderAfter, type SmallChanges, tailOf, takeSmallChange, withSmallLayer } from "./tail.ts";

type Lists = Omit<Changes, "hidden">;

/** Returns a new version with the entries in `builder` added or replaced. */
export function withEntries(stack: Stack, builder: Builder): Stack {
  if (builder.count === 0) return stack;
  if (builder.count === 1) return withLayer(stack, builder, arrange([placeOf(stack, builder.last().key)]));
  const changes = new Table(builder.finishKeyed(stack.base.layout.sorted === true), undefined);
  const places = new Uint32Array(changes.items.count).map((_, item) => {
    changes.reader.open(changes.items, item);
    return placeOf(stack, changes.reader.readKey());
  });
  const order = places.map((_, item) => item).sort((a, b) => places[a]! - places[b]! || a - b);
  const output = new Merger(true);
  const copy = output.copierFrom(changes.layout);
  for (const item of order) copy(item);
  return withLayer(stack, output, arrange(places.sort()));
}

/** Like `withEntries`, for entries that need no builder. */
export function withSmallEntries(stack: Stack, { entries, shapes }: SmallChanges): Stack {
  const isSorted = stack.base.layout.sorted === true;
  const placed = entries.map(entry => ({ entry, place: placeOf(stack, entry.key) }));
  placed.sort((a, b) => a.place - b.place || (isSorted ? compareKeys(a.entry.key, b.entry.key) : 0));
  const ordered = { entries: placed.map(({ entry }) => entry), shapes };
  return withLayer(stack, ordered, arrange(placed.map(({ place }) => place)));
}

/** Returns the lists of a layer whose entries have these ascending results of `placeOf`. */
function arrange(places: ArrayLike<number>): Lists {
  const positions = new Uint32Array(places.length);
  const removed: number[] = [];
  for (let i = 0; i < places.length; i++) {
    positions[i] = (places[i]! >>> 1) + i - removed.length;
    if (places[i]! & 1) removed.push(places[i]! >>> 1);
  }
  return { positions, removed: new Uint32Array(removed) };
}

/** Returns a new version without these keys. Missing keys are ignored. */
export function withoutKeys(stack: Stack, keys: Iterable<unknown>): Stack {
  const output = builderAfter(stack.base, tailOf(stack)?.layout);
  const removed = new Set<number>();
  for (const key of keys) {
    const position = isKey(key) ? positionOf(stack, key) : -1;
    if (position < 0 || removed.has(position)) continue;
    removed.add(position);
    output.addTombstone(key);
  }
  if (removed.size === 0) return stack;
  const source = takeSmallChange(stack.base, output) ?? output;
  return withLayer(stack, source, { positions: new Uint32Array(0), removed: Uint32Array.from(removed).sort() });
}

/**
 * Adds a layer, and folds the previous tail into it. Only tables that are not in a store yet are merged here. Merging
 * stored tables is left to the next put, which may be asynchronous.
 */
function withLayer(old: Stack, source: Builder | Merger | SmallChanges, { positions, removed }: Lists): Stack {
  let hidden = heldByEntries(old, removed, "entries" in source ? undefined : source.refs);
  for (const position of removed) hidden += old.open(position).measureEntry();
  const changes = { positions, removed, hidden };
  let stack =
    "entries" in source
      ? withSmallLayer(old, source, changes)
      : new Stack([...old.tables, runSteps(finishLayer(old.base, source, changes))], old.retryAt);
  if (tailOf(old) !== undefined && stack.tables.length > old.tables.length)
    stack = runSteps(merge(stack, old.tables.length - 1));
  const start = mergeStart(stack, stack.tables.findLastIndex(({ stores }) => stores.length > 0) + 1);
  return start === stack.tables.length - 1 ? stack : runSteps(merge(stack, start));
}

/** The sort key of a change: 2n + 1 if it replaces the entry at position n, or 2n if it is inserted before it. */
function placeOf(stack: Stack, key: Key): number {
  const old = positionOf(stack, key);
  return old >= 0 ? 2 * old + 1 : 2 * (stack.base.layout.sorted === true ? upperBound(stack, key) : stack.count);
}

function positionOf(stack: Stack, key: Key): number {
  if (stack.base.layout.sorted !== true) return stack.positionOf(key);
  if (stack.find(key) === null) return -1;
  // Distinct keys such as 1 and 1n compare equal, so scan all of those.
  for (let position = upperBound(stack, key) - 1; position >= 0; position--) {
    const other = stack.open(position).readKey();
    if (isSameKey(other, key)) return position;
    if (compareKeys(other, key) !== 0) break;
  }
  return stack.fail();
}

function upperBound(stack: Stack, key: Key): number {
  return partitionPoint(stack.count, position => compareKeys(stack.open(position).readKey(), key) > 0);
}
