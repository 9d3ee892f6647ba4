import { decode, encode } from "../../src/codec/index.ts";

/** Put this string into one entry, and `damaged` makes that entry undecodable. */
export const MARK = "the damaged value";

/** Returns a copy of a collection in which the tag of `MARK` is invalid. */
export function damaged<T>(collection: T): T {
  const bytes = Buffer.from(encode(collection));
  bytes[bytes.indexOf(MARK) - 1] = 0xff;
  return decode(bytes) as T;
}
