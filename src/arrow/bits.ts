/** Returns bits `[start, start + length)` of a bitmap, shifted to bit 0. Copies only if `start` is not byte-aligned. */
export function bitsOf(bitmap: Uint8Array, start: number, length: number): Uint8Array {
  const shift = start % 8;
  const bytes = Math.ceil(length / 8);
  const from = bitmap.subarray(start >> 3, Math.ceil((start + length) / 8));
  if (shift === 0) return from;
  const moved = new Uint8Array(bytes);
  for (let i = 0; i < bytes; i++) moved[i] = (from[i]! >> shift) | ((from[i + 1] ?? 0) << (8 - shift));
  return moved;
}

export const hasBit = (bitmap: Uint8Array, index: number) => (bitmap[index >>> 3]! & (1 << (index & 7))) !== 0;

/** Returns how many of the first `length` bits are 0. */
export function countZeros(bitmap: Uint8Array, length: number): number {
  let ones = 0;
  for (let i = 0; i < length >> 3; i++) ones += popcount(bitmap[i]!);
  if (length % 8 !== 0) ones += popcount(bitmap[length >> 3]! & ((1 << (length % 8)) - 1));
  return length - ones;
}

function popcount(byte: number): number {
  const pairs = byte - ((byte >> 1) & 0x55);
  const fours = (pairs & 0x33) + ((pairs >> 2) & 0x33);
  return (fours + (fours >> 4)) & 0x0f;
}
