import * as c from "../wire/constants.ts";
import { DecodeError } from "../wire/errors.ts";
import { FIXED_BYTES, LENGTH_BYTES } from "../wire/skip.ts";
import { readText } from "../wire/text.ts";

/** A reference to a shape is a `scalar` of one byte, because only the message's tables can tell the two apart. */
type Kind = "scalar" | "string" | "binary" | "extension" | "array" | "map";

/** A cursor over a message, for reading it without decoding it. */
export class Bytes {
  private readonly view: DataView;

  constructor(
    readonly bytes: Uint8Array,
    public p = 0,
  ) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  fail(message: string, at = this.p): never {
    throw new DecodeError(message, at, "$");
  }

  /** Advances by `size` bytes and returns their offset. Throws if the message is too short. */
  skip(size: number): number {
    const start = this.p;
    if (!(size <= this.bytes.length - start)) this.fail("the message is cut off");
    this.p = start + size;
    return start;
  }

  /** Reads a big-endian unsigned integer of 0, 1, 2, 4 or 8 bytes. */
  uint(width: number): number {
    let value = 0;
    for (let at = this.skip(width); at < this.p; at++) value = value * 0x100 + this.bytes[at]!;
    return value;
  }

  /** Reads the `size` bytes of a number that follow its first one. */
  number(lead: number, size: number): number | bigint {
    if (size === 0) return (lead << 24) >> 24;
    const at = this.p;
    const bits = this.uint(size);
    if (lead <= c.FLOAT64) return size === 4 ? this.view.getFloat32(at) : this.view.getFloat64(at);
    if (size === 8) return lead === c.INT64 ? this.view.getBigInt64(at) : this.view.getBigUint64(at);
    return lead < c.INT8 ? bits : (bits << (32 - size * 8)) >> (32 - size * 8);
  }

  text(size: number): string {
    const start = this.skip(size);
    return readText(this.bytes, start, this.p) ?? this.fail("invalid UTF-8", start);
  }

  /** Reads a non-negative MessagePack integer. */
  count(): number {
    const lead = this.uint(1);
    if (lead < 0x80) return lead;
    if (lead >= c.UINT8 && lead <= c.UINT64) return this.uint(1 << (lead - c.UINT8));
    return this.fail("expected a count", this.p - 1);
  }

  /**
   * Reads an item's first byte and its length field. `size` is the number of elements or entries of a container, and
   * otherwise the payload's size in bytes. An extension has its code next, before the payload.
   */
  token(): { readonly kind: Kind; readonly size: number } {
    const lead = this.uint(1);
    const kind = kindOf(lead);
    if (lead < c.NIL || lead >= c.FIRST_SLOT)
      return { kind, size: kind === "scalar" ? 0 : lead & (kind === "string" ? 0x1f : 0x0f) };
    const length = this.uint(LENGTH_BYTES[lead - c.NIL]!) + FIXED_BYTES[lead - c.NIL]!;
    return { kind, size: kind === "extension" ? length - 1 : length };
  }

  /** Whether the next item is of this kind. */
  isAt(kind: Kind): boolean {
    return this.p < this.bytes.length && kindOf(this.bytes[this.p]!) === kind;
  }

  /** Reads a UTF-8 or UTF-16 string. */
  string(): string {
    if (this.isAt("string")) return this.text(this.token().size);
    if (!this.isAt("extension")) this.fail("expected a string", this.skip(1));
    const { size } = this.token();
    return this.uint(1) === c.EXT_WIDE_TEXT ? this.wide(size) : this.fail("expected a string", this.p - 1);
  }

  wide(size: number): string {
    const start = this.skip(size);
    return Buffer.prototype.ucs2Slice.call(this.bytes, start, this.p);
  }
}

function kindOf(lead: number): Kind {
  if (lead < c.FIXMAP || lead >= c.FIRST_SLOT) return "scalar";
  if (lead < c.FIXARRAY || lead >= c.MAP16) return "map";
  if (lead < c.FIXSTR || lead >= c.ARRAY16) return "array";
  if (lead < c.NIL || lead >= c.STR8) return "string";
  if (lead >= c.BIN8 && lead <= c.BIN32) return "binary";
  return c.isExt(lead) ? "extension" : "scalar";
}
