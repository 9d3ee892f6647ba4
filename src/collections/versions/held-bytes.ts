// Estimates how much memory the refs of deleted and replaced entries hold, which only a merge releases.

import { InertDecoder } from "../../codec/inert-decoder.ts";
import { DESCRIBE_REFERENCE, type ReferenceTarget } from "../../codec/wire/constants.ts";
import type { Layout } from "../format.ts";
import type { Stack } from "../read/stack.ts";
import type { Table } from "../read/table.ts";
import { ValueReader } from "../read/value-reader.ts";
import { mayHaveRefs } from "../write/entry-copier.ts";

/** The refs that the running `RefFinder` has read. */
const found = new Set<ReferenceTarget>();

class RefFinder extends InertDecoder {
  override readReference(size: number): unknown {
    const target = super.readReference(size);
    if (target) found.add(target as ReferenceTarget);
    return target;
  }
}

/** The refs of one table. */
class TableRefs {
  readonly #table: Table;
  readonly #reader: ValueReader;
  #uses: Map<string, number> | undefined;

  constructor(table: Table) {
    this.#table = table;
    this.#reader = new ValueReader({ ...table.layout, refs: table.layout.refs?.map(targetOf) }, undefined, RefFinder);
  }

  targetsOf(item: number): ReferenceTarget[] {
    const reader = this.#reader;
    reader.open(this.#table.items, item);
    found.clear();
    reader.eachMessage(message => mayHaveRefs(message.bytes) && reader.decode(message));
    const targets = [...found];
    found.clear();
    return targets;
  }

  /** Counts the entries that refer to an object. The first call scans the table. */
  usesOf(id: string): number {
    if (this.#uses === undefined) {
      const uses = new Map<string, number>();
      for (let item = 0; item < this.#table.items.count; item++)
        for (const { id } of this.targetsOf(item)) uses.set(id, (uses.get(id) ?? 0) + 1);
      this.#uses = uses;
    }
    return this.#uses.get(id) ?? 0;
  }
}

const tableRefs = new WeakMap<Table, TableRefs>();

function refsOf(table: Table): TableRefs {
  return tableRefs.getOrInsertComputed(table, () => new TableRefs(table));
}

function targetOf(ref: unknown): ReferenceTarget | undefined {
  return (ref as { [DESCRIBE_REFERENCE]?: () => ReferenceTarget } | null)?.[DESCRIBE_REFERENCE]?.();
}

function idsOf(refs: Layout["refs"]): Set<string | undefined> {
  return new Set(refs?.map(ref => targetOf(ref)?.id));
}

/** The most entries that refer to an object in any one table. Entries of different tables often replace each other. */
function usesOf(tables: readonly Table[], id: string): number {
  return Math.max(0, ...tables.map(table => (table.layout.refs === undefined ? 0 : refsOf(table).usesOf(id))));
}

/**
 * Returns what the entries at `positions` hold, apart from `stayingRefs`, which the entries that replace them have. Each
 * entry counts for its share of an object that several hold.
 */
export function heldByEntries(stack: Stack, positions: Uint32Array, stayingRefs: Layout["refs"]): number {
  let staying: Set<string | undefined> | undefined;
  const sizes = new Map<string, number>();
  let bytes = 0;
  for (const position of positions) {
    const table = stack.locate(position);
    if (table.layout.refs === undefined) continue;
    staying ??= idsOf(stayingRefs);
    for (const { id, heldBytes } of refsOf(table).targetsOf(stack.item))
      if (!staying.has(id)) bytes += sizes.getOrInsertComputed(id, () => heldBytes() / usesOf(stack.tables, id));
  }
  return Math.ceil(bytes);
}

/** Returns what a merge of `layers` releases, whose result has `stayingRefs`. */
export function releasedByMerge(below: Stack, layers: readonly Table[], stayingRefs: Layout["refs"]): number {
  const seen = idsOf(stayingRefs);
  let bytes = 0;
  for (const target of layers.flatMap(({ layout }) => layout.refs ?? []).map(targetOf)) {
    if (target === undefined || seen.has(target.id)) continue;
    seen.add(target.id);
    if (usesOf(below.tables, target.id) === 0) bytes += target.heldBytes();
  }
  return Math.ceil(bytes);
}
