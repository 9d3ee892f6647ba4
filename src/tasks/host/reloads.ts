interface OpenPool {
  /** The load of this module by which it was opened. */
  readonly load: object;
  readonly store: string;
  readonly rest: () => void;
}

/** The open pools of this thread. `bun --hot` loads all modules again, and then nobody closes the pools of the earlier load. */
const KEY = Symbol.for(`plasmid.pools ${import.meta.path}`);
const shared = globalThis as unknown as Record<symbol, Set<OpenPool> | undefined>;
shared[KEY] ??= new Set();
const pools = shared[KEY];
const load = {};

/**
 * Notes that a pool is open until the returned function is called. `rest` ends its idle workers: a later load calls it when it opens the same
 * store.
 */
export function notePool(store: string, rest: () => void): () => void {
  for (const pool of pools) if (pool.load !== load && pool.store === store) pool.rest();
  const own = { load, store, rest };
  pools.add(own);
  return () => pools.delete(own);
}
