import type { MessageState, ValueEncoder } from "../context.ts";

/** The back-reference numbers of the rows of one list. */
interface Range {
  readonly start: number;
  readonly end: number;
  /** Number of reduced or serialized objects that enclose the list. They are safe: they are built after its rows. */
  readonly outerCustom: number;
  /** Whether a back reference points to one of the rows. Any object numbered from `start` on may then reach it. */
  isReferred: boolean;
}

/**
 * Tracks the packed records and arrays whose contents are being written. The decoder fills these rows only after
 * it has read all their contents. A reducer or serializer among the contents whose data refers to a row would see that
 * row empty, even if there is no cycle. In that case, the message is written again without such lists.
 */
export class OpenRows implements MessageState {
  needsSecondPass = false;
  private readonly ranges: Range[] = [];

  /** Calls `write`, which writes the contents of the `count` most recently numbered objects, and tracks those. */
  static around(encoder: ValueEncoder, count: number, write: () => number): number {
    const rows = encoder.stateOf(OpenRows);
    encoder.openRows = rows;
    const { ranges } = rows;
    const end = encoder.memo.count;
    ranges.push({ start: end - count, end, outerCustom: encoder.openCustom, isReferred: false });
    const q = write();
    ranges.pop();
    return q;
  }

  /** Call for each back reference. */
  noteReference(number: number, openCustom: number): void {
    const { ranges } = this;
    for (let i = 0; i < ranges.length && number >= ranges[i]!.start; i++) {
      const range = ranges[i]!;
      if (number < range.end) range.isReferred = true;
      if (range.isReferred && openCustom > range.outerCustom) this.needsSecondPass = true;
    }
  }
}
