/** Holds the most recent `capacity` items. */
export class Ring<T> {
  readonly #capacity: number;
  readonly #items: T[] = [];
  #next = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Adds an item, which replaces the oldest one if the ring is full. */
  push(item: T): void {
    this.#items[this.#next] = item;
    this.#next = (this.#next + 1) % this.#capacity;
  }

  /** Returns the item in a slot. Items take the slots 0 to `capacity - 1` in turn. */
  inSlot(slot: number): T | undefined {
    return this.#items[slot];
  }

  /** Returns the items, oldest first. */
  toArray(): T[] {
    return [...this.#items.slice(this.#next), ...this.#items.slice(0, this.#next)];
  }
}
