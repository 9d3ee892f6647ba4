import type { ValueDecoder, ValueEncoder } from "../context.ts";
import * as c from "../wire/constants.ts";

/** Opens a split list: writes its length, and one bit per element that is set for the indexes in `missed`. */
export function writeSplitHeader(encoder: ValueEncoder, count: number, missed: readonly number[], p: number): number {
  const bits = encoder.writeUint(count, encoder.writeOpenExtHeader(c.EXT_SPLIT, 0, p));
  const size = Math.ceil(count / 8);
  encoder.ensure(bits, size);
  const { bytes } = encoder;
  bytes.fill(0, bits, bits + size);
  for (let i = 0; i < missed.length; i++) bytes[bits + (missed[i]! >>> 3)]! |= 1 << (missed[i]! & 7);
  return bits + size;
}

/**
 * Reads a split list that ends at `end`. `slot` is the back-reference number reserved for the list, and `readPart`
 * reads one of its two lists, which charge the elements to the budget.
 */
export function readSplit(decoder: ValueDecoder, end: number, slot: number, readPart: () => unknown[]): unknown[] {
  const start = decoder.p;
  const count = decoder.readUint();
  const bits = decoder.p;
  if (count > (end - bits) * 8) decoder.fail(`a split list is too short for ${count} elements`, start);
  decoder.p = bits + Math.ceil(count / 8);
  const values: unknown[] = new Array(count);
  if (slot >= 0) decoder.settle(slot, values);
  const first = readPart();
  const second = readPart();
  if (decoder.p !== end) decoder.fail("a split list doesn't match the declared size", start);
  if (first.length + second.length !== count || merge(decoder.bytes, bits, first, second, values) !== second.length)
    decoder.fail(`the bits of a split list don't match its ${first.length} and ${second.length} elements`, start);
  return values;
}

/** Interleaves two lists into `values`; a set bit at offset `bits` selects `second`. Returns the number of set bits. */
function merge(bytes: Uint8Array, bits: number, first: unknown[], second: unknown[], values: unknown[]): number {
  let taken = 0;
  for (let i = 0; i < values.length; i++) {
    values[i] = (bytes[bits + (i >>> 3)]! >> (i & 7)) & 1 ? second[taken++] : first[i - taken];
  }
  return taken;
}
