import type { Key } from "../keys.ts";
import type { Stack } from "../read/stack.ts";
import { Table } from "../read/table.ts";
import { Builder } from "../write/builder.ts";

/** Most lookups miss in a layer. At this load, a miss reads 2.5 slots on average instead of 8.5. */
const LAYER_SLOTS_PER_ENTRY = 2;

/** Writes a new base or layer for a version. The entries must be added in their final order, and tombstones last. */
export class TableWriter {
  readonly #stack: Stack;
  readonly #builder = new Builder();
  readonly #copiers = new Map<Table, (item: number) => void>();

  constructor(stack: Stack) {
    this.#stack = stack;
  }

  copy(source: Table, item: number): void {
    let copy = this.#copiers.get(source);
    if (copy === undefined) {
      copy = this.#builder.copierFrom(source.layout);
      this.#copiers.set(source, copy);
    }
    copy(item);
  }

  addTombstone(key: Key): void {
    this.#builder.addTombstone(key);
  }

  /** Pass the positions of a layer, and nothing for a base. */
  *finish(layer?: { positions: Uint32Array; removed: Uint32Array }): Generator<void, Table> {
    const { base } = this.#stack;
    // With the base's seed, one hash serves all tables.
    const layout = yield* this.#builder.finishInOrder(base.seed, layer && LAYER_SLOTS_PER_ENTRY);
    if (layout === null) return base.reader.fail("it has a key twice");
    const own = layer ? { version: 2, ...layer } : base.layout.sorted && { sorted: true };
    const table = new Table({ ...layout, ...own }, base.options);
    table.stores = [];
    return table;
  }
}
