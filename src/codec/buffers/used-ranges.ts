import { partitionPoint } from "../../base/arrays/binary-search.ts";
import { isPool } from "../../runtime/values/object-size.ts";
import { lengthOfAnyBuffer } from "./buffer-fields.ts";

/** The largest element size. Starting ranges at multiples of it keeps every typed array aligned. */
const ALIGNMENT = 8;

/** Gaps between views of at least this many bytes are omitted from the message. Smaller gaps are kept. */
const MIN_GAP = 1024;

/** Sorted, disjoint byte ranges of one buffer, which are concatenated when written. */
export class BufferRanges {
  /** Total size of the ranges. */
  readonly bytes: number;
  /** `offset` is that of the range in the concatenated copy. */
  readonly list: { readonly start: number; end: number; readonly offset: number }[] = [];

  /**
   * `views` holds the byte range of each view, in any order. With `isExact`, no other byte of the buffer is written: all
   * gaps are omitted, and padding is zero.
   */
  constructor(
    private readonly buffer: ArrayBuffer,
    private readonly views: readonly (readonly [start: number, end: number])[],
    private readonly isExact: boolean,
  ) {
    for (const [start, end] of views.toSorted((a, b) => a[0] - b[0])) {
      const from = start - (start % ALIGNMENT);
      const last = this.list.at(-1);
      if (last === undefined) {
        this.list.push({ start: from, end, offset: 0 });
      } else if (from - last.end < (isExact ? ALIGNMENT : MIN_GAP)) {
        last.end = Math.max(last.end, end);
      } else {
        // Pad the range so that the next one starts aligned.
        last.end = Math.ceil(last.end / ALIGNMENT) * ALIGNMENT;
        this.list.push({ start: from, end, offset: last.offset + last.end - last.start });
      }
    }
    this.bytes = this.offsetOf(this.list.at(-1)!.end);
  }

  /** Translates an offset in the buffer to an offset in the concatenated copy. */
  offsetOf(start: number): number {
    const { list } = this;
    const range = list[partitionPoint(list.length - 1, i => list[i + 1]!.start > start)]!;
    return range.offset + start - range.start;
  }

  pieces(): Uint8Array[] {
    if (this.isExact) return [this.copy()];
    return this.list.map(({ start, end }) => new Uint8Array(this.buffer, start, end - start));
  }

  /** Concatenates the ranges into a new buffer. */
  copy(): Uint8Array {
    const copy = new Uint8Array(this.bytes);
    const ranges = this.isExact ? this.views : this.list.map(({ start, end }) => [start, end] as const);
    for (const [start, end] of ranges) copy.set(new Uint8Array(this.buffer, start, end - start), this.offsetOf(start));
    return copy;
  }
}

/** The part of an ArrayBuffer that is written: `[start, end)` in bytes. */
export interface Extent {
  start: number;
  end: number;
  /** The byte ranges of the buffer's other views. Until `settle` runs, `start` and `end` cover only the first view. */
  readonly others: [start: number, end: number][];
  /** If set, only these ranges are written and the gaps between them are omitted. */
  ranges: BufferRanges | null;
}

/**
 * Tracks which bytes of each ArrayBuffer the value's views cover, so that a pooled Buffer or one row of a large table
 * does not pull its whole buffer into the message.
 *
 * The first view of a buffer is written before the others are known. If a later view covers more, `unsettled` is set
 * and the views must be rewritten after `settle`. A buffer that has no `Extent` is written whole.
 */
export class UsedRanges {
  /** Whether a view reached outside the range written for the first view of its buffer. */
  unsettled = false;
  /** Whether the message contains any buffer so far. */
  any = false;
  /** Buffers that were written together with their subclass or own properties. */
  readonly withExtras = new Set<ArrayBuffer>();
  private extents: Map<ArrayBuffer, Extent> | null = null;

  /** Records the first view of a buffer, which covers `[start, end)`. */
  addFirstView(buffer: ArrayBuffer, start: number, end: number): Extent | undefined {
    this.any = true;
    if (end - start === lengthOfAnyBuffer(buffer)) return undefined;
    const extent: Extent = { start, end, others: [], ranges: null };
    this.extents ??= new Map();
    this.extents.set(buffer, extent);
    return extent;
  }

  /** Records that `[start, end)` of an already written buffer is needed too. */
  addRange(buffer: ArrayBuffer, start: number, end: number): Extent | undefined {
    const extent = this.extents?.get(buffer);
    if (extent === undefined) return undefined;
    if (start >= extent.start && end <= extent.end && extent.start % ALIGNMENT === 0) return extent;
    const last = extent.others.at(-1);
    // Merge adjacent ranges.
    if (last !== undefined && last[1] === start) last[1] = end;
    else extent.others.push([start, end]);
    this.unsettled = true;
    return extent;
  }

  /**
   * Widens each extent to cover all views of its buffer, and drops the gaps between the views. Dropping gaps needs a
   * copy, so an extent of `threshold` bytes or more does that only if the gaps are over half of it. The gaps in a pool
   * are always dropped, because they hold the data of unrelated Buffers.
   */
  settle(threshold: number): void {
    for (const [buffer, extent] of this.extents ?? []) {
      if (extent.others.length === 0) continue;
      const isExact = isPool(buffer, lengthOfAnyBuffer(buffer));
      const ranges = new BufferRanges(buffer, [[extent.start, extent.end], ...extent.others], isExact);
      extent.start = ranges.list[0]!.start;
      extent.end = ranges.list.at(-1)!.end;
      const span = extent.end - extent.start;
      if (isExact || (ranges.list.length > 1 && (span < threshold || 2 * ranges.bytes < span))) extent.ranges = ranges;
    }
  }

  clear(): void {
    if (!this.any) return;
    this.any = false;
    if (this.withExtras.size > 0) this.withExtras.clear();
    this.extents = null;
    this.unsettled = false;
  }
}
