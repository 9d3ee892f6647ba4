import { type Layout, VERSION } from "../format.ts";
import { Table } from "../read/table.ts";
import { Builder } from "../write/builder.ts";

/** Most lookups miss in a layer. At this load, a miss reads 2.5 slots on average instead of 8.5. */
const LAYER_SLOTS_PER_ENTRY = 2;

export function newLayerBuilder(): Builder {
  return new Builder(VERSION, true);
}

/** Indexes a new base to replace `base`. The builder must have the entries in their final order. */
export function* finishBase(base: Table, builder: Builder): Generator<void, Table> {
  const layout = yield* builder.finishInOrder(base.seed);
  return newTable(base, layout, base.layout.sorted === true ? { sorted: true } : {}, base.stores);
}

/** Indexes a new layer above `base`. The builder must have the entries in their final order, and then the tombstones. */
export function* finishLayer(
  base: Table,
  builder: Builder,
  positions: Uint32Array,
  removed: Uint32Array,
): Generator<void, Table> {
  // With the base's seed, one hash serves all tables.
  const layout = yield* builder.finishInOrder(base.seed, LAYER_SLOTS_PER_ENTRY);
  return newTable(base, layout, { version: 2, positions, removed }, []);
}

function newTable(base: Table, layout: Layout | null, more: Partial<Layout>, stores: readonly string[]): Table {
  const table = new Table({ ...(layout ?? base.reader.fail("it has a key twice")), ...more }, base.options);
  table.stores = stores;
  return table;
}
