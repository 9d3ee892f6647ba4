import type { Store } from "../../src/index.ts";

/** Whether any process has ever written an object of this store to an overflow file. `stats` counts only current files. */
export function hasOverflowed(store: Store): boolean {
  const { core, at } = store.internals.segment;
  return core.plasmid_overflow_age(at) < 2 ** 31 - 1;
}
