import * as c from "./constants.ts";

/** By first byte, from `NIL` on: the size of the length field, and the size of the other fixed bytes. */
export const LENGTH_BYTES = [
  0, 0, 0, 0, 1, 2, 4, 1, 2, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 4, 2, 4, 2, 4,
];
export const FIXED_BYTES = [
  0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 4, 8, 1, 2, 4, 8, 1, 2, 4, 8, 2, 3, 5, 9, 17, 0, 0, 0, 0, 0, 0, 0,
];

/**
 * Returns the end of the token at `p`: a scalar, a string, a whole extension, or only the header of an array or map.
 * That needs no table of shapes, because a reference to one has the bytes of one or two scalars.
 *
 * A cache calls this for each entry that it sweeps or loads. The scanner's `token` also classifies it, which is slower.
 */
export function skipToken(bytes: Uint8Array, p: number): number {
  const lead = bytes[p++]!;
  if (lead < c.FIXSTR || lead >= c.FIRST_SLOT) return p;
  if (lead < c.NIL) return p + (lead & 31);
  let length = 0;
  for (let left = LENGTH_BYTES[lead - c.NIL]!; left > 0; left--) length = length * 256 + bytes[p++]!;
  return lead >= c.ARRAY16 ? p : p + length + FIXED_BYTES[lead - c.NIL]!;
}
