// The encodings of a view: with inline bytes, with an out-of-band buffer, or with a back reference to its buffer.

import { isDetached } from "../buffers/buffer-fields.ts";
import { ELEMENT_BYTES, KIND_UINT8 } from "../buffers/typed-array.ts";
import type { BufferRanges, Extent } from "../buffers/used-ranges.ts";
import type { EncodeContext } from "../context.ts";
import * as c from "../wire/constants.ts";
import { failResized } from "../wire/deferred-chunks.ts";

/** A view as the message has it: its `bytes` start at the offset `at` of the buffer that is written. */
interface WrittenView {
  readonly kind: number;
  readonly at: number;
  readonly bytes: number;
}

/** A view of the bytes `[start, end)` of a buffer. */
interface ViewRange {
  readonly buffer: ArrayBuffer;
  readonly kind: number;
  readonly start: number;
  readonly end: number;
  /** The buffer's back-reference number, or -1 if this is its first view. */
  readonly number: number;
}

/** Writes a view with its bytes inline. */
export function writeInline(encoder: EncodeContext, kind: number, own: Uint8Array, p: number): number {
  const bytes = own.length;
  if (kind === KIND_UINT8) return encoder.writeBytes(own, encoder.writeBinHeader(bytes, p));
  const q = encoder.writeByte(kind, encoder.writeExtHeader(c.EXT_INLINE_VIEW, bytes + 1, p));
  return encoder.writeBytes(own, q);
}

/** Writes a view that covers all of `own`, which goes out of band. */
export function writeOutOfBand(encoder: EncodeContext, kind: number, own: Uint8Array, p: number): number {
  const view = { kind, at: 0, bytes: own.length };
  return writeIndexed(encoder, q => writeOutOfBandView(encoder, view, own, q), p);
}

/** Writes an ArrayBuffer, out of band or inline. */
export function writeBuffer(encoder: EncodeContext, bytes: Uint8Array, outOfBand: boolean, p: number): number {
  if (!outOfBand) return encoder.writeBytes(bytes, encoder.writeExtHeader(c.EXT_BUFFER, bytes.length, p));
  encoder.hasWholeBuffers = true;
  return writeIndexed(encoder, at => encoder.writeIndexExt(c.EXT_OUT_OF_BAND, encoder.addOutOfBand(bytes), at), p);
}

/** Writes an item that holds an out-of-band buffer's index, which may change if an earlier view is rewritten. */
function writeIndexed(encoder: EncodeContext, write: (p: number) => number, p: number): number {
  return encoder.rewrites.lastStart < 0 ? write(p) : encoder.writeRewritable(write, p);
}

/** Writes a view whose buffer is already in the message. */
export function writeViewWithBackReference(
  encoder: EncodeContext,
  view: WrittenView,
  number: number,
  p: number,
): number {
  return closeShortView(encoder, p, encoder.writeBackReference(number, writeShortView(encoder, view, p)));
}

/** Writes a view on a buffer of which only `extent` is encoded. */
export function writeRange(encoder: EncodeContext, range: ViewRange, extent: Extent, p: number): number {
  return encoder.writeRewritable(at => writeInExtent(encoder, range, extent, at), p, extent);
}

function writeInExtent(encoder: EncodeContext, range: ViewRange, extent: Extent, p: number): number {
  const { buffer, kind, start, end, number } = range;
  const { ranges } = extent;
  const view = { kind, at: ranges === null ? start - extent.start : ranges.offsetOf(start), bytes: end - start };
  if (number >= 0) return writeViewWithBackReference(encoder, view, number, p);
  if (isDetached(buffer)) failResized();
  if (ranges !== null) return writeCompacted(encoder, view, ranges, p);
  const all = new Uint8Array(buffer, extent.start, extent.end - extent.start);
  if (encoder.isOutOfBand(buffer, extent.start, extent.end)) return writeOutOfBandView(encoder, view, all, p);
  return all.length === view.bytes ? writeInline(encoder, kind, all, p) : writeWithBuffer(encoder, view, [all], p);
}

/** Writes a view whose buffer is compacted to `ranges`, omitting the gaps between its views. */
function writeCompacted(encoder: EncodeContext, view: WrittenView, ranges: BufferRanges, p: number): number {
  if (ranges.bytes >= encoder.bufferThreshold) {
    const copy = ranges.copy();
    if (encoder.isOutOfBand(copy.buffer as ArrayBuffer, 0, copy.length))
      return writeOutOfBandView(encoder, view, copy, p);
  }
  return writeWithBuffer(encoder, view, ranges.pieces(), p);
}

function writeOutOfBandView(encoder: EncodeContext, view: WrittenView, all: Uint8Array, p: number): number {
  const q = writeShortView(encoder, view, p);
  return closeShortView(encoder, p, encoder.writeIndexExt(c.EXT_OUT_OF_BAND, encoder.addOutOfBand(all), q));
}

/** Writes a view with a nested buffer, which is concatenated from `pieces`. */
function writeWithBuffer(encoder: EncodeContext, view: WrittenView, pieces: readonly Uint8Array[], p: number): number {
  const size = pieces.reduce((sum, piece) => sum + piece.length, 0);
  let q = writeViewFields(encoder, view, encoder.writeOpenExtHeader(c.EXT_VIEW, 0, p));
  q = encoder.writeExtHeader(c.EXT_BUFFER, size, q);
  for (const piece of pieces) q = encoder.writeBytes(piece, q);
  encoder.closeExt(p, q);
  return q;
}

/** Writes the start of a view whose buffer follows as an index. Such a view always fits a one-byte size (ext 8). */
export function writeShortView(encoder: EncodeContext, view: WrittenView, p: number): number {
  encoder.ensure(p, 3);
  encoder.bytes[p] = c.EXT8;
  encoder.bytes[p + 2] = c.EXT_VIEW;
  return writeViewFields(encoder, view, p + 3);
}

export function closeShortView(encoder: EncodeContext, start: number, p: number): number {
  encoder.bytes[start + 1] = p - start - 3;
  return p;
}

function writeViewFields(encoder: EncodeContext, { kind, at, bytes }: WrittenView, p: number): number {
  return encoder.writeUint(bytes / ELEMENT_BYTES[kind]!, encoder.writeUint(at, encoder.writeByte(kind, p)));
}
