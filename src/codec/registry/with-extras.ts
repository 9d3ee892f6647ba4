import * as types from "node:util/types";
import { isNative } from "../../runtime/values/is-native.ts";
import { isStatsDetail } from "../../runtime/values/native-class.ts";
import type { Callable } from "../classes/callable.ts";
import { isEngineClass } from "../classes/intrinsics.ts";
import { nameOf } from "../classes/names.ts";
import { OpaqueName, OpaqueValue } from "../classes/opaque.ts";
import { constructorOf, ownConstructor } from "../classes/unsupported-reasons.ts";
import type { DecodeContext, TypeOptions } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import { isPlainError } from "../types/error.ts";
import { indexCount, isFarIndex, setProperty } from "../types/property.ts";
import { symbolReason } from "../types/scalars.ts";
import * as c from "../wire/constants.ts";
import { memberStep, type Step } from "../wire/path.ts";
import { basePrototypeOf, baseTypeOf, isPrototypeOfType } from "./by-prototype.ts";

const EXTENSIBLE = 0;
const NON_EXTENSIBLE = 1;
const SEALED = 2;
export const FROZEN = 3;

const WRITABLE = 1;
const ENUMERABLE = 2;
const CONFIGURABLE = 4;

const FIRST_KEY = 4;

/** Key under which a decoded object keeps the name of its unregistered subclass, so that it encodes back unchanged. */
const OPAQUE_CLASS = Symbol.for("plasmid.class");

const step: Step = (index, key) => {
  if (index === 1) return ".constructor";
  return index < FIRST_KEY ? "" : memberStep(index, key);
};

/**
 * Wraps an object with extras that its base type does not write: `[object, class, level, flags, key, value, …]`.
 *
 * `object` is the bare value. It comes first and carries the back-reference number, so that cycles work. `class` is
 * null unless it is a subclass. `level` is the integrity level: non-extensible, sealed or frozen. The properties are an
 * array's named ones, symbol keys and non-enumerable ones; `flags` has one attribute digit for each.
 */
export const withExtras: Composite = {
  kind: "composite",
  code: c.EXT_WITH_EXTRAS,
  prototypes: [],
  pairs: false,
  step,
  fieldsToCreate: 1,
  wraps: true,

  fields(value, encoder) {
    if (value instanceof OpaqueValue) return [value, ...(value.around ?? [])];
    const base = baseTypeOf(value);
    const type = extraClass(value, base, encoder);
    const level = integrityLevelOf(value);
    const omitted = encoder.hidden?.get(value);
    const extra = extraKeys(value, base, encoder.code).filter(
      key => omitted?.has(key) !== true && (key !== OPAQUE_CLASS || !isOpaqueClass(type)),
    );
    const keys = new Set([...extra, ...fixedKeys(value, base, level)]);
    let flags = "";
    const members: unknown[] = [];
    for (const key of keys) {
      const descriptor = Object.getOwnPropertyDescriptor(value, key);
      if (descriptor === undefined) continue;
      const member = memberOf(value, key, descriptor);
      if (member === NONE) continue;
      flags += flagsOf(descriptor);
      members.push(key, member);
    }
    return [value, type, level, flags, ...members];
  },

  guard(decoder: DecodeContext) {
    if (!allowsExtras(peekCode(decoder)))
      decoder.fail("extra properties are allowed only on objects that the message creates");
  },

  create(fields) {
    const object = fields[0];
    return typeof object === "object" ? object : null;
  },

  fill(object, fields) {
    const [, type, level, flags] = fields;
    if (typeof flags !== "string" || fields.length !== FIRST_KEY + flags.length * 2) return false;
    if (object instanceof OpaqueValue) {
      object.around = fields.slice(1);
      return true;
    }
    if (isOpaqueClass(type)) {
      Object.defineProperty(object, OPAQUE_CLASS, { value: type, configurable: true });
    } else if (type !== null) {
      const prototype = typeof type === "function" ? (type.prototype as unknown) : undefined;
      if (typeof prototype !== "object" || prototype === null) return false;
      // The class must extend the built-in type that was actually decoded.
      if (basePrototypeOf(prototype) !== Object.getPrototypeOf(object)) return false;
      Object.setPrototypeOf(object, prototype);
    }
    for (let i = 0; i < flags.length; i++) {
      if (!define(object, fields[FIRST_KEY + i * 2], fields[FIRST_KEY + 1 + i * 2], flags.charCodeAt(i) - 0x30))
        return false;
    }
    return setIntegrityLevel(object, level);
  },
};

/** Whether a value stands for a class that was not looked up, or whose source text was not evaluated. */
function isOpaqueClass(type: unknown): boolean {
  return type instanceof OpaqueName || (type instanceof OpaqueValue && type.type >= c.EXT_FUNCTION);
}

const NONE = Symbol("none");

/** Reads a property. Returns `NONE` if a non-enumerable getter throws; errors from enumerable getters propagate. */
function memberOf(value: object, key: string | symbol, { get, enumerable }: PropertyDescriptor): unknown {
  if (get === undefined || enumerable === true) return (value as Record<string | symbol, unknown>)[key];
  try {
    return get.call(value);
  } catch {
    return NONE;
  }
}

/** Returns the key if field `index` of a `withExtras` payload is the value of a non-enumerable property. */
export function hiddenAt(fields: readonly unknown[], index: number): unknown {
  const member = index - FIRST_KEY;
  if (member < 0 || member % 2 === 0) return undefined;
  const flags = (fields[FIRST_KEY - 1] as string).charCodeAt(member >> 1) - 0x30;
  return (flags & ENUMERABLE) === 0 ? fields[index - 1] : undefined;
}

/** Whether an object has "extras": a subclass, added properties, or a frozen, sealed or non-extensible state. */
export function hasExtras(value: object, base: Leaf | Composite | null, allowed: TypeOptions): boolean {
  if (value instanceof OpaqueValue) return value.around !== null;
  if (!Object.isExtensible(value)) return true;
  // A type with no `prototypes`, such as a class instance, writes the class itself, so the class is not an extra.
  if (base?.isBare?.(value) === true) return base.prototypes.length > 0 && extraClass(value, base, allowed) !== null;
  return extraClass(value, base, allowed) !== null || extraKeys(value, base, allowed.code).length > 0;
}

function extraClass(value: object, base: Leaf | Composite | null, allowed: TypeOptions): unknown {
  const opaque = Object.getOwnPropertyDescriptor(value, OPAQUE_CLASS)?.value as unknown;
  if (isOpaqueClass(opaque)) return opaque;
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (Array.isArray(value)) return isOwnArrayPrototype(prototype) ? null : constructorOf(value);
  if (base === null || base.prototypes.length === 0) return null;
  return isPrototypeOfType(prototype as object, base) || isPlainError(value, allowed) ? null : constructorOf(value);
}

/** Tests for `Array.prototype` of any realm. Unlike a subclass's prototype, it is itself an array. */
export function isArrayPrototype(prototype: object | null): boolean {
  if (prototype === Array.prototype) return true;
  return Array.isArray(prototype) && isEngineClass(ownConstructor(prototype), "Array");
}

/** Whether arrays with this prototype are encoded as plain arrays. That includes Bun.sql's unexported result class. */
export function isOwnArrayPrototype(prototype: object | null): boolean {
  if (isArrayPrototype(prototype)) return true;
  const ctor = prototype === null ? undefined : ownConstructor(prototype);
  return ctor?.name === "SQLResultArray" && nameOf(ctor) === undefined;
}

/** Returns the own keys that the base type does not write, except for those that `isOmitted` drops. */
function extraKeys(value: object, base: Leaf | Composite | null, code: boolean): (string | symbol)[] {
  return allExtraKeys(value, base).filter(key => !isOmitted(value, key, code));
}

/**
 * Whether a non-enumerable property is omitted because it is certainly unencodable: its key or value is a unique
 * symbol, or its value is a function. The encoder checks other values later.
 */
function isOmitted(value: object, key: string | symbol, code: boolean): boolean {
  const descriptor = Object.getOwnPropertyDescriptor(value, key);
  if (descriptor === undefined) return false;
  // Omit the native, enumerable `toJSON` that Bun adds to the output buffers of a ShellError.
  if (key === "toJSON" && ArrayBuffer.isView(value) && typeof descriptor.value === "function") {
    if (isNative(descriptor.value as Callable)) return true;
  }
  if (descriptor.enumerable === true) return typeof key === "symbol" && isStatsDetail(key);
  if (typeof key === "symbol" && symbolReason(key) !== null) return true;
  const member = descriptor.value as unknown;
  if (typeof member === "symbol") return symbolReason(member) !== null;
  return typeof member === "function" && !code && nameOf(member as Callable) === undefined;
}

function allExtraKeys(value: object, base: Leaf | Composite | null): (string | symbol)[] {
  const keys = Reflect.ownKeys(value);
  if (Array.isArray(value)) return keys.slice(indexCount(keys)).filter(key => key !== "length");
  if (types.isTypedArray(value)) return keys.slice(indexCount(keys));
  if (base?.owns !== undefined) return keys.filter(key => base.owns?.(value, key) !== true);
  if (base !== null && base.prototypes.length > 0) return keys;
  // An `arguments` object is written as a plain object with index keys, without its non-enumerable properties.
  if (keys.length === Object.keys(value).length || types.isArgumentsObject(value)) return [];
  return keys.filter(key => typeof key === "symbol" || !Object.prototype.propertyIsEnumerable.call(value, key));
}

/**
 * Returns the read-only or non-configurable keys that the base type writes. They are written again as extras to
 * preserve their flags. Checking every descriptor is slow, so this runs only for objects that have other extras.
 */
function fixedKeys(value: object, base: Leaf | Composite | null, level: number): string[] {
  const holdsMembers = base === null || base.prototypes.length === 0;
  if (!holdsMembers || level === FROZEN) return [];
  if (Array.isArray(value) && level === EXTENSIBLE) return hasFixedLength(value) ? ["length"] : [];
  return Object.getOwnPropertyNames(value).filter(key => {
    const { writable, enumerable, configurable } = Object.getOwnPropertyDescriptor(value, key)!;
    if (Array.isArray(value) && key === "length") return hasFixedLength(value);
    return enumerable === true && (writable === false || (configurable === false && level !== SEALED));
  });
}

function hasFixedLength(array: readonly unknown[]): boolean {
  return Object.getOwnPropertyDescriptor(array, "length")!.writable === false;
}

function flagsOf({ writable, get, enumerable, configurable }: PropertyDescriptor): number {
  // An accessor is encoded as a writable data property.
  const isWritable = writable === true || get !== undefined;
  return (
    (isWritable ? WRITABLE : 0) + (enumerable === true ? ENUMERABLE : 0) + (configurable === true ? CONFIGURABLE : 0)
  );
}

function define(object: object, key: unknown, value: unknown, flags: number): boolean {
  if ((typeof key !== "string" && typeof key !== "symbol") || !(flags >= 0 && flags < 8)) return false;
  // Don't let extras add array elements or change the length: a tiny message could allocate a huge array.
  if (Array.isArray(object) && typeof key === "string" && !mayDefine(object, key, value)) return false;
  if (typeof key === "string" && isFarIndex(key) && !Object.hasOwn(object, key)) {
    setProperty(object as Record<string, unknown>, key, value);
  }
  const writable = (flags & WRITABLE) !== 0;
  const enumerable = (flags & ENUMERABLE) !== 0;
  return Reflect.defineProperty(object, key, {
    value,
    writable,
    enumerable,
    configurable: (flags & CONFIGURABLE) !== 0,
  });
}

/** Whether defining `key` leaves an array's length and set of indexes unchanged. */
function mayDefine(array: readonly unknown[], key: string, value: unknown): boolean {
  if (key === "length") return value === array.length;
  return String(Number(key) >>> 0) !== key || key === "4294967295" || Object.hasOwn(array, key);
}

export function integrityLevelOf(value: object): number {
  if (Object.isExtensible(value)) return EXTENSIBLE;
  // V8 overlooks the writable length of an empty array.
  if (Object.isFrozen(value) && (!Array.isArray(value) || hasFixedLength(value))) return FROZEN;
  return Object.isSealed(value) ? SEALED : NON_EXTENSIBLE;
}

function setIntegrityLevel(object: object, level: unknown): boolean {
  if (level === FROZEN) Object.freeze(object);
  else if (level === SEALED) Object.seal(object);
  else if (level === NON_EXTENSIBLE) return Reflect.preventExtensions(object);
  else return level === EXTENSIBLE;
  return true;
}

/** Peeks at the next item. Returns its extension code, -1 for a plain array, map, shaped object or bin, and NaN otherwise. */
function peekCode(decoder: DecodeContext): number {
  const { bytes, p, end } = decoder;
  return p < end && isContainer(bytes[p]!) ? -1 : decoder.peekExtCode();
}

function isContainer(lead: number): boolean {
  return (
    (lead >= c.FIXMAP && lead < c.FIXSTR) ||
    // A byte that may refer to a shape. If it is an integer instead, `create` rejects it.
    lead === c.SHAPE ||
    (lead >= c.FIRST_SLOT && lead < c.FIRST_SLOT + c.SHAPE_SLOTS) ||
    (lead >= c.BIN8 && lead <= c.BIN32) ||
    (lead >= c.ARRAY16 && lead <= c.MAP32)
  );
}

const SHARED_CODES: readonly number[] = [c.EXT_NAMED, c.EXT_OUT_OF_BAND, c.EXT_SHARED, c.EXT_REDUCED, c.EXT_SERIALIZED];

/** Whether a message may add properties to a value of this type. False if the decoder may return an existing object. */
function allowsExtras(code: number): boolean {
  if (code === -1 || code === c.EXT_TIMESTAMP) return true;
  return code >= c.FIRST_NUMBERED && code < c.EXT_FUNCTION && !SHARED_CODES.includes(code);
}
