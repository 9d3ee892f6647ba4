// Stores the tables of a version as parts. A merge that the store has no room for is postponed, and a base that finds no
// contiguous range is stored in slices, so that neither fails the put.

import { runSteps } from "../../base/async/steps.ts";
import { LoneView } from "../../codec/types/views.ts";
import {
  type BuiltPart,
  MIN_LEASED_PART_BYTES,
  Part,
  type PartTarget,
  type Steps,
  Substitute,
  type Wait,
} from "../../codec/wire/parts.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import { type Area, type Layered, type Layout, VERSION } from "../format.ts";
import type { Entries } from "../read/entries.ts";
import { Stack } from "../read/stack.ts";
import { Table } from "../read/table.ts";
import { retain } from "../refs.ts";
import { checkSources } from "../write/range-area.ts";
import { merge, type Plan, planMerge, sliceOf } from "./merge.ts";
import { dueMergeStart, isPostponed, MAX_UNMERGED_TABLES, mergeStart, nextAttemptAt } from "./merge-policy.ts";

/** A slice has at least this share of the base. Each one adds a probe to lookups. */
const MIN_SLICE_SHARE = 1 / 32;
const MAX_SLICES = 40;
/** From this size, merging or copying tables counts as long work; see `Part.store`. */
const LONG_WORK_BYTES = 1 << 16;

/** One Part per table, because the encoder deduplicates parts by identity. */
const tableParts = new WeakMap<Table, TablePart>();
/** The first table of each merge that a put has done. */
const replaced = new WeakSet<Table>();
/** Maps a base that was stored in slices to those slices, so that versions derived from the original reuse them. */
const slicesOf = new WeakMap<Table, Table[]>();

/** Returns the `Layered` of a collection, with a `Part` for each table. A tail is written in place. */
export function layeredOf(entries: Entries, store: string): object {
  entries.stack.checkMemory();
  const slices = slicesOf.get(entries.stack.base);
  if (slices) entries.stack = new Stack([...slices, ...entries.stack.tables.slice(1)], entries.stack.retryAt);
  const { stack } = entries;
  const { tables, retryAt } = stack;
  const start = needsRewrite(stack) ? 0 : dueMergeStart(stack);
  const parts: object[] = tables.slice(0, start).map(table => partOf(table, store));
  if (start < tables.length - 1) parts.push(new MergedPart(entries, start, store));
  else parts.push(tables[start]!.isSmallLayer ? inPlace(tables[start]!.layout) : partOf(tables[start]!, store));
  return isPostponed(stack) ? { version: VERSION, parts, retryAt } : { version: VERSION, parts };
}

/**
 * `with` finds positions faster if the entries of the base are in address order, which a merge restores. Do that only
 * once per base: otherwise each version derived from it would get its own copy.
 */
function needsRewrite({ base, tables }: Stack): boolean {
  return !base.isPart && tables.length > 1 && !replaced.has(base) && base.layout.sorted !== true && base.isScattered();
}

/** Wraps each array in a `LoneView`, so the encoder skips its slow checks for extra properties and shared buffers. */
function inPlace(layout: Layout): object {
  const lone = (view: ArrayBufferView) => new LoneView(view as ArrayBufferView<ArrayBuffer>);
  const area = ([offsets, chunkNumbers, chunks]: Area) => [lone(offsets), lone(chunkNumbers), chunks.map(lone)];
  const { entries, shapes, index, positions, removed } = layout;
  const lists = { entries: area(entries), index: lone(index!), positions: lone(positions!), removed: lone(removed!) };
  return Object.assign({}, layout, lists, shapes && { shapes: area(shapes) });
}

function partOf(table: Table, store?: string): TablePart {
  if (store !== undefined) table.addStore(store);
  return tableParts.getOrInsertComputed(table, () => new TablePart(table));
}

class TablePart extends Part {
  readonly byteLength: number;
  readonly #table: Table;
  /** Shared by the deferred puts of this table. */
  #copy: Weak<TablePart> | undefined;

  constructor(table: Table) {
    super();
    this.#table = table;
    this.byteLength = table.byteLength;
  }

  // biome-ignore lint/correctness/useYield: the table is complete
  *build(): Generator<void, Layout> {
    return this.#table.layout;
  }

  get sources(): Layout[] {
    return [this.#table.layout];
  }

  override get stored(): Layout {
    return this.#table.layout;
  }

  *store(target: PartTarget): Steps<object> {
    return storedValueOf(yield* storeRequired(target, this.#table));
  }

  split(): BuiltPart[] {
    return [this];
  }

  copy(): BuiltPart {
    const table = this.#table;
    // Only a decoded table has options. Any other was built in private memory, or is a copy.
    if (table.options === undefined) return this;
    const copy = this.#copy?.deref() ?? new TablePart(new Table(copyOf(table.layout), undefined));
    this.#copy = weakRef(copy);
    return copy;
  }
}

function copyOf({ refs, ...layout }: Layout): Layout {
  const copy = (field: unknown): unknown => {
    if (Array.isArray(field)) return field.map(copy);
    return ArrayBuffer.isView(field) ? Uint8Array.prototype.slice.call(field) : field;
  };
  const fields = Object.entries(layout).map(([name, field]) => [name, copy(field)]);
  return { ...Object.fromEntries(fields), ...(refs && { refs: refs.map(retain) }) };
}

class MergedPart extends Part {
  readonly byteLength: number;
  readonly #entries: Entries;
  readonly #stack: Stack;
  readonly #start: number;
  readonly #store: string;
  /** Left by `#storeRanges` for the next merge. */
  #plan: Plan | undefined;

  constructor(entries: Entries, start: number, store: string) {
    super();
    this.#entries = entries;
    this.#stack = entries.stack;
    this.#start = start;
    this.#store = store;
    this.byteLength = entries.stack.tables.slice(start).reduce((sum, table) => sum + table.byteLength, 0);
  }

  get sources(): Layout[] {
    return this.#stack.tables.map(({ layout }) => layout);
  }

  *build(): Generator<void, Layout> {
    return (yield* this.#merge(this.#start)).layout;
  }

  *store(target: PartTarget): Steps<object> {
    const { tables } = this.#stack;
    const stored = yield* this.#storeRanges(target);
    if (stored !== undefined) return stored;
    if (this.#isRequired) return this.#finish(yield* storeRequired(target, yield* this.#merge(this.#start)), false);
    let start = this.#start;
    let merged: Table[] | undefined;
    for (; start < tables.length - 1 && target.allowsOptional(); start = mergeStart(this.#stack, start + 1)) {
      merged = yield* storeIfFits(target, yield* this.#merge(start), start === this.#start ? "brief" : "none");
      if (merged !== undefined) break;
      this.#entries.stack = this.#stack;
    }
    if (merged !== undefined && start === this.#start) return this.#finish(merged, false);
    target.onPostponed();
    const kept: Table[] = [];
    for (const table of tables.slice(this.#start, merged === undefined ? undefined : start))
      kept.push(...(yield* storeRequired(target, table)));
    return this.#finish([...kept, ...(merged ?? [])], true);
  }

  // Merges straight into the store, if that has room now. The collection then keeps its old tables, so this is only for
  // an update, which reads a table of this size back anyway. If the application continues with the old tables instead,
  // their next merge is private, and replaces them.
  *#storeRanges(target: PartTarget): Steps<Plan | undefined> {
    const first = this.#stack.tables[this.#start]!;
    if (!target.acceptsRanges || this.byteLength < MIN_LEASED_PART_BYTES || replaced.has(first)) return undefined;
    if (!this.#isRequired && !target.allowsOptional()) return undefined;
    yield;
    const plan = yield* planMerge(this.#stack, this.#start);
    replaced.add(first);
    for (const area of [plan.entries, plan.buffers]) if (area !== undefined) checkSources(area);
    this.#entries.isMergedInStore = yield* target.put(plan, "none");
    if (this.#entries.isMergedInStore) return plan;
    this.#plan = plan;
    return undefined;
  }

  // An optional merge is left to a later put, because postponing it for lack of room would need the tables.
  split(): BuiltPart[] {
    if (this.#isRequired) return [partOf(runSteps(this.#merge(this.#start)), this.#store)];
    this.#entries.stack = this.#stack;
    return this.#stack.tables.slice(this.#start).map(table => partOf(table));
  }

  // Without the merge, the base would still have to be copied, or the version would have too many tables.
  get #isRequired(): boolean {
    return (this.#start === 0 && !this.#stack.base.isPart) || this.#stack.tables.length > MAX_UNMERGED_TABLES;
  }

  *#merge(start: number): Generator<void, Table> {
    // Another occurrence of the collection, or an earlier put of the same `EncodedCopy`, may have merged it.
    const { tables } = this.#entries.stack;
    const plan = this.#plan;
    this.#plan = undefined;
    if (tables.length !== start + 1 || tables[start - 1] !== this.#stack.tables[start - 1]) {
      if (this.#stack.tables[start]!.byteLength >= LONG_WORK_BYTES) yield;
      // Switch to the merged tables, which have the same contents, so that derived versions don't repeat the merge.
      this.#entries.stack = yield* merge(this.#stack, start, plan);
    }
    if (start === 0) replaced.add(this.#stack.base);
    return this.#entries.stack.tables[start]!;
  }

  #finish(tables: Table[], wasPostponed: boolean): object {
    for (const table of tables) table.addStore(this.#store);
    if (!wasPostponed) return storedValueOf(tables);
    const all = [...this.#stack.tables.slice(0, this.#start), ...tables];
    const retryAt = nextAttemptAt(all);
    this.#entries.stack = new Stack(all, retryAt);
    return storedValueOf(tables, { retryAt });
  }
}

function storedValueOf(tables: readonly Table[], properties?: Partial<Layered>): object {
  const layouts = tables.map(({ layout }) => layout);
  return properties || layouts.length > 1 ? new Substitute(layouts, properties ?? {}) : layouts[0]!;
}

/** Stores a table that the put can't do without. Returns the table, or its slices. @throws StoreFullError */
function* storeRequired(target: PartTarget, table: Table): Steps<Table[]> {
  const stored = isSliceable(table) ? yield* storeIfFits(target, table, "brief") : undefined;
  if (stored !== undefined) return stored;
  yield* target.put(table.layout, "full");
  table.isPart = true;
  return [table];
}

function* storeIfFits(target: PartTarget, table: Table, wait: Wait): Steps<Table[] | undefined> {
  const known = slicesOf.get(table);
  if (known?.every(({ layout }) => target.hold(layout))) return known;
  if (!target.hold(table.layout) && table.byteLength >= LONG_WORK_BYTES) yield;
  const isWhole = yield* target.put(table.layout, wait);
  const stored = isWhole ? [table] : isSliceable(table) ? yield* storeSlices(target, table) : undefined;
  if (stored === undefined) return undefined;
  for (const each of [table, ...stored]) each.isPart = true;
  if (!isWhole) slicesOf.set(table, stored);
  return stored;
}

function isSliceable({ layout }: Table): boolean {
  return layout.index !== undefined && layout.positions === undefined;
}

/** Halves the size of the slices whenever one doesn't fit. Returns undefined, and stores nothing, if that doesn't help. */
function* storeSlices(target: PartTarget, base: Table): Steps<Table[] | undefined> {
  // Each slice may evict objects, so don't begin unless all of them can fit. Slicing adds a 4-byte position per entry.
  if (target.room() < base.byteLength + 4 * base.items.count) return undefined;
  const slices: Table[] = [];
  for (let from = 0, share = 1 / 2; share >= MIN_SLICE_SHARE && slices.length < MAX_SLICES;) {
    const slice = yield* sliceOf(base, from, share);
    if (yield* target.put(slice.layout, "none")) {
      slices.push(slice);
      from += slice.items.count;
      if (from === base.items.count) return slices;
    } else {
      share /= 2;
    }
  }
  for (const { layout } of slices) target.release(layout);
  return undefined;
}
