interface Fillable {
  put(value: unknown, options: { pin: false }): Disposable;
}

/** Puts an object that stays until it is evicted, so that enough of them overwrite and evict everything else. */
export function putFiller(store: Fillable, value: unknown): void {
  store.put(value, { pin: false })[Symbol.dispose]();
}

/** Evicts every evictable object. SIEVE spares one that was read until it has evicted twice as many as the store holds. */
export function evictByFilling(store: Fillable & { stats(): { capacity: number } }): void {
  const filler = new Uint8Array(2 ** 20);
  for (let left = 6 * store.stats().capacity; left > 0; left -= filler.length) putFiller(store, filler);
}
