import * as c from "./constants.ts";

/** The framing of one MessagePack item, for code that reads a message without decoding it. */
export interface Token {
  /** A reference to a shape is a `scalar` of one byte, because only the message's tables can tell the two apart. */
  readonly kind: "scalar" | "string" | "binary" | "extension" | "array" | "map";
  /** The number of elements or entries of a container, and otherwise the payload's size in bytes. */
  readonly size: number;
  /** The offset after the first byte and the length field. An extension has its code there, before the payload. */
  readonly body: number;
  /** The offset of the next token, which for a container is its first child. */
  readonly next: number;
}

/** By first byte, from `NIL` on: the size of the length field, and the size of the other fixed bytes. */
export const LENGTH_BYTES = [
  0, 0, 0, 0, 1, 2, 4, 1, 2, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 4, 2, 4, 2, 4,
];
export const FIXED_BYTES = [
  0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 4, 8, 1, 2, 4, 8, 1, 2, 4, 8, 2, 3, 5, 9, 17, 0, 0, 0, 0, 0, 0, 0,
];

/** Reads the token at `p`, which must be in `bytes`. If its length field is cut off, `size` is NaN. */
export function tokenAt(bytes: Uint8Array, p: number): Token {
  const lead = bytes[p]!;
  const kind = kindOf(lead);
  const isLong = lead >= c.NIL && lead < c.FIRST_SLOT;
  const width = isLong ? LENGTH_BYTES[lead - c.NIL]! : 0;
  const body = p + 1 + width;
  const inLead = kind === "scalar" ? 0 : lead & (kind === "string" ? 0x1f : 0x0f);
  const length = isLong ? bigEndian(bytes, p + 1, width) + FIXED_BYTES[lead - c.NIL]! : inLead;
  const next = kind === "array" || kind === "map" ? body : body + length;
  return { kind, size: kind === "extension" ? length - 1 : length, body, next };
}

function kindOf(lead: number): Token["kind"] {
  if (lead < c.FIXMAP || lead >= c.FIRST_SLOT) return "scalar";
  if (lead < c.FIXARRAY || lead >= c.MAP16) return "map";
  if (lead < c.FIXSTR || lead >= c.ARRAY16) return "array";
  if (lead < c.NIL || lead >= c.STR8) return "string";
  if (lead >= c.BIN8 && lead <= c.BIN32) return "binary";
  return c.isExt(lead) ? "extension" : "scalar";
}

export function bigEndian(bytes: Uint8Array, p: number, width: number): number {
  let value = 0;
  for (let i = 0; i < width; i++) value = value * 0x100 + bytes[p + i]!;
  return value;
}
