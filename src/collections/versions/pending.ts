// A run of single changes, as in a batch of updates, builds one table when it ends instead of one for each change.

import { MAX_TAIL_BYTES, MAX_TAIL_ENTRIES } from "../format.ts";
import { isSameKey, type Key } from "../keys.ts";
import { Stack } from "../read/stack.ts";
import type { Table } from "../read/table.ts";
import type { ValueReader } from "../read/value-reader.ts";
import { type Builder, fitsShapes } from "../write/builder.ts";
import { withEntries, withSmallEntries } from "./derive.ts";
import { builderAfter, type SmallChanges, tailOf, takeSmallChange } from "./tail.ts";

interface Pending extends SmallChanges {
  readonly below: Stack;
}

/** A version whose tables are built on first use. Its base is in a store, so no merge can replace that meanwhile. */
class PendingStack extends Stack {
  pending: Pending | undefined;

  constructor(pending: Pending, count: number) {
    super(pending.below.tables, pending.below.retryAt, count);
    this.pending = pending;
  }

  override get tables(): readonly Table[] {
    if (this.pending !== undefined) this.builtTables = withSmallEntries(this.pending.below, this.pending).tables;
    this.pending = undefined;
    return this.builtTables;
  }

  override find(key: Key): ValueReader | null {
    const { pending } = this;
    const isBelow = pending !== undefined && !pending.entries.some(entry => isSameKey(entry.key, key));
    return isBelow ? pending.below.find(key) : super.find(key);
  }
}

function pendingOf(stack: Stack): Pending | undefined {
  return stack instanceof PendingStack ? stack.pending : undefined;
}

/** Returns a new version with the entries that `add` writes. */
export function withAdded(stack: Stack, add: (builder: Builder) => void): Stack {
  const { base } = stack;
  const builder = builderAfter(base, pendingOf(stack) ?? tailOf(stack)?.layout);
  add(builder);
  const small = takeSmallChange(base, builder);
  if (small === undefined) return withEntries(stack, builder);
  const { key, view, start, end } = small.entries[0]!;
  if (base.stores.length === 0 || end - start > MAX_TAIL_BYTES) return withSmallEntries(stack, small);
  const entry = { key, view: new DataView(view.buffer.slice(start, end)), start: 0, end: end - start };
  const count = stack.count + Number(stack.find(key) === null);
  // If the key was pending, that lookup has built the tables.
  const run = pendingOf(stack);
  const continues = run !== undefined && run.entries.length < MAX_TAIL_ENTRIES && fitsShapes(run, small);
  const entries = continues ? [...run.entries, entry] : [entry];
  return new PendingStack({ below: continues ? run.below : stack, entries, shapes: small.shapes }, count);
}
