import type { Name } from "../classes/callable.ts";
import { OpaqueValue } from "../classes/opaque.ts";
import type { ReaderOptions } from "../classes/resolver.ts";
import type { DecodeContext, FunctionLister } from "../context.ts";
import type { Composite } from "../extension.ts";
import { MAX_KNOWN_KEYS } from "../jit/shape-code.ts";
import { gainedMembersReason } from "../registry/private-state.ts";
import { hasSameContents } from "../registry/same-contents.ts";
import { everySecond } from "../shapes/keys.ts";
import { ReadShape } from "../shapes/read-shapes.ts";
import { addShape, isFrequent, rootOf, shapeAt } from "../shapes/shape-tree.ts";
import * as c from "../wire/constants.ts";
import { mix } from "../wire/encoded-keys.ts";
import { isStoredError } from "../wire/errors.ts";
import { COMPOSITE, ObjectReader } from "./object-reader.ts";

/** Maximum number of values that `refersBefore` scans to improve an error message. */
const MAX_SCANNED_FIELDS = 1000;
const NO_COPIES: readonly object[] = [];
const MAYBE_INCOMPLETE =
  "; its data refers to objects that may not be complete yet, because they contain this one; store the references and read them later";

/** Thrown by `restartWithCopyOf`. */
export class Restart {
  constructor(readonly own: object) {}
}

/** Reads the fields of a `Composite`, and builds its object. `DecodeContext` documents the abstract members. */
export abstract class CompositeReader extends ObjectReader implements DecodeContext {
  /** @internal */
  abstract readonly code: boolean;
  /** @internal */
  abstract readonly options: ReaderOptions | undefined;
  /** @internal */
  copied: readonly object[] = NO_COPIES;
  protected finalChecks: (() => void)[] | null = null;
  /** Spares consecutive instances of one class a lookup. */
  private checkedClass: unknown = null;

  /** @internal */
  abstract readExtSize(lead: number): number;
  /** @internal */
  abstract resolve(name: Name, at: number): unknown;
  /** @internal */
  abstract mayCall(value: object): boolean;
  /** @internal */
  abstract sharedBuffer(index: number, at: number): SharedArrayBuffer;

  protected readShapedComposite(shape: ReadShape, type: Composite, depth: number): object {
    const start = this.p;
    const object = this.create(type, shape.head, this.reserve(), start);
    const values = this.readMany(shape.keys.length, depth);
    if (shape.code === null) this.countReference(shape);
    this.fillShaped(type, object, shape.head, shape, values, start);
    return object;
  }

  /** Reads an instance or an object without a prototype, which has `count` properties after its first fields. */
  private readKeyed(type: Composite, count: number, slot: number, start: number, depth: number): object {
    const head = this.readMany(type.firstKey!, depth);
    const object = this.create(type, head, slot, start);
    const node = this.followKeys(rootOf(count), count, 0, COMPOSITE, depth);
    const shape = shapeAt(node);
    const { followed, height } = this;
    const values = this.stack.slice(height, height + followed);
    if (followed === count) {
      this.fillShaped(type, object, head, shape.plain, values, start);
      this.shapes?.add(new ReadShape(shape.keys, type, head, shape));
      return object;
    }
    const fields = fieldsOf(head, shape.keys.slice(0, followed), values);
    let hash = count;
    for (let i = followed; i < count; i++) {
      const key = this.readCachedKey();
      hash = mix(hash, this.keyHash);
      fields.push(key === null ? this.read(depth) : this.trackString(key));
      fields.push(this.read(depth));
    }
    this.fill(type, object, fields, start);
    if (isFrequent(node, hash)) addShape(everySecond(fields, head.length));
    this.defineShape(type, fields);
    return object;
  }

  private fillShaped(
    type: Composite,
    object: object,
    head: readonly unknown[],
    { keys, code }: ReadShape,
    values: readonly unknown[],
    at: number,
  ): void {
    try {
      if (code !== null && !(object instanceof OpaqueValue) && code.fill(object, values)) return;
    } catch (error) {
      this.failFields(type, at, error);
    }
    this.fill(type, object, fieldsOf(head, keys, values), at);
  }

  protected readComposite(type: Composite, depth: number): object {
    const start = this.p;
    const slot = this.reserveFor(type);
    const count = this.readFieldCount(type);
    const properties = (count - (type.firstKey ?? count)) >> 1;
    if (properties > 0 && properties <= MAX_KNOWN_KEYS) return this.readKeyed(type, properties, slot, start, depth);
    const fields: unknown[] = new Array(count);
    let object: object | null = null;
    for (let i = 0; i < count; i++) {
      if (i === type.fieldsToCreate) object = this.create(type, fields.slice(0, i), slot, start);
      this.checkField(type);
      fields[i] = this.read(depth);
    }
    object ??= this.create(type, fields, slot, start);
    object = this.fill(type, object, fields, start);
    this.defineShape(type, fields);
    return object;
  }

  /** @internal Rejects a repeated string as the next field, unless the type allows it. */
  checkField(type: Composite): void {
    if (type.repeatsStrings === true || this.peekExtCode() !== c.EXT_REPEATED_STRING) return;
    this.fail(`a repeated string as a part of extension type ${type.code}`);
  }

  /** @internal Call at the end of each composite that was read with its keys. */
  defineShape(type: Composite, fields: readonly unknown[]): void {
    const { firstKey } = type;
    if (firstKey !== undefined) this.shapes?.define(everySecond(fields, firstKey), type, fields.slice(0, firstKey));
  }

  /** @internal Reads the header of a composite's payload and returns its number of fields. */
  readFieldCount(type: Composite): number {
    const start = this.p;
    const lead = this.readByte();
    const fix = type.pairs ? c.FIXMAP : c.FIXARRAY;
    const lead16 = type.pairs ? c.MAP16 : c.ARRAY16;
    let count = 0;
    if (lead >= fix && lead < fix + 16) count = lead - fix;
    else if (lead === lead16) count = this.readU16();
    else if (lead === lead16 + 1) count = this.readU32();
    else this.fail(`extension type ${type.code} must contain ${type.pairs ? "a map" : "an array"}`, start);
    const fields = type.pairs ? count * 2 : count;
    this.chargeElements(fields);
    type.guard?.(this);
    return fields;
  }

  /** @internal Reserves an object's back-reference number. Returns -1 for a type that only wraps another object. */
  reserveFor(type: Composite): number {
    return type.code < c.FIRST_NUMBERED ? -1 : this.reserve();
  }

  /** @internal */
  create(type: Composite, fields: readonly unknown[], slot: number, at: number): object {
    let object: object | null = null;
    try {
      if (fields.length >= type.fieldsToCreate) object = type.create(fields, this);
    } catch (error) {
      this.failFields(type, at, error, this.refersBefore(fields, slot) ? MAYBE_INCOMPLETE : "");
    }
    if (object === null) return this.failFields(type, at);
    if (type.code === c.EXT_INSTANCE && fields[1] !== this.checkedClass) {
      this.checkRestoredClass(fields[1]);
      // A class that was sent as code must not outlive its message.
      if (!this.code) this.checkedClass = fields[1];
    }
    if (slot >= 0) this.settle(slot, object);
    return object;
  }

  /** @internal */
  fill(type: Composite, object: object, fields: readonly unknown[], at: number): object {
    let result: boolean | object = false;
    try {
      result = type.fill(object, fields, this);
    } catch (error) {
      this.failFields(type, at, error);
    }
    if (result === false) this.failFields(type, at);
    return result === true ? object : result;
  }

  /** @internal */
  isSame(decoded: object, existing: object, listFunctions: FunctionLister): boolean {
    return hasSameContents(decoded, existing, { listFunctions });
  }

  /** @internal */
  checkRestoredClass(type: unknown): void {
    const reason = gainedMembersReason(type, this.code);
    if (reason !== null) this.fail(reason);
  }

  /** @internal */
  restartWithCopyOf(own: object): never {
    throw new Restart(own);
  }

  /** @internal */
  atEnd(check: () => void): void {
    this.finalChecks ??= [];
    this.finalChecks.push(check);
  }

  /** Whether `fields` refer to an earlier object, which may be an ancestor that is still being decoded. */
  private refersBefore(fields: readonly unknown[], slot: number): boolean {
    const earlier = new Set(this.objects?.slice(0, Math.max(slot, 0)));
    const open: unknown[] = [...fields];
    for (let i = 0; i < open.length && i < MAX_SCANNED_FIELDS && earlier.size > 0; i++) {
      const field = open[i];
      if (typeof field !== "object" || field === null) continue;
      if (earlier.has(field)) return true;
      if (ArrayBuffer.isView(field)) continue;
      // Getters are not called: they may throw, or decode a whole collection.
      for (const key of Object.keys(field).slice(0, MAX_SCANNED_FIELDS))
        open.push(Object.getOwnPropertyDescriptor(field, key)?.value);
    }
    return false;
  }

  private failFields(type: Composite, at: number, error?: unknown, hint = ""): never {
    if ((error !== undefined && error === this.failure) || isStoredError(error) || error instanceof Restart)
      throw error;
    if (error === undefined) this.fail(`invalid contents for extension type ${type.code}`, at);
    this.fail((error instanceof Error ? error.message : String(error)) + hint, at, error);
  }
}

function fieldsOf(head: readonly unknown[], keys: readonly string[], values: readonly unknown[]): unknown[] {
  const fields = head.slice();
  for (let i = 0; i < keys.length; i++) fields.push(keys[i], values[i]);
  return fields;
}
