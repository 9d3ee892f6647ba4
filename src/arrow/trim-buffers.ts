import { LoneView } from "../codec/types/views.ts";
import type { Elements, StoredArray, StoredBatch } from "./stored.ts";

/** Unused bytes tolerated between the arrays in one buffer: this many, or the used bytes / PADDING_DIVISOR if more. */
const PADDING_BYTES = 4096;
const PADDING_DIVISOR = 32;

/**
 * Keeps unused bytes out of an encoded table. The encoder normally writes a shared ArrayBuffer in one piece, including
 * the gaps between arrays. Where the gaps are large, as in a slice of a table, this wraps each array in a LoneView,
 * which is encoded separately. Afterwards only the encoder can use the batches.
 */
export function trimBuffers(batches: readonly StoredBatch[]): void {
  const arrays = arraysOf(batches);
  const byBuffer = new Map<ArrayBufferLike, { used: number; start: number; end: number }>();
  for (const { buffers } of arrays) {
    for (const elements of buffers) {
      if (elements === null || elements.byteLength === 0) continue;
      const { buffer, byteOffset, byteLength } = elements;
      const range = byBuffer.getOrInsert(buffer, { used: 0, start: byteOffset, end: 0 });
      range.used += byteLength;
      range.start = Math.min(range.start, byteOffset);
      range.end = Math.max(range.end, byteOffset + byteLength);
    }
  }
  for (const { buffers } of arrays) {
    for (const [i, elements] of buffers.entries()) {
      if (elements === null) continue;
      const { used, start, end } = byBuffer.get(elements.buffer) ?? { used: 0, start: 0, end: 0 };
      const isSparse = end - start - used > Math.max(PADDING_BYTES, used / PADDING_DIVISOR);
      // Copy an empty array, because even an empty view would cause its underlying buffer to be encoded.
      if (elements.byteLength === 0) buffers[i] = copyOf(elements);
      else if (!(elements.buffer instanceof ArrayBuffer) || elements.buffer.resizable) buffers[i] = copyOf(elements);
      else if (isSparse) (buffers as unknown[])[i] = new LoneView(elements as ArrayBufferView<ArrayBuffer>);
    }
  }
}

/** Copies an array's elements. Uses the built-in `slice`, because a Buffer's own does not copy. */
const copyOf = (elements: Elements) => Uint8Array.prototype.slice.call(elements);

/** All arrays of the batches, with each dictionary once. */
function arraysOf(batches: readonly StoredBatch[]): StoredArray[] {
  const lists = new Set(batches.map(({ columns }) => columns));
  const arrays: StoredArray[] = [];
  // Iterating a Set also visits entries added during the loop.
  for (const list of lists) {
    for (const array of list) {
      arrays.push(array);
      const { children, dictionary } = array;
      if (children !== undefined) lists.add(children);
      if (dictionary !== undefined) lists.add(dictionary);
    }
  }
  return arrays;
}
