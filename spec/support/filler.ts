/** Puts an object that stays until it is evicted, so that enough of them overwrite and evict everything else. */
export function putFiller(store: { put(value: unknown): Disposable }, value: unknown): void {
  const ref = store.put(value);
  // Unreachable objects would only replace each other.
  ref.toString();
  ref[Symbol.dispose]();
}
