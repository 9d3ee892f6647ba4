import * as c from "../codec/wire/constants.ts";
import { formatOf, versionOffset } from "../codec/wire/header.ts";
import { skipToken } from "../codec/wire/skip.ts";
import { type Entry, unpackEntry } from "./entry.ts";

/** How many numeric fields follow an entry's value, and how many bytes rewriting them can add. */
const NUMBERS = 4;
const MAX_GROWTH = 8 * NUMBERS;

/** Reads and changes the times and sequence number of an encoded entry, without decoding its value. */
export class EntryBytes {
  readonly #data: Buffer;
  #p = 0;
  /** Offsets in the message: its start, its version byte, the start and end of the numeric fields, and its end. */
  #start = 0;
  #version = 0;
  #numbersAt = 0;
  #numbersEnd = 0;
  #end = 0;

  /** `data` is the scratch buffer in which entries are rewritten. */
  constructor(data: Uint8Array) {
    this.#data = Buffer.from(data.buffer, data.byteOffset, data.length);
  }

  /**
   * Copies a message to `at`, and parses its entry, with null as the value. Returns undefined if it needs the full decoder,
   * or more room.
   */
  read(bytes: Buffer, start: number, length: number, at = 0): Entry | undefined {
    const data = this.#data;
    if (at + length + MAX_GROWTH > data.length) return undefined;
    this.#start = at;
    const entry = this.parse(at, at + bytes.copy(data, at, start, start + length));
    // The size must still fit in the header's field.
    const fits = this.#version !== at + 3 || length + MAX_GROWTH <= 2 ** 8;
    const hasKey = this.#p < this.#end && (data[this.#p] !== c.FIXEXT1 || data[this.#p + 1] !== c.EXT_CONSTANT);
    return fits && !hasKey ? entry : undefined;
  }

  /** Like `read`, for a message that is in `data` already. Omits the entry's key. */
  parse(start: number, end: number): Entry | undefined {
    const packed = this.header(start, end);
    return this.#p <= end ? unpackEntry(packed) : undefined;
  }

  /**
   * Returns the packed entry of a message in `data`, with null as the value and without its key. It also lacks the
   * slots if there are more than 15. Returns undefined for any other message.
   */
  header(start: number, end: number): unknown[] | undefined {
    const data = this.#data;
    this.#end = end;
    this.#version = versionOffset(data, start, end);
    const format = formatOf(data, start, end);
    const root = this.#version < 0 ? start : this.#version + format;
    const hasSlots = data[root] === c.FIXARRAY + NUMBERS + 3;
    if (format > c.FORMAT_VERSION || !(hasSlots || data[root] === c.FIXARRAY + NUMBERS + 1)) return undefined;
    this.#p = this.#numbersAt = findNumbers(data, root + 1, end, hasSlots);
    if (this.#p >= end) return undefined;
    const packed: unknown[] = [null, this.#number(), this.#number(), this.#number(), this.#number()];
    this.#numbersEnd = this.#p;
    if (this.#p > end) return undefined;
    if (!hasSlots) return packed;
    const count = data[this.#p++]! - c.FIXARRAY;
    if (count > 15) this.#p = Infinity;
    const slots: number[] = [];
    while (slots.length < count && this.#p < end) slots.push(this.#number());
    if (this.#p < end) packed.push(slots, undefined);
    return packed;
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
    const start = this.#start;
    if (this.#version > start) data.writeUIntBE(p + rest - this.#version, start + 1, this.#version - start - 2);
    return p + rest - start;
  }

  /** Reads a MessagePack number. An unsupported encoding moves `#p` past the message, which makes `read` give up. */
  #number(): number {
    const data = this.#data;
    const at = this.#p + 1;
    const lead = data[at - 1]!;
    // The four unsigned types are followed by the four signed ones.
    const size = lead === c.FLOAT64 ? 8 : lead >= c.UINT8 && lead <= c.INT64 ? 1 << ((lead - c.UINT8) & 3) : 0;
    this.#p = size > 0 || lead < c.FIXMAP || lead >= c.FIRST_SLOT ? at + size : data.length + 1;
    if (size === 0 || this.#p > this.#end) return (lead << 24) >> 24;
    if (lead === c.FLOAT64) return data.readDoubleBE(at);
    if (size === 8) return Number(data.readBigInt64BE(at));
    return lead < c.INT8 ? data.readUIntBE(at, size) : data.readIntBE(at, size);
  }
}

/**
 * Returns the offset of the numeric fields among the tokens in `data[p, end)`, or Infinity. They are the last four
 * tokens, or the four before the slots. The slots are the last array or extension before the key, which is one token.
 */
function findNumbers(data: Uint8Array, p: number, end: number, hasSlots: boolean): number {
  let first = Infinity;
  let second = Infinity;
  let third = Infinity;
  let fourth = Infinity;
  let beforeList = Infinity;
  while (p < end) {
    const next = skipToken(data, p);
    if (hasSlots && next < end && startsList(data[p]!)) beforeList = first;
    first = second;
    second = third;
    third = fourth;
    fourth = p;
    p = next;
  }
  return p !== end ? Infinity : hasSlots ? beforeList : first;
}

function startsList(lead: number): boolean {
  return (lead & 0xf0) === c.FIXARRAY || lead === c.ARRAY16 || lead === c.ARRAY32 || c.isExt(lead);
}
