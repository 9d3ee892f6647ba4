import * as types from "node:util/types";
import { isSerialized } from "../../codec/classes/serializers.ts";
import { stringsExceed } from "../../codec/graph/string-bytes.ts";
import { isPlainArray } from "../../codec/registry/select.ts";
import { Memo } from "../../codec/tables/memo.ts";
import { isOrdinaryMember } from "../../codec/types/builtin-objects.ts";
import { date, EngineDate } from "../../codec/types/date.ts";
import { undefinedOrHole } from "../../codec/types/sparse-array.ts";
import { CONSTANT_HOLE } from "../../codec/wire/constants.ts";
import { EncodeError } from "../../codec/wire/errors.ts";
import * as f from "../format.ts";
import { ByteWriter } from "./byte-writer.ts";
import { FrequentStrings } from "./frequent-strings.ts";
import { Messages } from "./messages.ts";
import { Shapes } from "./shapes.ts";

/** Thrown when the parts of a value can't be written separately, because they share an object. */
const INSEPARABLE = Symbol("inseparable");

/**
 * Writes values so that each part can be read alone. Plain objects, arrays, Dates and primitives have forms of their
 * own, and any other part is embedded as a codec message. A value with shared objects or cycles is one message.
 */
export class ValueWriter extends ByteWriter {
  readonly #strings = new FrequentStrings();
  readonly #shapes = new Shapes();
  /** The objects of the current value. */
  readonly #seen = new Memo();
  #messages: Messages | null = null;
  /** The current value, until it has been measured. */
  #unmeasured: unknown;

  /** Writes the value of entry number `entry`. @throws EncodeError; any error thrown by a getter */
  writeValue(value: unknown, p: number, entry: number): number {
    let end: number;
    this.#unmeasured = value;
    try {
      end = this.#write(value, p, 0);
    } catch (error) {
      // The error of a part has a path relative to that part. Encoding the whole value gives the full path.
      if (error !== INSEPARABLE && !(error instanceof EncodeError)) throw error;
      this.#messages?.discard();
      // A message stores repeated strings once, so it may fit. Its encoder has the same limit.
      this.#unmeasured = undefined;
      this.shrink(p);
      end = this.#writeMessage(value, p, null);
    }
    this.#unmeasured = undefined;
    this.#seen.clear();
    this.#messages?.commit(entry);
    return end;
  }

  protected override willPassLimit(): boolean {
    const value = this.#unmeasured;
    this.#unmeasured = undefined;
    return stringsExceed(value, f.MAX_ENTRY_BYTES);
  }

  /** Drops the buffers and refs of replaced entries. */
  erase(isErased: (entry: number) => boolean): void {
    this.#messages?.erase(isErased);
  }

  /** The tables that the written values refer to. */
  tables(): Pick<f.Layout, "strings" | "shapes" | "buffers" | "refs"> {
    return {
      ...(this.#strings.items.count > 0 && { strings: this.#strings.items.area() }),
      ...(this.#shapes.items.count > 0 && { shapes: this.#shapes.items.area() }),
      ...this.#messages?.tables(),
    };
  }

  #write(value: unknown, p: number, depth: number): number {
    if (typeof value === "string") return this.#writeText(value, p);
    if (typeof value === "number") return this.writeNumber(value, p);
    if (typeof value === "object")
      return value === null ? this.writeByte(f.NULL, p) : this.#writeObject(value, p, depth);
    if (typeof value === "boolean") return this.writeByte(value ? f.TRUE : f.FALSE, p);
    if (typeof value === "bigint") return this.writeBigInt(value, p);
    return value === undefined ? this.writeByte(f.UNDEFINED, p) : this.#writeMessage(value, p, null);
  }

  #writeText(text: string, p: number): number {
    const end = this.writeString(text, p);
    const number = this.#strings.numberOf(this, p, end);
    if (number < 0) return end;
    this.bytes[p] = f.FREQUENT_STRING | (number >> 8);
    this.bytes[p + 1] = number;
    return p + 2;
  }

  #writeObject(object: object, p: number, depth: number): number {
    if (depth >= f.MAX_DEPTH) return this.#writePart(object, p);
    if (Array.isArray(object)) {
      return isPlainArray(object) && !hasHoles(object)
        ? this.#writeArray(object, p, depth + 1)
        : this.#writePart(object, p);
    }
    const prototype = Object.getPrototypeOf(object) as object | null;
    if (prototype === Object.prototype) {
      const names = Object.keys(object);
      if (isOrdinaryMember(object, names))
        return this.#writeRecord(object as Record<string, unknown>, names, p, depth + 1);
    } else if (
      prototype === EngineDate.prototype &&
      types.isDate(object) &&
      date.isBare!(object) &&
      !isSerialized(prototype)
    ) {
      this.#visit(object);
      return this.writeDouble(f.DATE, object.getTime(), p);
    }
    return this.#writePart(object, p);
  }

  #visit(object: object): void {
    if (this.#seen.add(object) >= 0) throw INSEPARABLE;
  }

  #writeArray(array: readonly unknown[], p: number, depth: number): number {
    this.#visit(array);
    const { length } = array;
    const start = this.open(f.ARRAY, p);
    const table = this.writeVarint(length, start);
    const first = this.#reserveOffsets(table, length);
    p = first;
    for (let i = 0; i < length; i++) p = this.#write(array[i], this.#mark(i, table, first, p), depth);
    return this.close(start, p);
  }

  #writeRecord(record: Record<string, unknown>, names: readonly string[], p: number, depth: number): number {
    this.#visit(record);
    const shape = this.#shapes.numberOf(names);
    if (shape < 0) {
      const start = this.open(f.OBJECT, p);
      p = start;
      for (const name of names) p = this.#write(record[name], this.#writeText(name, p), depth);
      return this.close(start, p);
    }
    const start = this.open(f.RECORD, p);
    const table = this.writeVarint(shape, start);
    const first = this.#reserveOffsets(table, names.length);
    p = first;
    // for-in reads properties several times faster than `record[names[i]]`, but it includes inherited properties and
    // skips those that a getter deletes. So it is used only while it matches `names`.
    let i = 0;
    for (const name in record) {
      if (name !== names[i]) break;
      p = this.#write(record[name], this.#mark(i++, table, first, p), depth);
    }
    for (; i < names.length; i++) p = this.#write(record[names[i]!], this.#mark(i, table, first, p), depth);
    return this.close(start, p);
  }

  /** Reserves the offset table of a container, and returns the position of its first element. */
  #reserveOffsets(table: number, count: number): number {
    const size = 4 * f.offsetCount(count);
    this.ensure(table, size);
    return table + size;
  }

  /** Records that element `i` starts at `p`, if the offset table has a place for it. Returns `p`. */
  #mark(i: number, table: number, first: number, p: number): number {
    const strides = i >> f.STRIDE_BITS;
    if (strides > 0 && strides << f.STRIDE_BITS === i) this.view.setUint32(table + 4 * (strides - 1), p - first, true);
    return p;
  }

  /** Embeds an object as a message, and checks that it shares no object with the rest of the value. */
  #writePart(part: object, p: number): number {
    // The encoder's fast path for a lone Uint8Array does not report its buffer.
    const objects = new Set<object>(types.isUint8Array(part) ? [part.buffer] : []);
    const end = this.#writeMessage(part, p, objects);
    for (const object of objects) {
      // It may belong to a URL elsewhere in the value, a link that only one message can keep.
      if (object instanceof URLSearchParams) throw INSEPARABLE;
      // Classes and functions are written by name, so all parts can refer to the same one.
      if (typeof object !== "function") this.#visit(object);
    }
    return end;
  }

  #writeMessage(value: unknown, p: number, objects: Set<object> | null): number {
    this.#messages ??= new Messages();
    const start = this.open(f.MESSAGE, p);
    return this.close(start, this.#messages.write(value, this, start, objects));
  }
}

function hasHoles(array: readonly unknown[]): boolean {
  for (let i = 0; i < array.length; i++) {
    if (array[i] === undefined && undefinedOrHole(array, i) === CONSTANT_HOLE) return true;
  }
  return false;
}
