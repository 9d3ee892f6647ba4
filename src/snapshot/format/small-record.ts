// The most common record: an object without buffers, refs or containers, with at most one pin. Saving or loading one is
// mostly allocation, so its header is written and matched as fixed pieces instead of going through the codec.

import { crc32 } from "node:zlib";
import * as c from "../../codec/wire/constants.ts";
import { formatOf } from "../../codec/wire/header.ts";
import { ItemFlag } from "../../native/code.ts";

const piece = (key: string, ...value: number[]) => Uint8Array.of(c.FIXSTR + key.length, ...Buffer.from(key), ...value);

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

/** A cursor over such records. After `read`, it is the record's header. */
export class SmallRecord {
  readonly buffers: number[] = [];
  bytes: Buffer = Buffer.alloc(0);
  /** The message's offset in `bytes`, and its length. */
  start = 0;
  inband = 0;
  /** Bits of `ItemFlag`. */
  pin = 0;
  #nameAt = 0;
  #nameBytes = 0;

  get name(): string | undefined {
    return this.#nameBytes === 0
      ? undefined
      : this.bytes.toString("utf8", this.#nameAt, this.#nameAt + this.#nameBytes);
  }

  get pins(): number {
    return Number(this.pin !== 0);
  }

  /** Returns the offset of the checksum, or 0 unless `bytes` has a whole and intact small record at `at`. */
  read(bytes: Buffer, at: number): number {
    this.bytes = bytes;
    this.start = at + 5;
    this.#nameBytes = this.#skip(NAME) ? this.#length(c.FIXSTR, 32, c.STR8) : 0;
    this.#nameAt = this.start;
    this.start += this.#nameBytes;
    this.pin = this.#skip(PIN_NAME) ? ItemFlag.PIN_NAME : this.#skip(PIN) ? ItemFlag.PIN : 0;
    if (!this.#skip(INBAND[0]) && !this.#skip(INBAND[1])) return 0;
    this.inband = this.#length(0, 128, c.UINT8);
    if (!this.#skip(NO_BUFFERS)) return 0;
    const end = this.start + this.inband;
    if (end + 4 > bytes.length || bytes.readUInt32LE(at) !== this.start - at - 4) return 0;
    return checksumOf(bytes, at, end) === bytes.readUInt32LE(end) ? end : 0;
  }

  #skip(expected: Uint8Array): boolean {
    const { bytes, start } = this;
    const { length } = expected;
    for (let i = 0; i < length; i++) if (bytes[start + i] !== expected[i]) return false;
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
    p = put(to, p, name.bytes, name.start, name.length);
  }
  if (pin !== 0) p = put(to, p, pin === ItemFlag.PIN ? PIN : PIN_NAME);
  p = put(to, p, INBAND[formatOf(message.bytes, message.start, message.start + message.length) - 1]!);
  p = put(to, writeLength(to, p, message.length, 0, 128, c.UINT8), NO_BUFFERS);
  to.writeUInt32LE(p - at - 4, at);
  p += message.bytes.copy(to, p, message.start, message.start + message.length);
  return to.writeUInt32LE(checksumOf(to, at, p), p);
}

function put(to: Buffer, p: number, bytes: Uint8Array, start = 0, length = bytes.length): number {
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
