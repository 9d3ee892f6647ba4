import { hasIndexes } from "../../runtime/values/index-keys.ts";
import { sizeIn, summaryOf } from "../../runtime/values/object-size.ts";
import type { AutomaticNames } from "../automatic/names.ts";
import { isAnyBuffer, isArrayBuffer } from "../buffers/buffer-fields.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { prototypeReason, UnsupportedValue } from "../classes/unsupported-reasons.ts";
import type { MessageState, Repairs } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import { MAX_RECORD_SIZE, NOT_ADDED, type RecordEncoder, type Site } from "../jit/record-writer.ts";
import { mayPackArray, writePackedArray, writePackedMap, writePackedSet } from "../packed/containers.ts";
import { prefetch, writeList } from "../packed/list.ts";
import type { OpenRows } from "../packed/open-rows.ts";
import { MIN_VIEWS, writeViews } from "../packed/views.ts";
import { isOrdinaryMember, ordinaryEntries } from "../registry/builtin-objects.ts";
import { baseTypeOf } from "../registry/by-prototype.ts";
import { isPlain, isPlainArray, typeOf } from "../registry/select.ts";
import { everySecond } from "../shapes/keys.ts";
import type { WrittenShape } from "../shapes/shape-cache.ts";
import { kindAmong, PLAIN, WrittenShapes } from "../shapes/written-shapes.ts";
import { BackReferenceWriter } from "../tables/back-reference-writer.ts";
import { sizeOfMap } from "../types/collections.ts";
import { hasAccessors } from "../types/property.ts";
import { writeBigInt, writeSymbol } from "../types/scalars.ts";
import { isSparse, sparseArray, undefinedOrHole } from "../types/sparse-array.ts";
import { isBareBuffer } from "../types/views.ts";
import * as c from "../wire/constants.ts";
import type { Destination } from "../wire/parts.ts";
import { writeIteratively } from "./iterative-writer.ts";
import { explainUnsupported } from "./unsupported-value.ts";
import { isReference } from "./walk.ts";

const objectPrototype = Object.prototype;

/** JavaScriptCore caches the key list of an object with up to this many keys. Larger objects are dictionaries. */
const MAX_RECORD_KEYS = 128;

/** Walks a value and writes it. `EncodeContext` documents the fields. */
export abstract class ValueWriter extends BackReferenceWriter implements RecordEncoder<WrittenShape> {
  abstract readonly acceptReferences: boolean;
  abstract readonly code: boolean;
  abstract readonly errorStacks: boolean;
  abstract readonly plainErrors: boolean;
  /** @internal */
  abstract readonly automatic: AutomaticNames;
  /** @internal */
  abstract readonly hintsClasses: boolean;
  abstract readonly shared: SharedArrayBuffer[] | null;
  /** @internal */
  abstract roundTrip(value: object): (() => unknown) | null;
  /** @internal */
  namesErrors = false;
  /** @internal */
  repairs: Repairs | null = null;
  attachment: object | null = null;
  /** @internal */
  destination: Destination | null = null;
  /** The current message's state objects, by class. Null until `stateOf` is called, and reset after each message. */
  protected states: Map<new () => MessageState, MessageState> | null = null;
  /** @internal */
  readonly shapes = new WrittenShapes();
  /** @internal */
  openCustom = 0;
  /** @internal */
  openRows: OpenRows | null = null;
  private ancestor: object | null = null;
  private ancestorDepth = 0;

  protected override forgetObjects(): void {
    this.shapes.clear(this.memo.count);
    super.forgetObjects();
    this.openCustom = 0;
    this.openRows = null;
    this.ancestor = null;
  }

  stateOf<T extends MessageState>(type: new () => T): T {
    this.states ??= new Map();
    return this.states.getOrInsertComputed(type, type => new type()) as T;
  }

  /** Writes any value at byte offset `p`, and returns the offset after it. `depth` is the recursion depth. */
  write(value: unknown, p: number, depth: number): number {
    switch (typeof value) {
      case "string":
        return this.writeText(value, p);
      case "number":
        return this.writeNumber(value, p);
      case "object":
        if (value === null) return this.writeByte(c.NIL, p);
        return Array.isArray(value) ? this.writeArray(value, p, depth) : this.writeObject(value, p, depth);
      case "boolean":
        return this.writeByte(value ? c.TRUE : c.FALSE, p);
      case "undefined":
        return this.writeConstant(c.CONSTANT_UNDEFINED, p);
      case "bigint":
        return writeBigInt(this, value, p);
      case "symbol":
        return writeSymbol(this, value, p);
      default:
        return this.writeFunction(value as Callable, p, depth);
    }
  }

  /** Like `write`, for the value of a message. */
  protected writeRoot(value: unknown): number {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return this.write(value, 0, 0);
    const site = this.shapes.rootSite;
    return site.write === null ? this.writeObject(value, 0, 0, site) : site.write(this, value, 0, 0, site);
  }

  /** @internal Like `write`, for a value at a site of a record. */
  writeAt(site: Site, value: unknown, p: number, depth: number): number {
    if (typeof value === "boolean") return this.writeByte(c.FALSE + Number(value), p);
    if (value === null) return this.writeByte(c.NIL, p);
    if (typeof value !== "object") return this.write(value, p, depth);
    if (Array.isArray(value)) return this.writeArray(value, p, depth, site);
    return site.write === null ? this.writeObject(value, p, depth, site) : site.write(this, value, p, depth, site);
  }

  /** Like `write`, for an array. `site` predicts the shape of its elements. */
  writeArray(array: readonly unknown[], p: number, depth: number, site: Site | null = null): number {
    if (!this.identity && this.mayBeCycle(array, depth)) depth = c.MAX_RECURSION;
    const summary = summaryOf(array);
    const number = this.identity ? this.memo.add(array, summary) : this.addInTree(array);
    if (number >= 0) return this.writeBackReference(number, p);
    if (depth >= c.MAX_RECURSION || !isPlainArray(array, summary))
      return this.writeAs(this.typeIn(array), array, p, depth);
    return this.writePlainArray(array, p, depth + 1, site);
  }

  /** Like `write`, for an object that is neither an array nor a function. `site` learns its shape. */
  writeObject(object: object, p: number, depth: number, site: Site | null = null): number {
    if (!this.identity && this.mayBeCycle(object, depth)) depth = c.MAX_RECURSION;
    if ((object as { [c.REFERENCE_MARK]?: unknown })[c.REFERENCE_MARK] === true) return this.writeReference(object, p);
    const prototype = Object.getPrototypeOf(object) as object | null;
    const summary = prototype === objectPrototype ? summaryOf(object) : undefined;
    const number = this.identity ? this.memo.add(object, summary) : this.addInTree(object);
    if (number >= 0) return this.writeRepeated(object, number, p);
    if (summary === undefined) return this.writeAs(this.typeOf(object, prototype), object, p, depth);
    if (depth >= c.MAX_RECURSION || (this.code && hasAccessors(object)))
      return this.writeAs(this.typeIn(object), object, p, depth);
    return this.writePlainObject(object, sizeIn(summary, object), p, depth, site);
  }

  /**
   * @internal The start of `writeObject`, for generated code that has checked the prototype. Returns the same as
   * `memo.add`, or `NOT_ADDED`.
   */
  addRecord(object: object, summary: number, depth: number): number {
    if (depth >= c.MAX_RECURSION || this.code) return NOT_ADDED;
    if (this.identity) return this.memo.add(object, summary);
    return this.mayBeCycle(object, depth) ? NOT_ADDED : this.addInTree(object);
  }

  /** @internal Writes a numbered object of the estimated `size` whose prototype is `Object.prototype`. */
  writePlainObject(object: object, size: number, p: number, depth: number, site: Site | null): number {
    if (size > MAX_RECORD_SIZE) return this.writeDictionary(object, size, p, depth);
    const keys = Object.keys(object);
    if (keys.length > MAX_RECORD_KEYS) return this.writeDictionary(object, size, p, depth);
    if (!isOrdinaryMember(object, keys, size))
      return this.writeAs(this.typeOf(object, objectPrototype), object, p, depth);
    return this.writeMembers(object as Record<string, unknown>, keys, p, depth + 1, site);
  }

  /** Writes a dictionary. Its keys are not cached, so this avoids the repeated enumeration of `writeMembers`. */
  private writeDictionary(object: object, size: number, p: number, depth: number): number {
    const entries = ordinaryEntries(object, size);
    if (entries === null) return this.writeAs(this.typeIn(object), object, p, depth);
    const { keys, values } = entries;
    const shape = this.shapes.find(keys, PLAIN);
    const q = this.shapes.writeReference(this, shape, p);
    if (q >= 0) return this.writeEntries(values, shape!.credits, q, depth + 1);
    p = this.writeMapHeader(keys.length, p);
    for (let i = 0; i < keys.length; i++) p = this.write(values[i], this.writeString(keys[i]!, p), depth + 1);
    return this.endMap(keys, p, shape);
  }

  /** Writes the values of a shaped dictionary, with the same bytes as `writeProperties`. */
  private writeEntries(values: readonly unknown[], credits: number[], p: number, depth: number): number {
    for (let i = 0; i < values.length; i++) {
      const value = values[i];
      p = typeof value === "string" ? this.writeMember(value, p, credits, i) : this.write(value, p, depth);
    }
    return p;
  }

  /** Used instead of `memo.add` when `identity` is off. Tracks only buffers, so that views still share them. */
  private addInTree(value: object): number {
    if (!Array.isArray(value) && Object.getPrototypeOf(value) !== objectPrototype && isAnyBuffer(value))
      return this.memo.add(value);
    this.memo.skip(1);
    return -1;
  }

  /**
   * Detects cycles early when `identity` is off, by comparing each object with one ancestor, which is replaced
   * whenever the depth doubles. Otherwise a cycle's data would be repeated until `writeIteratively` takes over and
   * rejects it.
   */
  private mayBeCycle(value: object, depth: number): boolean {
    if (depth > this.ancestorDepth) {
      if (value === this.ancestor) return true;
      if (depth < this.ancestorDepth * 2) return false;
    }
    this.ancestor = value;
    this.ancestorDepth = depth;
    return false;
  }

  /** Writes an object with its extension type, if any. The caller has assigned its back-reference number. */
  private writeAs(type: Leaf | Composite | null, value: object, p: number, depth: number): number {
    if (type?.kind === "leaf") return this.writeLeaf(type, value, p);
    if (depth >= c.MAX_RECURSION) return writeIteratively(this, value, type, p);
    if (type !== null) return this.writeComposite(type, value, p, depth + 1);
    if (Array.isArray(value)) return this.writePlainArray(value, p, depth + 1, null);
    return this.writeMembers(value as Record<string, unknown>, Object.keys(value), p, depth + 1, null);
  }

  private writeFunction(value: Callable, p: number, depth: number): number {
    const number = this.memo.add(value);
    if (number >= 0) return this.writeBackReference(number, p);
    const type = this.typeOf(value, null);
    // Functions and their environments refer to each other, so everything inside a function keeps its identity.
    const { identity } = this;
    this.identity = true;
    try {
      return this.writeAs(type, value, p, depth);
    } finally {
      this.identity = identity;
    }
  }

  /** Writes a childless value or a back reference. Returns -1 for a new container, after adding it to `memo`. */
  writeShallow(value: unknown, p: number): number {
    if (!isObject(value)) return this.write(value, p, 0);
    if (typeof value === "function" && !this.identity) return this.writeFunction(value as Callable, p, c.MAX_RECURSION);
    if (typeof value === "object" && !Array.isArray(value) && isReference(value)) return this.writeReference(value, p);
    const number = this.identity ? this.memo.add(value) : this.addInTree(value);
    if (number >= 0) return this.writeRepeated(value, number, p);
    const type = this.typeIn(value);
    return type?.kind === "leaf" ? this.writeLeaf(type, value, p) : -1;
  }

  /** Returns an object's extension type, or null for a plain object or array. */
  typeIn(value: object): Leaf | Composite | null {
    if (typeof value === "function") return this.typeOf(value, null);
    const prototype = Object.getPrototypeOf(value) as object | null;
    return isPlain(value, prototype, this) ? null : this.typeOf(value, prototype);
  }

  typeOf(value: object, prototype: object | null): Leaf | Composite | null {
    try {
      const type = typeOf(value, prototype, this);
      return type?.refine?.(value, this) ?? type;
    } catch (error) {
      if (error instanceof UnsupportedValue) this.refuse(value);
      throw error;
    }
  }

  private writePlainArray(array: readonly unknown[], p: number, depth: number, site: Site | null): number {
    const length = array.length;
    // Only a Proxy can report an invalid length.
    if (length >>> 0 !== length) this.refuse(array);
    // Short arrays have no special form.
    if (length < MIN_VIEWS)
      return this.writeElements(array, length, this.writeByte(c.FIXARRAY | length, p), depth, site);
    if (isSparse(array)) return this.writeComposite(sparseArray as unknown as Composite, array, p, depth);
    if (mayPackArray(this, array, length)) {
      const q = writePackedArray(this, array, p, depth);
      if (q >= 0) return q;
    }
    p = this.writeArrayHeader(length, p);
    const q = writeViews(this, array, length, p);
    return q >= 0 ? q : this.writeElements(array, length, p, depth, site);
  }

  /** Dispatches on the common types inline, like `writeProperties`, to save a call to `write` per element. */
  private writeElements(
    array: readonly unknown[],
    length: number,
    p: number,
    depth: number,
    site: Site | null,
  ): number {
    for (let i = 0; i < length; i++) {
      const element = array[i];
      if (typeof element === "number") p = this.writeNumber(element, p);
      else if (typeof element === "string") p = this.writeText(element, p);
      else if (element === undefined) p = this.writeConstant(undefinedOrHole(array, i), p);
      else if (typeof element !== "object" || element === null) p = this.write(element, p, depth);
      else if (Array.isArray(element)) p = this.writeArray(element, p, depth, site);
      else {
        site ??= this.shapes.listSite;
        p = site.write === null ? this.writeObject(element, p, depth, site) : site.write(this, element, p, depth, site);
      }
    }
    return p;
  }

  private writeMembers(
    object: Record<string, unknown>,
    keys: readonly string[],
    p: number,
    depth: number,
    site: Site | null,
  ): number {
    const { shapes } = this;
    const shape = shapes.find(keys, PLAIN);
    const writer = shape === null ? null : (shape.writer ?? shapes.countUse(shape));
    if (writer !== null) {
      site?.learn(writer);
      return writer.writeMembers(this, object, p, depth);
    }
    const q = shapes.writeReference(this, shape, p);
    if (q >= 0) return this.writeProperties(object, keys, shape!.credits, q, depth);
    return this.endMap(
      keys,
      this.writeProperties(object, keys, null, this.writeMapHeader(keys.length, p), depth),
      shape,
    );
  }

  /** Records the shape of a plain object that was written with its keys, ending at offset `end`. Returns `end`. */
  endMap(keys: readonly string[], end: number, shape: WrittenShape | null): number {
    if (this.format === 2) this.shapes.define(this, keys, PLAIN, end, shape);
    return end;
  }

  /** `credits` are those of the shape that was referred to. If null, the keys are written too. */
  private writeProperties(
    object: Record<string, unknown>,
    keys: readonly string[],
    credits: number[] | null,
    p: number,
    depth: number,
  ): number {
    const count = keys.length;
    // for-in reads properties several times faster than `object[keys[i]]`, but it includes inherited properties and
    // skips those that a getter deletes. So it is used only while it matches `keys`. With indexes it is very slow.
    let i = 0;
    if (count > 0 && !hasIndexes(keys)) {
      for (const key in object) {
        if (i >= count || key !== keys[i]) break;
        const value = object[key];
        if (credits === null) p = this.writeString(key, p);
        if (typeof value === "string")
          p = credits === null ? this.writeText(value, p) : this.writeMember(value, p, credits, i);
        else if (typeof value === "number") p = this.writeNumber(value, p);
        else if (typeof value !== "object" || value === null) p = this.write(value, p, depth);
        else p = Array.isArray(value) ? this.writeArray(value, p, depth) : this.writeObject(value, p, depth);
        i++;
      }
    }
    for (; i < count; i++) {
      const key = keys[i]!;
      const value = object[key];
      if (credits === null) p = this.write(value, this.writeString(key, p), depth);
      else p = typeof value === "string" ? this.writeMember(value, p, credits, i) : this.write(value, p, depth);
    }
    return p;
  }

  private writeComposite(type: Composite, value: object, p: number, depth: number): number {
    if (type.code === c.EXT_MAP && sizeOfMap(value) >= c.PACKED_MIN) {
      const packed = writePackedMap(this, value as Map<unknown, unknown>, p, depth);
      if (packed >= 0) return packed;
    }
    const fields = this.fieldsOf(type, value);
    if (type.code === c.EXT_SET && fields.length >= c.PACKED_MIN) {
      const packed = writePackedSet(this, fields, p, depth);
      if (packed >= 0) return packed;
    }
    const { firstKey } = type;
    if (firstKey === undefined || this.format === 1) return this.writeFields(type, value, fields, p, depth);
    const keys = everySecond<string>(fields, firstKey);
    const kind = kindAmong(fields, firstKey);
    const shape = this.shapes.find(keys, kind);
    let q = this.shapes.writeReference(this, shape, p);
    if (q >= 0) {
      for (let i = firstKey + 1; i < fields.length; i += 2) q = this.write(fields[i], q, depth);
      return q;
    }
    q = this.writeFields(type, value, fields, p, depth);
    this.shapes.define(this, keys, kind, q, shape);
    return q;
  }

  private writeFields(type: Composite, value: object, fields: readonly unknown[], p: number, depth: number): number {
    let q = this.writeFieldsHeader(type, fields.length, p);
    let i = 0;
    if (type.wraps === true) {
      const wrapped = fields[i++] as object;
      const base = baseTypeOf(wrapped);
      q = this.writeAs(base, base?.unwrap?.(wrapped) ?? wrapped, q, depth);
    } else if (type.fieldsToCreate > 0) {
      this.beginCreate(value);
      q = this.writeField(type, fields[i++], q, depth);
      if (type.isCustom === true) this.openCustom++;
      for (; i < type.fieldsToCreate; i++) q = this.writeField(type, fields[i], q, depth);
      this.endCreate();
    }
    for (; i < fields.length; i++) q = this.writeField(type, fields[i], q, depth);
    if (type.isCustom === true) this.openCustom--;
    this.closeExt(p, q);
    return q;
  }

  private writeField(type: Composite, field: unknown, p: number, depth: number): number {
    if (typeof field === "string" && type.repeatsStrings !== true) return this.writeFullText(field, p);
    return this.write(field, p, depth);
  }

  writeList(values: readonly unknown[], count: number, p: number, depth: number): number {
    prefetch(values, count);
    return writeList(this, values, count, p, depth);
  }

  /** Forbids back references to `object` until `endCreate`, while the fields needed to construct it are written. */
  beginCreate(object: object): void {
    this.uncreated.push(this.memo.find(object));
  }

  override checkCreated(number: number): void {
    super.checkCreated(number);
    this.openRows?.noteReference(number, this.openCustom);
  }

  endCreate(): void {
    this.uncreated.pop();
  }

  writeFieldsHeader(type: Composite, count: number, p: number): number {
    const q = this.writeOpenExtHeader(type.code, 0, p);
    return type.pairs ? this.writeMapHeader(count / 2, q) : this.writeArrayHeader(count, q);
  }

  fieldsOf(type: Composite, value: object): readonly unknown[] {
    try {
      return type.fields(value, this);
    } catch (error) {
      if (error instanceof UnsupportedValue) this.refuse(value, error.cause);
      if (!(error instanceof TypeError)) throw error;
      if (type.prototypes.length > 0 || typeof value === "function" || prototypeReason(value) !== null)
        this.refuse(value);
      throw error;
    }
  }

  writeLeaf(type: Leaf, value: object, p: number): number {
    try {
      return type.write(this, value, p);
    } catch (error) {
      if (error instanceof TypeError) this.refuse(value);
      throw error;
    }
  }

  private writeReference(reference: object, p: number): number {
    if (!this.acceptReferences) this.refuse(reference);
    return this.writeIndexExt(c.EXT_REFERENCE, this.indexOf(reference), p);
  }

  refuse(value: unknown, cause?: unknown): never {
    throw explainUnsupported(this, this.root, value, cause);
  }

  protected override needWholeBuffer(value: ArrayBuffer): void {
    // Called only as a check: `typeIn` throws for a SharedArrayBuffer that has properties.
    if (!isArrayBuffer(value)) this.typeIn(value);
    // Reject a buffer whose subclass or properties would be lost because an earlier view already wrote its bytes.
    else if (!this.usedRanges.withExtras.has(value) && !isBareBuffer(value)) this.refuse(value);
    super.needWholeBuffer(value);
  }
}
