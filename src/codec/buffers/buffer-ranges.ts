/** The largest element size. Starting ranges at multiples of it keeps every typed array aligned. */
export const ALIGNMENT = 8;

/** Gaps between views of at least this many bytes are omitted from the message. Smaller gaps are kept. */
const MIN_GAP = 1024;

/** Sorted, disjoint byte ranges of one buffer, which are concatenated when written. */
export class BufferRanges {
  /** Total size of the ranges. */
  readonly bytes: number;
  private readonly starts: number[] = [];
  private readonly ends: number[] = [];
  /** Offset of each range in the concatenated copy. */
  private readonly offsets: number[] = [];

  /**
   * `views` holds the byte range of each view, in any order. With `isExact`, no other byte of the buffer is written: all
   * gaps are omitted, and padding is zero.
   */
  constructor(
    private readonly buffer: ArrayBuffer,
    private readonly views: readonly (readonly [start: number, end: number])[],
    private readonly isExact: boolean,
  ) {
    const { starts, ends, offsets } = this;
    for (const [start, end] of views.toSorted((a, b) => a[0] - b[0])) {
      const from = start - (start % ALIGNMENT);
      const last = ends.length - 1;
      if (last >= 0 && from - ends[last]! < (isExact ? ALIGNMENT : MIN_GAP)) {
        ends[last] = Math.max(ends[last]!, end);
      } else {
        starts.push(from);
        ends.push(end);
      }
    }
    let bytes = 0;
    for (let i = 0; i < starts.length; i++) {
      // Pad the range so that the next one starts aligned.
      if (i + 1 < starts.length) ends[i] = Math.ceil(ends[i]! / ALIGNMENT) * ALIGNMENT;
      offsets.push(bytes);
      bytes += ends[i]! - starts[i]!;
    }
    this.bytes = bytes;
  }

  get start(): number {
    return this.starts[0]!;
  }

  get end(): number {
    return this.ends.at(-1)!;
  }

  get hasGaps(): boolean {
    return this.starts.length > 1;
  }

  /** Translates an offset in the buffer to an offset in the concatenated copy. */
  offsetOf(start: number): number {
    let low = 0;
    let high = this.starts.length;
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if (this.starts[middle]! <= start) low = middle;
      else high = middle;
    }
    return this.offsets[low]! + start - this.starts[low]!;
  }

  parts(): Iterable<Uint8Array> {
    return this.isExact ? [this.copy()] : this.ranges();
  }

  private *ranges(): Generator<Uint8Array, void> {
    for (let i = 0; i < this.starts.length; i++) {
      yield new Uint8Array(this.buffer, this.starts[i]!, this.ends[i]! - this.starts[i]!);
    }
  }

  /** Concatenates the ranges into a new buffer. */
  copy(): Uint8Array {
    const copy = new Uint8Array(this.bytes);
    if (this.isExact) {
      for (const [start, end] of this.views)
        copy.set(new Uint8Array(this.buffer, start, end - start), this.offsetOf(start));
      return copy;
    }
    let at = 0;
    for (const part of this.ranges()) {
      copy.set(part, at);
      at += part.length;
    }
    return copy;
  }
}
