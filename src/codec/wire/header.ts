import * as c from "./constants.ts";

/** A version of the message format. */
export type MessageFormat = 1 | 2;

/** How many bytes of a message `formatOf` needs. */
export const MAX_HEADER_BYTES = 7;

/** Returns the offset of the version byte of the message in `bytes[start, end)`, or -1 if it has no header. */
export function versionOffset(bytes: Uint8Array, start: number, end: number): number {
  const lead = bytes[start]!;
  if (!(lead >= c.EXT8 && lead <= c.EXT32)) return -1;
  const code = start + 1 + (1 << (lead - c.EXT8));
  return code + 1 < end && bytes[code] === c.EXT_GRAPH ? code + 1 : -1;
}

/** Returns the format version that a message declares in its first 7 bytes. A message without a header has format 1. */
export function formatOf(bytes: Uint8Array, start = 0, end = bytes.length): number {
  const at = versionOffset(bytes, start, end);
  return at < 0 ? 1 : bytes[at]!;
}
