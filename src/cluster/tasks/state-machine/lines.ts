const READY = Number.NEGATIVE_INFINITY;

/** Releases the items of each line in order as they become ready. An item holds up later ones only until a deadline. */
export class Lines<Key, Item> {
  readonly #lines = new Map<Key, Map<Item, number>>();

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  has(key: Key): boolean {
    return this.#lines.has(key);
  }

  add(key: Key, item: Item, deadline: number): void {
    (this.#lines.get(key) ?? this.#lines.getOrInsert(key, new Map())).set(item, deadline);
  }

  /** Marks an item as ready, and returns the items that are released. */
  complete(key: Key, item: Item, now: number): Item[] {
    const line = this.#lines.get(key);
    if (!line?.has(item)) return [item];
    line.set(item, READY);
    return this.#advance(key, now);
  }

  /** Removes an item. The next `expire` releases those behind it. */
  delete(key: Key, item: Item): void {
    const line = this.#lines.get(key);
    if (line?.delete(item) && line.size === 0) this.#lines.delete(key);
  }

  /** Returns the items that are no longer held up. */
  expire(now: number): Item[] {
    return [...this.#lines.keys()].flatMap(key => this.#advance(key, now));
  }

  #advance(key: Key, now: number): Item[] {
    const released: Item[] = [];
    for (const [item, deadline] of this.#lines.get(key)!) {
      if (deadline > now) break;
      if (deadline === READY) released.push(item);
      this.delete(key, item);
    }
    return released;
  }
}
