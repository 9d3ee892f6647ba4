import { partitionPoint } from "../../base/arrays/binary-search.ts";
import type { Chunk, DeferredChunks } from "./deferred-chunks.ts";

/** Up to this size, a loop is faster than creating a view for a native copy. */
const LOOP_BYTES = 64;

// Always use Uint8Array's `slice`: the output may be a Buffer, whose own `slice` does not copy.
const { slice } = Uint8Array.prototype;

/** The part of `Output` that is needed here. */
interface Output {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  ensure(p: number, size: number): void;
  sizeOf(start: number, p: number): number;
}

/** The output from `start` to `end`, and the function that writes it again. */
interface Piece {
  readonly start: number;
  readonly end: number;
  readonly write: (p: number) => number;
  /** The buffer range that the piece wrote. If set, the piece is rewritten only if later views added to `others`. */
  readonly extent: { readonly others: readonly unknown[] } | undefined;
}

/** An extension that begins at `start` and contains the pieces `[first, last)`. */
interface Enclosure {
  readonly start: number;
  readonly first: number;
  readonly last: number;
}

/**
 * Tracks the pieces of a message whose bytes depend on later parts of the value. They are rewritten without reading the
 * value again, so getters run once. The bytes between them are moved, and enclosing extensions are resized.
 */
export class Rewrites {
  /** Where the last piece begins, or -1. */
  lastStart = -1;
  private pieces: Piece[] = [];
  private enclosures: Enclosure[] = [];

  /** Pieces must be added in message order. */
  add(piece: Piece): void {
    this.pieces.push(piece);
    this.lastStart = piece.start;
  }

  /** Records an extension that has just been closed and contains at least the last piece. */
  enclose(start: number): void {
    const { pieces } = this;
    const first = partitionPoint(pieces.length, i => pieces[i]!.start > start);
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
    // Stop tracking, because the pieces written below are never rewritten again.
    this.clear();
    let p = pieces[0]!.start;
    const old = new OldOutput(output, deferred, p, end);
    // Running totals of bytes that rewriting added before each piece: without deferred chunks (`moved`), and with them.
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

/** A copy of the output's tail, which is copied back in order during a rewrite. */
class OldOutput {
  private readonly bytes: Uint8Array;
  private readonly chunks: Chunk[];
  private chunk = 0;
  private at: number;

  constructor(
    private readonly output: Output,
    private readonly deferred: DeferredChunks,
    private readonly start: number,
    end: number,
  ) {
    this.bytes = slice.call(output.bytes, start, end);
    this.chunks = deferred.takeSince(start);
    this.at = start;
  }

  /** Copies the old bytes up to offset `until` to position `p`. */
  copyUntil(until: number, p: number): number {
    for (let chunk = this.nextChunk(until); chunk !== undefined; chunk = this.nextChunk(until)) {
      p = this.copyBytes(chunk.at, p);
      this.deferred.add(p, chunk.bytes, chunk.size);
    }
    return this.copyBytes(until, p);
  }

  /** Skips the old bytes up to offset `until`. Returns their size, including deferred chunks. */
  skipUntil(until: number): number {
    let size = until - this.at;
    for (let chunk = this.nextChunk(until); chunk !== undefined; chunk = this.nextChunk(until)) size += chunk.size;
    this.at = until;
    return size;
  }

  /** Takes the next deferred chunk up to and including offset `until`: a chunk belongs to the header before it. */
  private nextChunk(until: number): Chunk | undefined {
    const chunk = this.chunks[this.chunk];
    if (chunk === undefined || chunk.at > until) return undefined;
    this.chunk++;
    return chunk;
  }

  private copyBytes(until: number, p: number): number {
    const { bytes, output } = this;
    const from = this.at - this.start;
    const size = until - this.at;
    this.at = until;
    output.ensure(p, size);
    const target = output.bytes;
    if (size > LOOP_BYTES) target.set(bytes.subarray(from, from + size), p);
    else for (let i = 0; i < size; i++) target[p + i] = bytes[from + i]!;
    return p + size;
  }
}
