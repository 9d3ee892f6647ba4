import { lengthOfEither } from "./buffer-fields.ts";
import { ALIGNMENT, BufferRanges } from "./buffer-ranges.ts";

/** The part of an ArrayBuffer that is written: `[start, end)` in bytes. */
export interface Extent {
  start: number;
  end: number;
  /** The ranges of the other views; the first view has `start` and `end`. */
  readonly others: [start: number, end: number][];
  /** Only these are written. */
  ranges: BufferRanges | null;
}

/**
 * Which part of each ArrayBuffer goes into the message: what the views in the value show of it, no more. A Buffer cut from a pool, or
 * one row of a large table, does not drag the rest along.
 *
 * The first view of a buffer writes its bytes before the others are known. If a later one shows more, `unsettled` is set, and the views
 * have to be written again after `settle`. A buffer without an extent is written whole.
 */
export class UsedRanges {
  /** A view did not fit into what the first one wrote. */
  unsettled = false;
  /** Whether there are any buffers. */
  any = false;
  /** Buffers that were written with what is around them: their class, their lock, properties. */
  readonly withExtras = new Set<ArrayBuffer>();
  private extents: Map<ArrayBuffer, Extent> | null = null;

  /** The buffer is met for the first time, by a view that shows `[start, end)`. */
  first(buffer: ArrayBuffer, start: number, end: number): Extent | undefined {
    this.any = true;
    if (end - start === lengthOfEither(buffer)) return undefined;
    const extent: Extent = { start, end, others: [], ranges: null };
    this.extents ??= new Map();
    this.extents.set(buffer, extent);
    return extent;
  }

  /** The buffer is written already, and `[start, end)` of it is needed. */
  again(buffer: ArrayBuffer, start: number, end: number): Extent | undefined {
    const extent = this.extents?.get(buffer);
    if (extent === undefined) return undefined;
    if (start >= extent.start && end <= extent.end && extent.start % ALIGNMENT === 0) return extent;
    const last = extent.others.at(-1);
    // Rows that follow one another are one.
    if (last !== undefined && last[1] === start) last[1] = end;
    else extent.others.push([start, end]);
    this.unsettled = true;
    return extent;
  }

  /**
   * Widens the extents to all views. From `shared` bytes on, a buffer may be handed out as it is: then nothing is left out of it, unless
   * that is more than half.
   */
  settle(shared: number): void {
    for (const [buffer, extent] of this.extents ?? []) {
      if (extent.others.length === 0) continue;
      const ranges = new BufferRanges(buffer, [[extent.start, extent.end], ...extent.others]);
      extent.start = ranges.start;
      extent.end = ranges.end;
      const span = extent.end - extent.start;
      if (ranges.areApart && (span < shared || 2 * ranges.bytes < span)) extent.ranges = ranges;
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
