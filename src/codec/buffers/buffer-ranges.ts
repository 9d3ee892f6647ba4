/** Typed arrays start at multiples of their element's size, 8 at most; a range that starts at one keeps them aligned. */
export const ALIGNMENT = 8;

/** So many bytes that no view shows are left out of a message. Views that are closer keep their distance. */
const LEAST_GAP = 1024;

/** Ranges of one buffer, one behind the other: from low to high, apart, and moved together when they are written. */
export class BufferRanges {
  /** Bytes of all of them. */
  readonly bytes: number;
  private readonly starts: number[] = [];
  private readonly ends: number[] = [];
  /** Where each begins in the message's copy. */
  private readonly places: number[] = [];

  /** `shown`: start and end of each view, in any order. */
  constructor(
    private readonly buffer: ArrayBuffer,
    shown: readonly (readonly [start: number, end: number])[],
  ) {
    const { starts, ends, places } = this;
    for (const [start, end] of shown.toSorted((a, b) => a[0] - b[0])) {
      const from = start - (start % ALIGNMENT);
      const last = ends.length - 1;
      if (last >= 0 && from - ends[last]! < LEAST_GAP) {
        ends[last] = Math.max(ends[last]!, end);
      } else {
        starts.push(from);
        ends.push(end);
      }
    }
    let bytes = 0;
    for (let i = 0; i < starts.length; i++) {
      // The next one begins aligned, too.
      if (i + 1 < starts.length) ends[i] = Math.ceil(ends[i]! / ALIGNMENT) * ALIGNMENT;
      places.push(bytes);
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

  /** Whether anything between them is left out. */
  get areApart(): boolean {
    return this.starts.length > 1;
  }

  /** Where the start of a view is in the copy. */
  placeOf(start: number): number {
    let low = 0;
    let high = this.starts.length;
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if (this.starts[middle]! <= start) low = middle;
      else high = middle;
    }
    return this.places[low]! + start - this.starts[low]!;
  }

  /** The bytes of each. */
  *parts(): Generator<Uint8Array, void> {
    for (let i = 0; i < this.starts.length; i++) {
      yield new Uint8Array(this.buffer, this.starts[i]!, this.ends[i]! - this.starts[i]!);
    }
  }

  /** All in a buffer of their own. */
  copy(): Uint8Array {
    const copy = new Uint8Array(this.bytes);
    let at = 0;
    for (const part of this.parts()) {
      copy.set(part, at);
      at += part.length;
    }
    return copy;
  }
}
