import * as c from "../codec/wire/constants.ts";
import { formatOf, versionOffset } from "../codec/wire/header.ts";
import { skipValue } from "../codec/wire/skip.ts";
import { type Entry, unpackEntry } from "./entry.ts";

/** How many numeric fields follow an entry's value, and how many bytes rewriting them can add. */
const NUMBERS = 4;
const MAX_GROWTH = 8 * NUMBERS;

/** Changes the times and sequence number of an encoded entry, without decoding its value. */
export class EntryBytes {
  readonly #data: Buffer;
  #p = 0;
  /** Offsets in the message: its version byte, the start and end of the numeric fields, and its end. */
  #version = 0;
  #numbersAt = 0;
  #numbersEnd = 0;
  #end = 0;

  /** `data` is the scratch buffer in which entries are rewritten. */
  constructor(data: Uint8Array) {
    this.#data = Buffer.from(data.buffer, data.byteOffset, data.length);
  }

  /** Copies a message and parses its entry, with null as the value. Returns undefined if it needs the full decoder. */
  read(bytes: Buffer, start: number, length: number): Entry | undefined {
    const data = this.#data;
    const entry = this.parse(0, bytes.copy(data, 0, start, start + length));
    // The size must still fit in the header's field.
    const fits = length + MAX_GROWTH <= (this.#version === 3 ? 2 ** 8 : data.length);
    const hasKey = this.#p < length && (data[this.#p] !== c.FIXEXT1 || data[this.#p + 1] !== c.EXT_CONSTANT);
    return fits && !hasKey ? entry : undefined;
  }

  /** Like `read`, for a message that is in `data` already. Omits the entry's key. */
  parse(start: number, end: number): Entry | undefined {
    const data = this.#data;
    this.#end = end;
    this.#version = versionOffset(data, start, end);
    const format = formatOf(data, start, end);
    const root = this.#version < 0 ? start : this.#version + format;
    if (format > c.FORMAT_VERSION) return undefined;
    this.#p = this.#numbersAt = skipValue(data, root + 1, format);
    if (this.#p >= end) return undefined;
    const packed: unknown[] = [null, this.#number(), this.#number(), this.#number(), this.#number()];
    this.#numbersEnd = this.#p;
    if (this.#p < end) {
      // This fast path handles only entries with at most 15 tags.
      const count = data[this.#p++]! - c.FIXARRAY;
      if (count < 0 || count > 15) return undefined;
      const slots: number[] = [];
      while (slots.length < count) slots.push(this.#number());
      packed.push(slots, undefined);
    }
    return this.#p <= end && data[root] === c.FIXARRAY + packed.length ? unpackEntry(packed) : undefined;
  }

  /** Writes a packed entry's times and sequence number into the last message read. Returns its new length. */
  write(packed: readonly unknown[]): number {
    const data = this.#data;
    let p = this.#numbersAt;
    const rest = this.#end - this.#numbersEnd;
    if (rest > 0) data.copyWithin(this.#numbersEnd + MAX_GROWTH, this.#numbersEnd, this.#end);
    for (let i = 1; i <= NUMBERS; i++) {
      const value = packed[i] as number;
      const size = !Number.isInteger(value) || value < -1 || value >= 2 ** 32 ? 8 : value < 128 ? 0 : 4;
      data[p++] = size === 0 ? value : size === 4 ? c.UINT32 : c.FLOAT64;
      if (size > 0) p = size === 4 ? data.writeUInt32BE(value, p) : data.writeDoubleBE(value, p);
    }
    if (rest > 0) data.copyWithin(p, this.#numbersEnd + MAX_GROWTH, this.#end + MAX_GROWTH);
    if (this.#version > 0) data.writeUIntBE(p + rest - this.#version, 1, this.#version - 2);
    return p + rest;
  }

  /** Reads a MessagePack number. An unsupported encoding moves `#p` past the message, which makes `read` give up. */
  #number(): number {
    const data = this.#data;
    const at = this.#p + 1;
    const lead = data[at - 1]!;
    const size = lead === c.FLOAT64 ? 8 : lead >= c.UINT8 && lead <= c.UINT64 ? 1 << (lead - c.UINT8) : 0;
    this.#p = size > 0 || lead < c.FIXMAP || lead === 0xff ? at + size : data.length + 1;
    if (size === 0 || this.#p > this.#end) return (lead << 24) >> 24;
    if (lead === c.FLOAT64) return data.readDoubleBE(at);
    return size === 8 ? Number(data.readBigUInt64BE(at)) : data.readUIntBE(at, size);
  }
}
