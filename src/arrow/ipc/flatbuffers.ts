import { isUtf8 } from "node:buffer";
import { InvalidArgumentError } from "../../base/errors.ts";

// The part of FlatBuffers that Arrow's metadata needs.

/** Limits the bytes read to this multiple of the metadata's size, because corrupt offsets could form a cycle. */
const READS_PER_BYTE = 16;

/** Asserts that the Arrow data is intact. @throws RangeError, like an out-of-bounds DataView read */
export function check(condition: boolean): asserts condition {
  if (!condition) throw new RangeError("the Arrow data is damaged or cut off");
}

/** The error for Arrow data that may be intact, but that cannot be read here. */
export function unsupported(what: string, advice: string): InvalidArgumentError {
  return new InvalidArgumentError(`${what} is not supported`, {}, advice);
}

export const viewOf = (bytes: ArrayBufferView) => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);

/** Reads a FlatBuffers table's fields by their position in the schema. @throws RangeError if a read is invalid */
export class FlatTable {
  readonly #source: { readonly view: DataView; reads: number };
  readonly #start: number;
  readonly #slots: number;

  static root(bytes: Uint8Array): FlatTable {
    return new FlatTable({ view: viewOf(bytes), reads: bytes.length * READS_PER_BYTE }, 0);
  }

  private constructor(source: { readonly view: DataView; reads: number }, offsetAt: number) {
    this.#source = source;
    this.#charge(4);
    this.#start = this.#follow(offsetAt);
    this.#slots = this.#start - source.view.getInt32(this.#start, true);
  }

  number(index: number, bytes: 1 | 2 | 4 | 8, fallback = 0): number {
    const at = this.#find(index);
    return at === undefined ? fallback : this.#integer(at, bytes);
  }

  /** Reads a 64-bit field without rounding it to a double. */
  bigint(index: number): bigint {
    const at = this.#find(index);
    return at === undefined ? 0n : this.#source.view.getBigInt64(at, true);
  }

  table(index: number): FlatTable | undefined {
    const at = this.#find(index);
    return at === undefined ? undefined : new FlatTable(this.#source, at);
  }

  tables(index: number): FlatTable[] {
    const { first, length } = this.#vector(index, 4);
    return Array.from({ length }, (_, i) => new FlatTable(this.#source, first + i * 4));
  }

  /** Reads a vector of integers, or a flattened vector of structs with `members` integers each. */
  numbers(index: number, bytes: 4 | 8, members = 1): number[] {
    const { first, length } = this.#vector(index, bytes * members);
    const numbers: number[] = [];
    for (let i = 0; i < length * members; i++) numbers.push(this.#integer(first + i * bytes, bytes));
    return numbers;
  }

  string(index: number): string {
    const { first, length } = this.#vector(index, 1);
    const { buffer, byteOffset } = this.#source.view;
    return decodeString(Buffer.from(buffer, byteOffset + first, length));
  }

  #find(index: number): number | undefined {
    const { view } = this.#source;
    const slot = 4 + 2 * index;
    const offset = slot < view.getUint16(this.#slots, true) ? view.getUint16(this.#slots + slot, true) : 0;
    return offset === 0 ? undefined : this.#start + offset;
  }

  #follow(at: number): number {
    return at + this.#source.view.getInt32(at, true);
  }

  #integer(at: number, bytes: number): number {
    const { view } = this.#source;
    if (bytes === 8) return view.getUint32(at, true) + view.getInt32(at + 4, true) * 2 ** 32;
    return bytes === 4 ? view.getInt32(at, true) : bytes === 2 ? view.getInt16(at, true) : view.getUint8(at);
  }

  #vector(index: number, elementBytes: number): { first: number; length: number } {
    const at = this.#find(index);
    if (at === undefined) return { first: 0, length: 0 };
    const first = this.#follow(at) + 4;
    const length = this.#integer(first - 4, 4);
    check(length >= 0 && first + length * elementBytes <= this.#source.view.byteLength);
    this.#charge(length * elementBytes);
    return { first, length };
  }

  #charge(bytes: number): void {
    this.#source.reads -= bytes;
    check(this.#source.reads >= 0);
  }
}

// pyarrow allows metadata strings that are not UTF-8. To write them back unchanged, each byte from 0x80 up is decoded
// as the lone surrogate `ESCAPE + byte`, like Python's "surrogateescape".
const ESCAPE = 0xdc00;

function decodeString(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  return bytes.toString("latin1").replace(/[\x80-\xff]/g, byte => String.fromCharCode(ESCAPE + byte.charCodeAt(0)));
}

function encodeString(text: string): Buffer {
  const isEscaped = !text.isWellFormed() && !/[\x80-\udc7f\udd00-\uffff]/.test(text);
  // Encoding as Latin-1 keeps the low byte of each code unit, which restores the escaped bytes.
  return Buffer.from(text, isEscaped ? "latin1" : "utf8");
}

/** The field values of a FlatBuffers table to write, in schema order. An undefined field is omitted. */
export type Fields = readonly (number | boolean | string | Reference | undefined)[];

/** A field stored by offset: a table, or a vector of tables, integers or structs (of `members` integers each). */
type Reference =
  | { readonly table: Fields }
  | { readonly tables: readonly Fields[] }
  | { readonly numbers: readonly number[]; readonly bytes: 4 | 8; readonly members?: number };

/** Serializes `root` as a FlatBuffer, padded to a multiple of 8 bytes. */
export function buildFlatBuffer(root: Fields): Uint8Array {
  return new Builder().finish(root);
}

/** Writes a FlatBuffer front to back. Each field gets 8 little-endian bytes, so it can be read at any width. */
class Builder {
  #bytes = Buffer.alloc(512);
  #end = 4;

  finish(root: Fields): Uint8Array {
    this.#link(0, this.#table(root));
    const end = this.#reserve(0);
    return this.#bytes.subarray(0, end);
  }

  /** Reserves `bytes` bytes and returns their 8-aligned offset. Leaves at least `prefix` free bytes before them. */
  #reserve(bytes: number, prefix = 0): number {
    const start = Math.ceil((this.#end + prefix) / 8) * 8;
    this.#end = start + bytes;
    if (this.#end > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], this.#end * 2);
    return start;
  }

  #link(at: number, target: number): void {
    this.#bytes.writeUInt32LE(target - at, at);
  }

  #integer(at: number, value: number, bytes: 4 | 8): void {
    this.#bytes.writeInt32LE(value | 0, at);
    if (bytes === 8) this.#bytes.writeInt32LE(Math.floor(value / 2 ** 32), at + 4);
  }

  #table(fields: Fields): number {
    const slots = this.#reserve(4 + 2 * fields.length);
    const first = this.#reserve(8 * fields.length, 4);
    const start = first - 4;
    this.#bytes.writeUInt16LE(4 + 2 * fields.length, slots);
    this.#bytes.writeUInt16LE(4 + 8 * fields.length, slots + 2);
    this.#integer(start, start - slots, 4);
    for (const [i, field] of fields.entries()) {
      if (field === undefined) continue;
      const at = first + 8 * i;
      this.#bytes.writeUInt16LE(at - start, slots + 4 + 2 * i);
      if (typeof field === "number" || typeof field === "boolean") this.#integer(at, Number(field), 8);
      else this.#link(at, typeof field === "string" ? this.#string(field) : this.#reference(field));
    }
    return start;
  }

  #string(text: string): number {
    const bytes = encodeString(text);
    const first = this.#vector(bytes.length, bytes.length + 1);
    this.#bytes.set(bytes, first);
    return first - 4;
  }

  #reference(value: Reference): number {
    if ("table" in value) return this.#table(value.table);
    if ("tables" in value) {
      const first = this.#vector(value.tables.length, value.tables.length * 4);
      for (const [i, table] of value.tables.entries()) this.#link(first + i * 4, this.#table(table));
      return first - 4;
    }
    const { numbers, bytes, members = 1 } = value;
    const first = this.#vector(numbers.length / members, numbers.length * bytes);
    for (const [i, number] of numbers.entries()) this.#integer(first + i * bytes, number, bytes);
    return first - 4;
  }

  /** Writes a vector's length, reserves `bytes` bytes for its elements and returns the offset of the first. */
  #vector(length: number, bytes: number): number {
    const first = this.#reserve(bytes, 4);
    this.#integer(first - 4, length, 4);
    return first;
  }
}
