// Decides how a collection is stored: as one plain table, or as one `Part` per table, which other versions can share.

import { runSteps } from "../../base/steps.ts";
import type { EncodeContext, MessageState } from "../../codec/context.ts";
import { type FromStore, Part } from "../../codec/wire/parts.ts";
import { handOut } from "../../native/views.ts";
import { type Layout, VERSION } from "../format.ts";
import type { Entries } from "../read/entries.ts";
import type { Stack } from "../read/stack.ts";
import type { Table } from "../read/table.ts";
import { toVersion1 } from "../version-1.ts";
import { merge, mergeStart } from "./merge.ts";

/** A smaller collection is copied, because that is cheaper than storing its tables as separate objects. */
const MIN_SHARED_BYTES = 1 << 14;

/** Caches merged layouts, because an encoder may reduce the same value several times. */
const flattened = new WeakMap<Stack, WeakRef<Layout>>();
/** One Part per table, because the encoder deduplicates parts by identity. */
const parts = new WeakMap<Table, Part>();
/** The bases that a put has replaced with a merged one. */
const replaced = new WeakSet<Table>();

/** Returns the collection as one table. */
export function plainLayout({ stack }: Entries): Layout {
  stack.checkMemory();
  if (stack.tables.length === 1) return stack.base.layout;
  const layout = flattened.get(stack)?.deref() ?? runSteps(merge(stack, 0)).base.layout;
  flattened.set(stack, new WeakRef(layout));
  return layout;
}

/** Like `plainLayout`, for an encoder whose caller receives the buffers, and may send or transfer them. */
export function exportedLayout(entries: Entries): Layout {
  const layout = plainLayout(entries);
  const { base } = entries.stack;
  if (layout !== base.layout || (base.options as FromStore | undefined)?.store === undefined) return layout;
  const exported = (field: unknown): unknown => {
    if (Array.isArray(field)) return field.map(exported);
    return ArrayBuffer.isView(field) ? viewLike(field as Uint8Array, handOut(field)) : field;
  };
  return Object.fromEntries(
    Object.entries(layout).map(([name, field]) => [name, exported(field)]),
  ) as unknown as Layout;
}

function viewLike(original: Uint8Array, { buffer, byteOffset }: Uint8Array): ArrayBufferView {
  return new (original.constructor as Uint8ArrayConstructor)(buffer, byteOffset, original.length);
}

/**
 * If a value contains a derived collection, all its large collections become parts; otherwise each update would copy
 * the unchanged ones. That needs a second pass if one was already written plain. Other values stay plain, so that
 * earlier releases can read them.
 */
class Sharing implements MessageState {
  hasDerived = false;
  hasPlain = false;

  get needsSecondPass(): boolean {
    return this.hasDerived && this.hasPlain;
  }
}

/** Returns what is stored for a collection: the argument from which its constructor rebuilds it. */
export function storedLayout(entries: Entries, encoder: EncodeContext): Layout | { version: number; parts: Part[] } {
  const { store, allowsEnvelope } = encoder.destination!;
  const { stack, isDerived } = entries;
  const { stores } = stack.base;
  const sharing = encoder.stateOf(Sharing);
  sharing.hasDerived ||= isDerived;
  if (allowsEnvelope && stack.byteLength >= MIN_SHARED_BYTES && (stores.length === 0 || stores.includes(store))) {
    if (sharing.hasDerived) {
      encoder.needsEnvelope = true;
      return { version: VERSION, parts: partsOf(entries, store) };
    }
    sharing.hasPlain = true;
  }
  if (stack.tables.length === 1) addStore(stack.base, store);
  const layout = plainLayout(entries);
  if (!allowsEnvelope) return toVersion1(layout);
  encoder.needsEnvelope ||= layout.version > 1;
  return layout;
}

function partsOf(entries: Entries, store: string): Part[] {
  const { stack } = entries;
  const { tables } = stack;
  const start = needsRewrite(stack.base) ? 0 : mergeStart(stack);
  const isMerged = start < tables.length - 1;
  const kept = (isMerged ? tables.slice(0, start) : tables).map(table => {
    addStore(table, store);
    return parts.getOrInsertComputed(table, () => new TablePart(table));
  });
  return isMerged ? [...kept, new MergedPart(entries, start, store)] : kept;
}

/**
 * `with` finds positions faster if the entries of the base are in address order, which a merge restores. Do that only
 * once per base: otherwise each version derived from it would get its own copy.
 */
function needsRewrite(base: Table): boolean {
  return !base.isPart && !replaced.has(base) && base.layout.sorted !== true && base.isScattered();
}

function addStore(table: Table, store: string): void {
  if (!table.stores.includes(store)) table.stores = [...table.stores, store];
}

class TablePart extends Part {
  readonly #table: Table;

  constructor(table: Table) {
    super();
    this.#table = table;
  }

  // biome-ignore lint/correctness/useYield: the table is complete
  *build(): Generator<void, Layout> {
    this.#table.isPart = true;
    return this.#table.layout;
  }
}

class MergedPart extends Part {
  readonly #entries: Entries;
  readonly #stack: Stack;
  readonly #start: number;
  readonly #store: string;

  constructor(entries: Entries, start: number, store: string) {
    super();
    this.#entries = entries;
    this.#stack = entries.stack;
    this.#start = start;
    this.#store = store;
  }

  *build(): Generator<void, Layout> {
    // Another occurrence of the collection, or an earlier put of the same snapshot, may have merged it.
    const { stack } = this.#entries;
    const merged = stack.tables.length === this.#start + 1 ? stack : yield* merge(this.#stack, this.#start);
    if (this.#start === 0) replaced.add(this.#stack.base);
    const table = merged.tables.at(-1)!;
    table.isPart = true;
    addStore(table, this.#store);
    // Switch to the merged tables, which have the same contents, so that derived versions don't repeat the merge.
    this.#entries.stack = merged;
    return table.layout;
  }
}
