import { LoneView } from "../codec/types/views.ts";
import type { Elements, StoredArray, StoredBatch } from "./stored.ts";

/** So many bytes between the arrays of a buffer, and this part of all their bytes, are no more than padding. */
const PADDING_BYTES = 4096;
const PADDING_PART = 32;

/**
 * Makes arrays carry only their own bytes. The arrays of a whole table lie side by side in few buffers, which stay together. Those of a slice
 * are far apart, so each goes alone. Afterwards the batches are only fit for the encoder, because some buffers are LoneViews.
 */
export function carryOwnBytes(batches: readonly StoredBatch[]): void {
  const arrays = arraysOf(batches);
  const byBuffer = new Map<ArrayBufferLike, { shown: number; start: number; end: number }>();
  for (const { buffers } of arrays) {
    for (const elements of buffers) {
      if (elements === null || elements.byteLength === 0) continue;
      const { buffer, byteOffset, byteLength } = elements;
      const range = byBuffer.get(buffer) ?? { shown: 0, start: byteOffset, end: 0 };
      range.shown += byteLength;
      range.start = Math.min(range.start, byteOffset);
      range.end = Math.max(range.end, byteOffset + byteLength);
      byBuffer.set(buffer, range);
    }
  }
  for (const { buffers } of arrays) {
    for (const [i, elements] of buffers.entries()) {
      if (elements === null) continue;
      const { shown, start, end } = byBuffer.get(elements.buffer) ?? { shown: 0, start: 0, end: 0 };
      const isApart = end - start - shown > Math.max(PADDING_BYTES, shown / PADDING_PART);
      // An empty array shows nothing, but it would count as a view of its buffer.
      if (elements.byteLength === 0) buffers[i] = copyOf(elements);
      else if (!(elements.buffer instanceof ArrayBuffer) || elements.buffer.resizable) buffers[i] = copyOf(elements);
      else if (isApart) (buffers as unknown[])[i] = new LoneView(elements as ArrayBufferView<ArrayBuffer>);
    }
  }
}

/** `slice` of a Buffer would not copy. */
const copyOf = (elements: Elements) => Uint8Array.prototype.slice.call(elements);

/** All arrays of the batches, with each dictionary once. */
function arraysOf(batches: readonly StoredBatch[]): StoredArray[] {
  const lists = new Set(batches.map(({ columns }) => columns));
  const arrays: StoredArray[] = [];
  // The loop also visits what it adds.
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
