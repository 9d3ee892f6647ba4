/** The heap size of an open collection, without the small tables that it copies from its message. */
const COLLECTION_BYTES = 3 << 10;
const MAX_BYTES = 32 << 20;
/** A full cache admits only one in this many collections, so that a working set that is too large doesn't thrash it. */
const ADMISSION_INTERVAL = 16;

interface Entry {
  readonly chunk: Uint8Array;
  readonly position: number;
  readonly collection: object;
  readonly bytes: number;
}

/** Caches the nested collections that `getIn` has opened, because opening one costs as much as 50 lookups. */
export class NestedCache {
  /** Oldest first. */
  readonly #entries = new Map<number, Entry>();
  #bytes = 0;
  #refused = 0;

  get(chunk: Uint8Array, position: number): object | undefined {
    const entry = this.#entries.get(keyOf(chunk, position));
    return entry !== undefined && entry.chunk === chunk && entry.position === position ? entry.collection : undefined;
  }

  add(chunk: Uint8Array, position: number, messageBytes: number, collection: object): void {
    const key = keyOf(chunk, position);
    const bytes = COLLECTION_BYTES + messageBytes;
    if (this.#entries.has(key)) return;
    if (this.#bytes + bytes > MAX_BYTES && ++this.#refused % ADMISSION_INTERVAL !== 0) return;
    this.#entries.set(key, { chunk, position, collection, bytes });
    this.#bytes += bytes;
    for (const [oldKey, old] of this.#entries) {
      if (this.#bytes <= MAX_BYTES) break;
      this.#entries.delete(oldKey);
      this.#bytes -= old.bytes;
    }
  }
}

/** A chunk's length almost always identifies it. `get` detects the rare collision. */
function keyOf(chunk: Uint8Array, position: number): number {
  return position ^ chunk.length;
}
