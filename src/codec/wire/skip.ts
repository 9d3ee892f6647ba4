import * as c from "./constants.ts";
import { FIXED_BYTES, LENGTH_BYTES } from "./token.ts";

/**
 * Returns the end of the token at `p`: a scalar, a string, a whole extension, or only the header of an array or map.
 * That needs no table of shapes, because a reference to one has the bytes of one or two scalars.
 *
 * A cache calls this for each entry that it sweeps or loads. `tokenAt` takes twice as long.
 */
export function skipToken(bytes: Uint8Array, p: number): number {
  const lead = bytes[p++]!;
  if (lead < c.FIXSTR || lead >= c.FIRST_SLOT) return p;
  if (lead < c.NIL) return p + (lead & 31);
  let length = 0;
  for (let left = LENGTH_BYTES[lead - c.NIL]!; left > 0; left--) length = length * 256 + bytes[p++]!;
  return lead >= c.ARRAY16 ? p : p + length + FIXED_BYTES[lead - c.NIL]!;
}
