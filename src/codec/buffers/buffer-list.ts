import { wrongType } from "../../base/arguments.ts";

/** Indexes a `buffers` list that several messages share, so that a later message can reuse earlier entries. */
export class BufferList {
  /** Number of list entries indexed so far. */
  length = 0;
  /** The position of each entry in `buffers`, keyed by its ArrayBuffer and then by its byte range. */
  private indexes = new WeakMap<ArrayBufferLike, Map<string, number>>();

  private constructor(private readonly buffers: readonly Uint8Array[]) {}

  /** Returns the cached index for a list, updated with the entries appended since the last call. */
  static of(buffers: readonly Uint8Array[]): BufferList {
    const list = lists.getOrInsertComputed(buffers, () => new BufferList(buffers));
    list.update();
    return list;
  }

  private update(): void {
    const { buffers } = this;
    if (buffers.length < this.length) {
      this.indexes = new WeakMap();
      this.length = 0;
    }
    for (; this.length < buffers.length; this.length++) {
      const bytes = buffers[this.length]!;
      if (bytes?.buffer === undefined) throw wrongType(`buffers[${this.length}]`, bytes, "a list of Uint8Arrays");
      const pieces = this.indexes.getOrInsertComputed(bytes.buffer, () => new Map());
      pieces.getOrInsert(rangeKey(bytes), this.length);
    }
  }

  /** Returns the index of the entry that covers exactly the same memory, or -1. */
  indexOf(bytes: Uint8Array): number {
    const index = this.indexes.get(bytes.buffer)?.get(rangeKey(bytes)) ?? -1;
    const entry = this.buffers[index];
    // Verify the entry, because the caller may have changed the list since it was indexed.
    return entry !== undefined && entry.buffer === bytes.buffer && rangeKey(entry) === rangeKey(bytes) ? index : -1;
  }
}

const lists = new WeakMap<readonly Uint8Array[], BufferList>();

function rangeKey({ byteOffset, byteLength }: Uint8Array): string {
  return `${byteOffset} ${byteLength}`;
}
