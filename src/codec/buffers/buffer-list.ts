/** The buffers that earlier messages handed out to a list, to which one more message may refer. */
export class BufferList {
  /** How many buffers of the list are known here. */
  length = 0;
  /** The indexes in the list, by buffer and then by the part of it. */
  private places = new WeakMap<ArrayBufferLike, Map<string, number>>();

  private constructor(private readonly buffers: readonly Uint8Array[]) {}

  /** Returns what is known of a list. The next message with the same list only looks at the buffers that were added since. */
  static of(buffers: readonly Uint8Array[]): BufferList {
    let list = lists.get(buffers);
    if (list === undefined) {
      list = new BufferList(buffers);
      lists.set(buffers, list);
    }
    list.update();
    return list;
  }

  private update(): void {
    const { buffers } = this;
    if (buffers.length < this.length) {
      this.places = new WeakMap();
      this.length = 0;
    }
    for (; this.length < buffers.length; this.length++) {
      const bytes = buffers[this.length]!;
      let parts = this.places.get(bytes.buffer);
      if (parts === undefined) {
        parts = new Map();
        this.places.set(bytes.buffer, parts);
      }
      const part = partOf(bytes);
      if (!parts.has(part)) parts.set(part, this.length);
    }
  }

  /** The index of the very same bytes; -1 if they are not there. */
  indexOf(bytes: Uint8Array): number {
    const index = this.places.get(bytes.buffer)?.get(partOf(bytes)) ?? -1;
    const one = this.buffers[index];
    // The caller may have changed the list since.
    return one !== undefined && one.buffer === bytes.buffer && partOf(one) === partOf(bytes) ? index : -1;
  }
}

const lists = new WeakMap<readonly Uint8Array[], BufferList>();

function partOf({ byteOffset, byteLength }: Uint8Array): string {
  return `${byteOffset} ${byteLength}`;
}
