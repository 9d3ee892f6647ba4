const READY = Number.NEGATIVE_INFINITY;

/** Releases the items of each key in order as they become ready. An item holds up later ones only until a deadline. */
export class Sequencer<Key, Item> {
  readonly #queues = new Map<Key, Map<Item, number>>();

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  has(key: Key): boolean {
    return this.#queues.has(key);
  }

  add(key: Key, item: Item, deadline: number): void {
    (this.#queues.get(key) ?? this.#queues.getOrInsert(key, new Map())).set(item, deadline);
  }

  /** Marks an item as ready, and returns the items that are released. */
  complete(key: Key, item: Item, now: number): Item[] {
    const queue = this.#queues.get(key);
    if (!queue?.has(item)) return [item];
    queue.set(item, READY);
    return this.#advance(key, now);
  }

  /** Removes an item. The next `expire` releases those behind it. */
  delete(key: Key, item: Item): void {
    const queue = this.#queues.get(key);
    if (queue?.delete(item) && queue.size === 0) this.#queues.delete(key);
  }

  /** Returns the items that are no longer held up. */
  expire(now: number): Item[] {
    return [...this.#queues.keys()].flatMap(key => this.#advance(key, now));
  }

  #advance(key: Key, now: number): Item[] {
    const released: Item[] = [];
    for (const [item, deadline] of this.#queues.get(key)!) {
      if (deadline > now) break;
      if (deadline === READY) released.push(item);
      this.delete(key, item);
    }
    return released;
  }
}
