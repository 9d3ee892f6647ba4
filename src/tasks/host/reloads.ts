interface OpenPool {
  /** Identifies the evaluation of this module that opened the pool. */
  readonly load: object;
  readonly store: string;
  readonly rest: () => void;
}

/** This thread's open pools. Global, because `bun --hot` reloads all modules without closing the earlier pools. */
const KEY = Symbol.for(`plasmid.pools ${import.meta.path}`);
const shared = globalThis as unknown as Record<symbol, Set<OpenPool> | undefined>;
shared[KEY] ??= new Set();
const pools = shared[KEY];
const load = {};

/**
 * Registers an open pool until the returned function is called. If a hot reload opens the same store again, `rest` is
 * called to retire this pool's workers.
 */
export function registerPool(store: string, rest: () => void): () => void {
  for (const pool of pools) if (pool.load !== load && pool.store === store) pool.rest();
  const own = { load, store, rest };
  pools.add(own);
  return () => pools.delete(own);
}
