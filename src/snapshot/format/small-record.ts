// The most common record: an object without buffers, refs or containers, with at most one pin. Saving or loading one is
// mostly allocation, so its header is written and matched as fixed pieces instead of going through the codec.

import { crc32 } from "node:zlib";
import * as c from "../../codec/wire/constants.ts";
import { formatOf } from "../../codec/wire/header.ts";
import { ItemFlag } from "../../native/code.ts";

/** A constant part of a header, of at least four bytes. */
interface Piece extends Range {
  readonly words: readonly number[];
}

function piece(key: string, ...value: number[]): Piece {
  const bytes = Buffer.of(c.FIXSTR + key.length, ...Buffer.from(key), ...value);
  const { length } = bytes;
  const wordAt = (_: unknown, i: number) => bytes.readInt32LE(Math.min(4 * i, length - 4));
  return { bytes, start: 0, length, words: Array.from({ length: Math.ceil(length / 4) }, wordAt) };
}

const NAME = piece("name");
const PIN = piece("pins", 1);
const PIN_NAME = piece("pinnedByName", c.TRUE);
const INBAND = [piece("inband"), piece("inband2")] as const;
const NO_BUFFERS = piece("buffers", c.FIXARRAY);

export interface Range {
  readonly bytes: Buffer;
  readonly start: number;
  readonly length: number;
}

const MAX_RUN = 256;
/** The words that describe one record of a run. */
const Column = { AT: 0, NAME_AT: 1, NAME_BYTES: 2, PIN: 3, START: 4, INBAND: 5, COUNT: 6 } as const;
/** The CRC-32 of any bytes that are followed by their own CRC-32. */
const RESIDUE = 0x2144df1c;

/** A cursor over such records. After `read`, it is the record's header. It parses and checks a whole run at once. */
export class SmallRecord {
  readonly buffers: number[] = [];
  bytes: Buffer = Buffer.alloc(0);
  /** The message's offset in `bytes`, and its length. */
  start = 0;
  inband = 0;
  /** Bits of `ItemFlag`. */
  pin = 0;
  nameAt = 0;
  nameBytes = 0;
  /** The record's index in its run, and the length of that. */
  index = 0;
  count = 0;
  /** One byte for each record of the run, in which a loader that works ahead notes what it has done. Initially 0. */
  readonly notes = new Uint8Array(MAX_RUN);
  readonly #rows = new Int32Array(MAX_RUN * Column.COUNT);
  #view: DataView = new DataView(this.bytes.buffer, 0, 0);

  get name(): string | undefined {
    return this.nameBytes === 0 ? undefined : this.bytes.toString("utf8", this.nameAt, this.nameAt + this.nameBytes);
  }

  get pins(): number {
    return Number(this.pin !== 0);
  }

  /** Returns the offset of the checksum, or 0 unless `bytes` has a whole and intact small record at `at`. */
  read(bytes: Buffer, at: number): number {
    let index = this.index + 1;
    if (bytes !== this.bytes || index >= this.count || this.#rows[index * Column.COUNT] !== at) {
      if (bytes !== this.bytes) this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
      this.bytes = bytes;
      index = 0;
      if (!this.#readRun(at, MAX_RUN) && !this.#readRun(at, 1)) this.count = 0;
      if (this.count === 0) return 0;
    }
    this.moveTo(index);
    return this.start + this.inband;
  }

  moveTo(index: number): void {
    const rows = this.#rows;
    const row = index * Column.COUNT;
    this.index = index;
    this.nameAt = rows[row + Column.NAME_AT]!;
    this.nameBytes = rows[row + Column.NAME_BYTES]!;
    this.pin = rows[row + Column.PIN]!;
    this.start = rows[row + Column.START]!;
    this.inband = rows[row + Column.INBAND]!;
  }

  /** Returns false if a checksum is wrong. */
  #readRun(first: number, max: number): boolean {
    let at = first;
    for (this.count = 0; this.count < max && this.#parse(at); this.count++) at = this.start + this.inband + 4;
    if (this.count === 0) return true;
    this.notes.fill(0, 0, this.count);
    // One call checks all records: after an intact one, the CRC's state is a constant, which these words cancel out.
    this.#flipLengths();
    const isIntact = checksumOf(this.bytes, first, at) === RESIDUE;
    this.#flipLengths();
    return isIntact;
  }

  #flipLengths(): void {
    for (let index = 1; index < this.count; index++) {
      const at = this.#rows[index * Column.COUNT + Column.AT]!;
      this.#view.setInt32(at, this.#view.getInt32(at, true) ^ RESIDUE, true);
    }
  }

  #parse(at: number): boolean {
    const rows = this.#rows;
    const row = this.count * Column.COUNT;
    this.start = at + 5;
    const nameBytes = this.#skip(NAME) ? this.#length(c.FIXSTR, 32, c.STR8) : 0;
    rows[row + Column.AT] = at;
    rows[row + Column.NAME_AT] = this.start;
    rows[row + Column.NAME_BYTES] = nameBytes;
    this.start += nameBytes;
    rows[row + Column.PIN] = this.#skip(PIN_NAME) ? ItemFlag.PIN_NAME : this.#skip(PIN) ? ItemFlag.PIN : 0;
    if (!this.#skip(INBAND[0]) && !this.#skip(INBAND[1])) return false;
    this.inband = this.#length(0, 128, c.UINT8);
    if (!this.#skip(NO_BUFFERS)) return false;
    rows[row + Column.START] = this.start;
    rows[row + Column.INBAND] = this.inband;
    return this.start + this.inband + 4 <= this.bytes.length && this.#view.getUint32(at, true) === this.start - at - 4;
  }

  /** Compares four bytes at a time. The last word may overlap the one before it. */
  #skip({ length, words }: Piece): boolean {
    const { start } = this;
    const view = this.#view;
    // `start` is NaN after a length that was cut off.
    if (!(start + length <= this.bytes.length)) return false;
    for (let i = 0; i < words.length; i++)
      if (view.getInt32(start + Math.min(4 * i, length - 4), true) !== words[i]) return false;
    this.start = start + length;
    return true;
  }

  /** Reads a MessagePack length. Lead bytes: `fixed` + n for n < `count`, `long` for 8 bits, `long` + 1 for 16. */
  #length(fixed: number, count: number, long: number): number {
    const lead = this.bytes[this.start++]!;
    if (lead >= fixed && lead < fixed + count) return lead - fixed;
    if (lead === long) return this.bytes[this.start++]!;
    return lead === long + 1 ? this.bytes[this.start++]! * 256 + this.bytes[this.start++]! : 2 ** 29;
  }
}

/** Writes a record at `at`, and returns its end. `name` is in UTF-8, and `message` has less than 64 KiB. */
export function writeSmallRecord(to: Buffer, at: number, name: Range, pin: number, message: Range): number {
  to[at + 4] = c.FIXMAP + 2 + Number(name.length > 0) + Number(pin !== 0);
  let p = at + 5;
  if (name.length > 0) {
    p = writeLength(to, put(to, p, NAME), name.length, c.FIXSTR, 32, c.STR8);
    p = put(to, p, name);
  }
  if (pin !== 0) p = put(to, p, pin === ItemFlag.PIN ? PIN : PIN_NAME);
  p = put(to, p, INBAND[formatOf(message.bytes, message.start, message.start + message.length) - 1]!);
  p = put(to, writeLength(to, p, message.length, 0, 128, c.UINT8), NO_BUFFERS);
  to.writeUInt32LE(p - at - 4, at);
  p += message.bytes.copy(to, p, message.start, message.start + message.length);
  return to.writeUInt32LE(checksumOf(to, at, p), p);
}

function put(to: Buffer, p: number, { bytes, start, length }: Range): number {
  for (let i = 0; i < length; i++) to[p + i] = bytes[start + i]!;
  return p + length;
}

function writeLength(to: Buffer, p: number, length: number, fixed: number, count: number, long: number): number {
  to[p] = length < count ? fixed + length : long + Number(length > 255);
  return length < count ? p + 1 : length > 255 ? to.writeUInt16BE(length, p + 1) : to.writeUInt8(length, p + 1);
}

function checksumOf({ buffer, byteOffset }: Buffer, start: number, end: number): number {
  return crc32(new Uint8Array(buffer, byteOffset + start, end - start));
}
