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
    if (buffers.length < list.length) {
      list.indexes = new WeakMap();
      list.length = 0;
    }
    for (; list.length < buffers.length; list.length++) {
      const bytes = buffers[list.length]!;
      if (bytes?.buffer === undefined) throw wrongType(`buffers[${list.length}]`, bytes, "a list of Uint8Arrays");
      const pieces = list.indexes.getOrInsertComputed(bytes.buffer, () => new Map());
      pieces.getOrInsert(rangeKey(bytes), list.length);
    }
    return list;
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
