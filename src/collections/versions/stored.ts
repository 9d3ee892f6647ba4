// Decides how a collection is stored: as one plain table, or as one `Part` per table, which other versions can share.

import { runSteps } from "../../base/async/steps.ts";
import type { EncodeContext, MessageState } from "../../codec/context.ts";
import { type FromStore, MIN_LEASED_PART_BYTES } from "../../codec/wire/parts.ts";
import { handOut } from "../../native/views.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import type { Layout } from "../format.ts";
import type { Entries } from "../read/entries.ts";
import type { Stack } from "../read/stack.ts";
import type { Table } from "../read/table.ts";
import { merge } from "./merge.ts";
import { layeredOf } from "./table-parts.ts";

/** A smaller collection is copied, because that is cheaper than storing its tables as separate objects. */
const MIN_SHARED_BYTES = 1 << 14;

/** Caches merged layouts, because an encoder may reduce the same value several times. */
const flattened = new WeakMap<Stack, Weak<Layout>>();

/** Returns the collection as one table. */
export function plainLayout({ stack }: Entries): Layout {
  stack.checkMemory();
  if (stack.tables.length === 1) return stack.base.layout;
  const layout = flattened.get(stack)?.deref() ?? runSteps(merge(stack, 0)).base.layout;
  flattened.set(stack, weakRef(layout));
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
 * If a value contains a derived collection, or a large one from the same store, it is a new version of something. All its
 * large collections then become parts; otherwise each update would copy the unchanged ones. That needs a second pass if
 * one was already written plain. Other values stay plain, which needs no further objects.
 */
class Sharing implements MessageState {
  isVersion = false;
  hasPlain = false;

  get needsSecondPass(): boolean {
    return this.isVersion && this.hasPlain;
  }
}

/** Returns what is stored for a collection: the argument from which its constructor rebuilds it. */
export function storedLayout(entries: Entries, encoder: EncodeContext): object {
  const { store } = encoder.destination!;
  const { stack, isDerived } = entries;
  const { stores } = stack.base;
  const sharing = encoder.stateOf(Sharing);
  const isLarge = stack.byteLength >= MIN_SHARED_BYTES;
  sharing.isVersion ||= isDerived || (isLarge && (stack.base.options as FromStore | undefined)?.store === store);
  if (isLarge && (stores.length === 0 || stores.includes(store))) {
    if (sharing.isVersion) {
      encoder.needsEnvelope = true;
      return layeredOf(entries, store);
    }
    sharing.hasPlain = true;
  }
  if (stack.tables.length === 1) stack.base.addStore(store);
  const layout = plainLayout(entries);
  encoder.needsEnvelope ||= layout.version > 1;
  return layout;
}

/** Whether a version that was just stored adds only layers to `old` that a reader would copy; see `RECREATE`. */
export function addsOnlyCopies({ stack: { tables, base }, isMergedInStore }: Entries, old: Entries): boolean {
  if (isMergedInStore) return false;
  const isCopied = ({ byteLength, layout }: Table, limit: number) => byteLength < limit && layout.refs === undefined;
  // The base of a plain collection would keep the replaced object leased.
  if (tables === old.stack.tables || !(old.isDerived || isCopied(base, MIN_SHARED_BYTES))) return false;
  return tables.every(
    (table, i) =>
      table === old.stack.tables[i] ||
      ((table.isSmallLayer || (table.isLayer && table.isPart)) && isCopied(table, MIN_LEASED_PART_BYTES)),
  );
}
