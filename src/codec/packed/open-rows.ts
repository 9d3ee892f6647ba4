import type { MessageState, ValueEncoder } from "../context.ts";

/** The back-reference numbers of the rows of one list. */
interface Range {
  readonly start: number;
  readonly end: number;
  /** Number of open objects with a custom encoding around the list. Their code runs after the rows are filled. */
  readonly outerCustom: number;
  /** Whether a row has been referred to. Any object since `start` may then lead to it. */
  isReferred: boolean;
}

/**
 * Tracks the packed records and arrays whose contents are being written. A decoder fills them only after the last of
 * those contents, so a reducer or serializer that can reach one from its data would find it empty, even if there is no
 * cycle. The message is then written again, without such lists.
 */
export class OpenRows implements MessageState {
  needsSecondPass = false;
  private readonly ranges: Range[] = [];

  /** Calls `write` for the contents of the last `count` objects that were numbered. */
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
