import * as types from "node:util/types";
import { isSerialized } from "../../codec/classes/serializers.ts";
import { stringsExceed } from "../../codec/graph/string-bytes.ts";
import { isReference } from "../../codec/graph/walk.ts";
import { isOrdinaryMember } from "../../codec/registry/builtin-objects.ts";
import { isPlainArray } from "../../codec/registry/select.ts";
import { Memo } from "../../codec/tables/memo.ts";
import { date, EngineDate } from "../../codec/types/date.ts";
import { undefinedOrHole } from "../../codec/types/sparse-array.ts";
import { CONSTANT_HOLE } from "../../codec/wire/constants.ts";
import { EncodeError } from "../../codec/wire/errors.ts";
import * as f from "../format.ts";
import { entryTypeOptions, type Kind, kindOf } from "../kind.ts";
import { type Message, ValueReader } from "../read/value-reader.ts";
import type { AreaBuilder } from "./area-builder.ts";
import { ByteWriter } from "./byte-writer.ts";
import { FrequentStrings } from "./frequent-strings.ts";
import { type Buffers, Messages } from "./messages.ts";
import { Shapes, writeKind } from "./shapes.ts";

type Row = Record<string, unknown>;

/** Maximum shapes for `adoptShapes`. It also copies unused shapes, so a larger table is rebuilt to drop those. */
const MAX_ADOPTED_SHAPES = 64;

/** Thrown when the parts of a value can't be written separately, because of the objects that they share. */
const INSEPARABLE = Symbol("inseparable");

/**
 * Writes values so that each part can be read alone. Objects that consist of properties, arrays, Dates and primitives
 * have their own tags, and any other part is embedded as a codec message.
 *
 * If a value contains an object more than once, a second pass writes references to such objects, and lists them after
 * the value. The whole value becomes one message if it has a cycle, if a repeated object contains another, or if an
 * embedded message shares an object with another part.
 */
export class EntryValueWriter extends ByteWriter {
  readonly #strings: FrequentStrings | null;
  readonly shapes: Shapes;
  readonly #typeOptions = entryTypeOptions();
  /** The objects of the current value. In the second pass, the repeated ones have the first numbers. */
  readonly #seen = new Memo();
  /** The objects that the first pass has met more than once. */
  #repeated: Set<object> | null = null;
  #isFirstPass = true;
  /** The number of objects that the second pass may refer to at this point. */
  #sharedCount = 0;
  readonly #buffers: Buffers;
  #messages: Messages | null = null;
  /** The current value, until `willPassLimit` has checked its size. */
  #unmeasured: unknown;

  /** See `Builder` for `isLayer`. */
  constructor(isLayer: boolean, buffers: Buffers) {
    super();
    this.#buffers = buffers;
    this.#strings = isLayer ? null : new FrequentStrings();
    this.shapes = new Shapes(isLayer);
  }

  /** Writes the value of entry number `entry`. @throws EncodeError; any error thrown by a getter */
  writeValue(value: unknown, p: number, entry: number): number {
    const { version } = this;
    let end: number;
    this.#unmeasured = value;
    try {
      end = this.#write(value, p, 0);
      if (this.#repeated !== null) end = this.#writeSharing(value, this.#repeated, p);
    } catch (error) {
      // The error of a part has a path relative to that part. Encoding the whole value gives the full path.
      if (error !== INSEPARABLE && !(error instanceof EncodeError)) throw error;
      this.#messages?.discard();
      this.version = version;
      // Skip the size check: a message deduplicates strings, so it may still fit, and its encoder has the same limit.
      this.#unmeasured = undefined;
      this.shrink(p);
      end = this.writeMessage(value, p, null);
    }
    this.#unmeasured = undefined;
    this.#seen.clear();
    this.#repeated = null;
    this.#isFirstPass = true;
    this.commit(entry);
    return end;
  }

  #writeSharing(value: unknown, repeated: ReadonlySet<object>, p: number): number {
    this.#messages?.discard();
    this.#seen.clear();
    for (const object of repeated) this.#seen.add(object);
    this.#isFirstPass = false;
    this.version = 2;
    const start = this.open(f.SHARING, p);
    this.#sharedCount = repeated.size;
    p = this.#write(value, start, 0);
    this.#sharedCount = 0;
    for (const object of repeated) p = this.#writeObject(object, p, 1);
    return this.close(start, p);
  }

  get #embedded(): Messages {
    this.#messages ??= new Messages(this.#buffers);
    return this.#messages;
  }

  get refs(): f.Layout["refs"] {
    return this.#messages?.refs;
  }

  get hasRefs(): boolean {
    return this.#messages !== null && this.#messages.refs.length > 0;
  }

  /** Tries to add the shapes of a layer under the same numbers. If so, its entries can be copied byte for byte. */
  adoptShapes(source: f.Layout): boolean {
    const count = source.shapes?.[0].length ?? 0;
    if (source.strings || source.buffers || source.refs || count > MAX_ADOPTED_SHAPES) return false;
    const reader = new ValueReader(source, undefined);
    for (let number = 0; number < count; number++) {
      const { names, kind } = reader.shape(number);
      if (this.shapeOf(names, kind) !== number) return false;
    }
    return true;
  }

  /** Starts the tables with the strings and shapes of a base. Placeholders take the numbers of those that are unused. */
  adoptUsed(source: f.Layout, { strings, shapes }: Record<"strings" | "shapes", Uint8Array>): void {
    const reader = new ValueReader(source, undefined);
    for (const [number, isUsed] of strings.entries()) this.#strings!.adopt(isUsed ? reader.frequentString(number) : "");
    for (const [number, isUsed] of shapes.entries()) this.shapes.adopt(isUsed ? reader.shape(number) : undefined);
    this.version = source.version;
  }

  /** Stores the buffers and refs of the messages that were written for entry number `entry`. */
  commit(entry: number): void {
    this.#messages?.commit(entry);
  }

  protected override willPassLimit(): boolean {
    const value = this.#unmeasured;
    this.#unmeasured = undefined;
    return stringsExceed(value, f.MAX_ENTRY_BYTES);
  }

  /** Drops the buffers and refs of replaced entries. */
  erase(isErased: (entry: number) => boolean, buffers: AreaBuilder): void {
    this.#messages?.erase(isErased, buffers);
  }

  /** The tables that the written values refer to, apart from the buffers. */
  tables(): Pick<f.Layout, "strings" | "shapes" | "refs"> {
    return {
      ...(this.#strings !== null && this.#strings.items.count > 0 && { strings: this.#strings.items.area() }),
      ...(this.shapes.items.count > 0 && { shapes: this.shapes.items.area() }),
      ...(this.hasRefs && { refs: this.#messages!.refs }),
    };
  }

  #write(value: unknown, p: number, depth: number): number {
    if (typeof value === "string") return this.writeText(value, p);
    if (typeof value === "number") return this.writeNumber(value, p);
    if (typeof value === "object") {
      if (value === null) return this.writeByte(f.NULL, p);
      const number = this.#seen.add(value);
      return number < 0 ? this.#writeObject(value, p, depth) : this.#writeRepeated(value, number, p);
    }
    if (typeof value === "boolean") return this.writeByte(value ? f.TRUE : f.FALSE, p);
    if (typeof value === "bigint") return this.writeBigInt(value, p);
    return value === undefined ? this.writeByte(f.UNDEFINED, p) : this.writeMessage(value, p, null);
  }

  /** Writes a string, or its number if it is frequent. */
  writeText(text: string, p: number): number {
    return this.shorten(p, this.writeString(text, p));
  }

  /** Replaces the string that was just written at `[p, end)` with its number, if it is frequent. Returns its end. */
  shorten(p: number, end: number): number {
    const number = this.#strings?.numberOf(this, p, end, this.#isFirstPass) ?? -1;
    return number < 0 ? end : this.writeFrequent(number, p);
  }

  writeFrequent(number: number, p: number): number {
    this.writeByte(f.FREQUENT_STRING | (number >> 8), p);
    this.bytes[p + 1] = number;
    return p + 2;
  }

  /** Returns the number of the shape for an object that is about to be written, or -1 if it has none. */
  shapeOf(names: readonly string[], kind: Kind | null): number {
    if (kind !== null) this.version = 2;
    return this.shapes.numberOf(names, kind, this.#isFirstPass);
  }

  /** Writes a repeated occurrence of an object. `number` is its number in `#seen`. */
  #writeRepeated(object: object, number: number, p: number): number {
    // A ref keeps its identity anyway, because all messages of a collection share one table of refs.
    if (isReference(object)) return this.writeMessage(object, p, null);
    if (!this.#isFirstPass) {
      if (number >= this.#sharedCount) throw INSEPARABLE;
      return this.writeByte(number, this.writeByte(f.SHARED, p));
    }
    this.#repeated ??= new Set();
    // Number 0 is the value itself, so this is a cycle.
    if (number === 0 || this.#repeated.add(object).size > f.MAX_SHARED) throw INSEPARABLE;
    return p;
  }

  #writeObject(object: object, p: number, depth: number): number {
    if (depth >= f.MAX_DEPTH) return this.#writeEmbedded(object, p);
    if (Array.isArray(object)) {
      if (isPlainArray(object) && !hasHoles(object)) return this.#writeArray(object, p, depth + 1);
      return this.#writeEmbedded(object, p);
    }
    const prototype = Object.getPrototypeOf(object) as object | null;
    if (prototype === Object.prototype) {
      const names = Object.keys(object);
      if (isOrdinaryMember(object, names)) return this.#writeRecord(object as Row, names, null, p, depth + 1);
    } else if (isDate(object, prototype) && date.isBare!(object) && !isSerialized(prototype!)) {
      return this.writeDouble(f.DATE, object.getTime(), p);
    }
    const kind = kindOf(object, prototype, this.#typeOptions);
    if (kind === null) return this.#writeEmbedded(object, p);
    return this.#writeRecord(object as Row, Object.keys(object), kind, p, depth + 1);
  }

  #writeArray(array: readonly unknown[], p: number, depth: number): number {
    const { length } = array;
    const start = this.open(f.ARRAY, p);
    const table = this.writeVarint(length, start);
    const first = this.reserveOffsets(table, length);
    p = first;
    for (let i = 0; i < length; i++) p = this.#write(array[i], this.mark(i, table, first, p), depth);
    return this.close(start, p);
  }

  #writeRecord(record: Row, names: readonly string[], kind: Kind | null, p: number, depth: number): number {
    const shape = this.shapeOf(names, kind);
    if (shape < 0) {
      const start = this.open(f.OBJECT, p);
      p = writeKind(this, kind, start);
      for (const name of names) p = this.#write(record[name], this.writeText(name, p), depth);
      return this.close(start, p);
    }
    const start = this.open(f.RECORD, p);
    const table = this.writeVarint(shape, start);
    const first = this.reserveOffsets(table, names.length);
    p = first;
    // for-in reads properties several times faster than `record[names[i]]`, but it includes inherited properties and
    // skips those that a getter deletes. So it is used only while it matches `names`.
    let i = 0;
    for (const name in record) {
      if (name !== names[i]) break;
      p = this.#write(record[name], this.mark(i++, table, first, p), depth);
    }
    for (; i < names.length; i++) p = this.#write(record[names[i]!], this.mark(i, table, first, p), depth);
    return this.close(start, p);
  }

  /** Reserves the offset table of a container, and returns the position of its first element. */
  reserveOffsets(table: number, count: number): number {
    const size = 4 * f.offsetCount(count);
    this.ensure(table, size);
    return table + size;
  }

  /** Records that element `i` starts at `p`, if the offset table has a place for it. Returns `p`. */
  mark(i: number, table: number, first: number, p: number): number {
    const strides = i >> f.STRIDE_BITS;
    if (strides > 0 && strides << f.STRIDE_BITS === i) this.view.setUint32(table + 4 * (strides - 1), p - first, true);
    return p;
  }

  /** Embeds an object as a message, and checks that it shares no object with the rest of the value. */
  #writeEmbedded(nested: object, p: number): number {
    // The encoder's fast path for a lone Uint8Array does not report its buffer.
    const objects = new Set<object>(types.isUint8Array(nested) ? [nested.buffer] : []);
    const end = this.writeMessage(nested, p, objects);
    for (const object of objects) {
      // It may belong to a URL elsewhere in the value, and that link survives only within one message.
      if (object instanceof URLSearchParams) throw INSEPARABLE;
      // Classes and functions are written by name, so all messages can refer to the same one.
      if (object !== nested && typeof object !== "function" && this.#seen.add(object) >= 0) throw INSEPARABLE;
    }
    return end;
  }

  /** Embeds a value as a message. Adds every object that it contains to `objects`, if given. */
  writeMessage(value: unknown, p: number, objects: Set<object> | null): number {
    const start = this.open(f.MESSAGE, p);
    return this.close(start, this.#embedded.write(value, this, start, objects));
  }

  /** Embeds a message of another collection. It must not contain refs. */
  copyMessage(message: Message, p: number): number {
    const start = this.open(f.MESSAGE, p);
    return this.close(start, this.#embedded.copy(message, this, start));
  }
}

function isDate(object: object, prototype: object | null): object is Date {
  return prototype === EngineDate.prototype && types.isDate(object);
}

function hasHoles(array: readonly unknown[]): boolean {
  for (let i = 0; i < array.length; i++) {
    if (array[i] === undefined && undefinedOrHole(array, i) === CONSTANT_HOLE) return true;
  }
  return false;
}
