import { isArrayBuffer } from "../buffers/buffer-fields.ts";
import type { Callable } from "../classes/callable.ts";
import { prototypeReason, UnsupportedValue } from "../classes/unsupported-reasons.ts";
import type { HiddenProperties, MessageState, ValueEncoder } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import { NOT_WRITTEN, objectWriters } from "../jit/object-writer.ts";
import { signatureOf } from "../jit/shape-profile.ts";
import { writePackedArray, writePackedMap, writePackedSet } from "../packed/containers.ts";
import { writeList } from "../packed/list.ts";
import { MIN_VIEWS, writeViews } from "../packed/views.ts";
import { baseTypeOf } from "../registry/base.ts";
import { isPlainArray, isPlainObject, typeOf } from "../registry/select.ts";
import { BackReferenceWriter } from "../tables/back-reference-writer.ts";
import { isOrdinaryMember } from "../types/builtin-objects.ts";
import { sizeOfMap } from "../types/collections.ts";
import { writeBigInt } from "../types/scalars.ts";
import { isSparse, sparseArray, undefinedOrHole } from "../types/sparse-array.ts";
import { writeSymbol } from "../types/symbols.ts";
import { isBareBuffer } from "../types/views.ts";
import * as c from "../wire/constants.ts";
import { writeIteratively } from "./iterative-writer.ts";
import { explainUnsupported } from "./unsupported-value.ts";

const objectPrototype = Object.prototype;

/** Walks a value and writes its parts. `EncodeContext` documents the fields. */
export abstract class ValueWriter extends BackReferenceWriter implements ValueEncoder {
  abstract readonly acceptReferences: boolean;
  abstract readonly code: boolean;
  abstract readonly errorStacks: boolean;
  abstract readonly plainErrors: boolean;
  abstract readonly shared: SharedArrayBuffer[] | null;
  copiesShared = false;
  hidden: HiddenProperties | null = null;
  attachment: object | null = null;
  /** The current message's state objects, by class. Null until `stateOf` is called, and reset after each message. */
  protected states: Map<new () => MessageState, MessageState> | null = null;

  stateOf<T extends MessageState>(type: new () => T): T {
    this.states ??= new Map();
    let state = this.states.get(type);
    if (state === undefined) {
      state = new type();
      this.states.set(type, state);
    }
    return state as T;
  }

  protected needsSecondPass(): boolean {
    for (const state of this.states?.values() ?? []) if (state.needsSecondPass) return true;
    return false;
  }

  /** Writes any value at `p`. `depth` is the current recursion depth. */
  write(value: unknown, p: number, depth: number): number {
    switch (typeof value) {
      case "string":
        return this.writeString(value, p);
      case "number":
        return this.writeNumber(value, p);
      case "object":
        if (value !== null) return this.writeObject(value, p, depth);
        return this.writeByte(c.NIL, p);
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

  /** Like `write`, for a non-null, non-function object. */
  writeObject(value: object, p: number, depth: number): number {
    if (Array.isArray(value)) {
      const number = this.memo.add(value);
      if (number >= 0) return this.writeBackReference(number, p);
      if (!isPlainArray(value)) return this.writeTyped(value, Object.getPrototypeOf(value) as object | null, p, depth);
      if (depth >= c.MAX_RECURSION) return writeIteratively(this, value, null, p);
      return this.writeArray(value, p, depth + 1);
    }
    if ((value as { [c.REFERENCE_MARK]?: unknown })[c.REFERENCE_MARK] === true) return this.writeReference(value, p);
    const number = this.memo.add(value);
    if (number >= 0) return this.writeRepeated(value, number, p);
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (prototype === objectPrototype) {
      if (depth >= c.MAX_RECURSION) return writeIteratively(this, value, this.typeIn(value) as Composite | null, p);
      return this.writePlainObject(value as Record<string, unknown>, p, depth + 1);
    }
    return this.writeTyped(value, prototype, p, depth);
  }

  /** Writes an object that may need an extension type. The caller has assigned its back-reference number. */
  private writeTyped(value: object, prototype: object | null, p: number, depth: number): number {
    return this.writeAs(this.typeOf(value, prototype), value, p, depth);
  }

  private writeAs(type: Leaf | Composite | null, value: object, p: number, depth: number): number {
    if (type?.kind === "leaf") return this.writeLeaf(type, value, p);
    if (depth >= c.MAX_RECURSION) return writeIteratively(this, value, type, p);
    if (type !== null) return this.writeComposite(type, value, p, depth + 1);
    if (Array.isArray(value)) return this.writeArray(value, p, depth + 1);
    return this.writeMembers(value as Record<string, unknown>, Object.keys(value), p, depth + 1);
  }

  private writeFunction(value: Callable, p: number, depth: number): number {
    const number = this.memo.add(value);
    if (number >= 0) return this.writeBackReference(number, p);
    return this.writeAs(this.typeOf(value, null), value, p, depth);
  }

  /** Writes a childless value or a back reference. Returns -1 for a new container, after adding it to `memo`. */
  writeShallow(value: unknown, p: number): number {
    if (typeof value === "function") {
      const number = this.memo.add(value);
      if (number >= 0) return this.writeBackReference(number, p);
      const type = this.typeOf(value, null) as Leaf | Composite;
      return type.kind === "leaf" ? this.writeLeaf(type, value, p) : -1;
    }
    if (typeof value !== "object" || value === null) return this.write(value, p, 0);
    const isArray = Array.isArray(value);
    if (!isArray && (value as { [c.REFERENCE_MARK]?: unknown })[c.REFERENCE_MARK] === true) {
      return this.writeReference(value, p);
    }
    const number = this.memo.add(value);
    if (number >= 0) return this.writeRepeated(value, number, p);
    const type = this.typeIn(value);
    return type?.kind === "leaf" ? this.writeLeaf(type, value, p) : -1;
  }

  /** Returns an object's extension type, or null for a plain object or array. */
  typeIn(value: object): Leaf | Composite | null {
    if (typeof value === "function") return this.typeOf(value, null);
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (Array.isArray(value) ? isPlainArray(value) : prototype === objectPrototype && isPlainObject(value)) return null;
    return this.typeOf(value, prototype);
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

  private writeArray(array: readonly unknown[], p: number, depth: number): number {
    const length = array.length;
    // Only a Proxy can report an invalid length.
    if (length >>> 0 !== length) this.refuse(array);
    if (isSparse(array)) return this.writeComposite(sparseArray as unknown as Composite, array, p, depth);
    if (this.mayPack(length)) {
      const q = writePackedArray(this, array, p, depth);
      if (q >= 0) return q;
    }
    p = this.writeArrayHeader(length, p);
    if (length >= MIN_VIEWS) {
      const q = writeViews(this, array, length, p);
      if (q >= 0) return q;
    }
    for (let i = 0; i < length; i++) {
      const element = array[i];
      if (typeof element === "number") p = this.writeNumber(element, p);
      else if (typeof element === "string") p = this.writeString(element, p);
      else if (element === undefined) p = this.writeConstant(undefinedOrHole(array, i), p);
      else p = this.write(element, p, depth);
    }
    return p;
  }

  private writePlainObject(object: Record<string, unknown>, p: number, depth: number): number {
    const keys = Object.keys(object);
    if (!isOrdinaryMember(object, keys)) return this.writeTyped(object, objectPrototype, p, depth - 1);
    return this.writeMembers(object, keys, p, depth);
  }

  private writeCachedShape(object: Record<string, unknown>, keys: readonly string[], p: number, depth: number): number {
    const first = keys[0]!;
    const code = objectWriters.codeFor(signatureOf(keys.length, first.length, first.charCodeAt(0)));
    return code === null ? NOT_WRITTEN : code(this, object, keys, p, depth);
  }

  private writeMembers(object: Record<string, unknown>, keys: readonly string[], p: number, depth: number): number {
    const count = keys.length;
    if (count > 0 && objectWriters.shouldLookUp(count)) {
      const q = this.writeCachedShape(object, keys, p, depth);
      if (q >= 0) return q;
    }
    p = this.writeMapHeader(count, p);
    // for-in reads properties several times faster than `object[keys[i]]`, but it includes inherited properties and
    // skips those that a getter deletes. So it is used only while it matches `keys`.
    let i = 0;
    for (const key in object) {
      if (i >= count || key !== keys[i]) break;
      const value = object[key];
      p = this.writeString(key, p);
      if (typeof value === "number") p = this.writeNumber(value, p);
      else if (typeof value === "string") p = this.writeString(value, p);
      else p = this.write(value, p, depth);
      i++;
    }
    for (; i < count; i++) {
      const key = keys[i]!;
      p = this.write(object[key], this.writeString(key, p), depth);
    }
    return p;
  }

  private writeComposite(type: Composite, value: object, p: number, depth: number): number {
    if (type.code === c.EXT_MAP && this.mayPack(sizeOfMap(value))) {
      const packed = writePackedMap(this, value as Map<unknown, unknown>, p, depth);
      if (packed >= 0) return packed;
    }
    const parts = this.partsOf(type, value);
    if (type.code === c.EXT_SET && this.mayPack(parts.length)) {
      const packed = writePackedSet(this, parts, p, depth);
      if (packed >= 0) return packed;
    }
    let q = this.writePartsHeader(type, parts.length, p);
    let i = 0;
    if (type.wraps === true) {
      const base = baseTypeOf(parts[i++] as object);
      q = this.writeAs(base, base?.unwrap?.(value) ?? value, q, depth);
    } else if (type.partsToCreate > 0) {
      this.beginCreate(value);
      for (; i < type.partsToCreate; i++) q = this.write(parts[i], q, depth);
      this.endCreate();
    }
    for (; i < parts.length; i++) q = this.write(parts[i], q, depth);
    this.closeExt(p, q);
    return q;
  }

  writeList(values: readonly unknown[], count: number, p: number, depth: number): number {
    return writeList(this, values, count, p, depth);
  }

  /** Whether a list is long enough for the packed (columnar) encoding. */
  private mayPack(count: number): boolean {
    return count >= c.PACKED_MIN;
  }

  /** Forbids back references to `object` until `endCreate`, while the parts needed to construct it are written. */
  beginCreate(object: object): void {
    this.uncreated.push(this.memo.add(object));
  }

  endCreate(): void {
    this.uncreated.pop();
  }

  writePartsHeader(type: Composite, count: number, p: number): number {
    const q = this.writeOpenExtHeader(type.code, 0, p);
    return type.pairs ? this.writeMapHeader(count / 2, q) : this.writeArrayHeader(count, q);
  }

  partsOf(type: Composite, value: object): readonly unknown[] {
    try {
      return type.parts(value, this);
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

  protected refuseCycle(): never {
    return this.refuse(undefined);
  }
}
