import type { DeferredChunks, Gap } from "./deferred-chunks.ts";

/** Up to this size, a loop takes less time than making a view for a native copy. */
const LOOP_BYTES = 64;

// The output may be a Buffer, whose own `slice` is no copy.
const { slice } = Uint8Array.prototype;

/** The part of `Output` that is needed here. */
interface Output {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  need(p: number, size: number): void;
  sizeOf(start: number, p: number): number;
}

/** The output from `start` to `end`, and the function that writes it again. */
interface Piece {
  readonly start: number;
  readonly end: number;
  readonly write: (p: number) => number;
  /** The range of a buffer that the piece covers. If set, the piece is rewritten only when other ranges were added. */
  readonly extent: { readonly others: readonly unknown[] } | undefined;
}

/** An extension that begins at `start`, around the pieces from `first` until before `last`. */
interface Enclosure {
  readonly start: number;
  readonly first: number;
  readonly last: number;
}

/**
 * The pieces of a message whose bytes depend on later parts of the value. They can be written again without a second look at the value, so
 * its getters run once. The bytes between them move, and the extensions around them get their new sizes.
 */
export class Rewrites {
  /** Where the last piece begins, or -1. */
  lastStart = -1;
  private pieces: Piece[] = [];
  private enclosures: Enclosure[] = [];

  /** Notes a piece behind the others. */
  add(piece: Piece): void {
    this.pieces.push(piece);
    this.lastStart = piece.start;
  }

  /** Notes an extension that has just ended, and that began before the last piece. */
  enclose(start: number): void {
    const { pieces } = this;
    let first = 0;
    for (let high = pieces.length; first < high; ) {
      const middle = (first + high) >> 1;
      if (pieces[middle]!.start > start) high = middle;
      else first = middle + 1;
    }
    this.enclosures.push({ start, first, last: pieces.length });
  }

  clear(): void {
    if (this.lastStart < 0) return;
    this.lastStart = -1;
    this.pieces = [];
    this.enclosures = [];
  }

  /** Writes the pieces again, in the message that ends at `end`. Returns its new end. */
  apply(output: Output, deferred: DeferredChunks, end: number): number {
    const { pieces, enclosures } = this;
    // The new pieces are final.
    this.clear();
    let p = pieces[0]!.start;
    const old = new OldOutput(output, deferred, p, end);
    // The growth before each piece: of the written bytes, and of the message, which has the deferred chunks too.
    const moved = [0];
    const grown = [0];
    for (const piece of pieces) {
      if (piece.extent?.others.length === 0) {
        moved.push(moved.at(-1)!);
        grown.push(grown.at(-1)!);
        continue;
      }
      p = old.copyUntil(piece.start, p);
      const oldSize = old.skipUntil(piece.end);
      const start = p;
      p = piece.write(p);
      moved.push(p - piece.end);
      grown.push(grown.at(-1)! + output.sizeOf(start, p) - oldSize);
    }
    p = old.copyUntil(end, p);
    for (const { start, first, last } of enclosures) {
      const at = start + moved[first]! + 1;
      output.view.setUint32(at, output.view.getUint32(at) + grown[last]! - grown[first]!);
    }
    return p;
  }
}

/** The end of an output, which is taken from it and given back in order. */
class OldOutput {
  private readonly bytes: Uint8Array;
  private readonly gaps: Gap[];
  private gap = 0;
  private at: number;

  constructor(
    private readonly output: Output,
    private readonly deferred: DeferredChunks,
    private readonly start: number,
    end: number,
  ) {
    this.bytes = slice.call(output.bytes, start, end);
    this.gaps = deferred.takeSince(start);
    this.at = start;
  }

  /** Writes all before `until` at `p`. */
  copyUntil(until: number, p: number): number {
    for (let gap = this.nextGap(until); gap !== undefined; gap = this.nextGap(until)) {
      p = this.copyBytes(gap.at, p);
      this.deferred.add(p, gap.bytes, gap.size);
    }
    return this.copyBytes(until, p);
  }

  /** Leaves out all before `until`. Returns its size in the message. */
  skipUntil(until: number): number {
    let size = until - this.at;
    for (let gap = this.nextGap(until); gap !== undefined; gap = this.nextGap(until)) size += gap.size;
    this.at = until;
    return size;
  }

  /** A chunk follows its header, so one at `until` belongs to the bytes before. */
  private nextGap(until: number): Gap | undefined {
    const gap = this.gaps[this.gap];
    if (gap === undefined || gap.at > until) return undefined;
    this.gap++;
    return gap;
  }

  private copyBytes(until: number, p: number): number {
    const { bytes, output } = this;
    const from = this.at - this.start;
    const size = until - this.at;
    this.at = until;
    output.need(p, size);
    const target = output.bytes;
    if (size > LOOP_BYTES) target.set(bytes.subarray(from, from + size), p);
    else for (let i = 0; i < size; i++) target[p + i] = bytes[from + i]!;
    return p + size;
  }
}
