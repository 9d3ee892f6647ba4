import * as types from "node:util/types";
import { isNative } from "../../base/is-native.ts";
import type { Callable } from "../classes/callable.ts";
import { isEngineClass } from "../classes/intrinsics.ts";
import { nameOf } from "../classes/names.ts";
import { OpaqueName, OpaqueValue } from "../classes/opaque.ts";
import { constructorOf, ownConstructor } from "../classes/unsupported-reasons.ts";
import type { Allowed, DecodeContext } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import { isPlainError } from "../types/error.ts";
import { indexCount, isFarIndex, setProperty } from "../types/property.ts";
import { symbolReason } from "../types/symbols.ts";
import * as c from "../wire/constants.ts";
import { memberStep, type Step } from "../wire/path.ts";
import { basePrototypeOf, baseTypeOf } from "./base.ts";
import { isPrototypeOfType } from "./by-prototype.ts";

const EXTENSIBLE = 0;
const CLOSED = 1;
const SEALED = 2;
const FROZEN = 3;

const WRITABLE = 1;
const ENUMERABLE = 2;
const CONFIGURABLE = 4;

const FIRST_KEY = 4;

/** The property of an object whose class had no name here that keeps it, so that it is written as it was read. */
const OPAQUE_CLASS = Symbol.for("plasmid.class");

const step: Step = (index, key) => {
  if (index === 1) return ".constructor";
  return index < FIRST_KEY ? "" : memberStep(index, key);
};

/**
 * An object with extras that its type does not write: `[object, class, lock, flags, key, value, key, value …]`.
 *
 * The object is first, as it would be without extras, and gets its number there, so that cycles work. The class is null if it is that of the
 * type. The lock is closed, sealed or frozen. The properties are those that the type does not write: named ones of an array, symbols and
 * hidden ones. `flags` has a digit for each.
 */
export const withExtras: Composite = {
  kind: "composite",
  code: c.EXT_WITH_EXTRAS,
  prototypes: [],
  pairs: false,
  step,
  partsToCreate: 1,
  wraps: true,

  parts(value, encoder) {
    if (value instanceof OpaqueValue) return [value, ...(value.around ?? [])];
    const base = baseTypeOf(value);
    const type = classBeside(value, base, encoder);
    const lock = lockOf(value);
    const leftOut = encoder.hidden?.get(value);
    const beside = ownKeysBeside(value, base, encoder.code).filter(
      key => leftOut?.has(key) !== true && (key !== OPAQUE_CLASS || !(type instanceof OpaqueName)),
    );
    const keys = new Set([...beside, ...fixedKeys(value, base, lock)]);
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
    return [value, type, lock, flags, ...members];
  },

  guard(decoder: DecodeContext) {
    if (!isAdornable(codeAhead(decoder))) decoder.fail("properties are added only to what the message itself holds");
  },

  create(parts) {
    const object = parts[0];
    return typeof object === "object" ? object : null;
  },

  fill(object, parts) {
    const [, type, lock, flags] = parts;
    if (typeof flags !== "string" || parts.length !== FIRST_KEY + flags.length * 2) return false;
    if (object instanceof OpaqueValue) {
      object.around = parts.slice(1);
      return true;
    }
    if (type instanceof OpaqueName) {
      Object.defineProperty(object, OPAQUE_CLASS, { value: type, configurable: true });
    } else if (type !== null) {
      const prototype = typeof type === "function" ? (type.prototype as unknown) : undefined;
      if (typeof prototype !== "object" || prototype === null) return false;
      // An object of the class that is something else underneath would be none.
      if (basePrototypeOf(prototype) !== Object.getPrototypeOf(object)) return false;
      Object.setPrototypeOf(object, prototype);
    }
    for (let i = 0; i < flags.length; i++) {
      if (!define(object, parts[FIRST_KEY + i * 2], parts[FIRST_KEY + 1 + i * 2], flags.charCodeAt(i) - 0x30))
        return false;
    }
    return close(object, lock);
  },
};

const NONE = Symbol("none");

/** The value of a property. A hidden accessor that throws can't be encoded, and so is left out; errors of others reach the caller. */
function memberOf(value: object, key: string | symbol, { get, enumerable }: PropertyDescriptor): unknown {
  if (get === undefined || enumerable === true) return (value as Record<string | symbol, unknown>)[key];
  try {
    return get.call(value);
  } catch {
    return NONE;
  }
}

/** Returns the key of the hidden property whose value is part `index` of an object with extras; undefined for other parts. */
export function hiddenAt(parts: readonly unknown[], index: number): unknown {
  const member = index - FIRST_KEY;
  if (member < 0 || member % 2 === 0) return undefined;
  const flags = (parts[FIRST_KEY - 1] as string).charCodeAt(member >> 1) - 0x30;
  return (flags & ENUMERABLE) === 0 ? parts[index - 1] : undefined;
}

/** Whether an object has more to it than its base type writes. */
export function hasExtras(value: object, base: Leaf | Composite | null, allowed: Allowed): boolean {
  if (value instanceof OpaqueValue) return value.around !== null;
  if (!Object.isExtensible(value)) return true;
  // Types without prototypes write the class themselves.
  if (base?.isBare?.(value) === true) return base.prototypes.length > 0 && classBeside(value, base, allowed) !== null;
  return classBeside(value, base, allowed) !== null || ownKeysBeside(value, base, allowed.code).length > 0;
}

function classBeside(value: object, base: Leaf | Composite | null, allowed: Allowed): unknown {
  const opaque = Object.getOwnPropertyDescriptor(value, OPAQUE_CLASS)?.value as unknown;
  if (opaque instanceof OpaqueName) return opaque;
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (Array.isArray(value)) return isOwnArrayPrototype(prototype) ? null : constructorOf(value);
  if (base === null || base.prototypes.length === 0) return null;
  return isPrototypeOfType(prototype as object, base) || isPlainError(value, allowed) ? null : constructorOf(value);
}

/** The prototype of arrays is an array itself, here and in other contexts; a subclass's is not. */
export function isArrayPrototype(prototype: object | null): boolean {
  if (prototype === Array.prototype) return true;
  return Array.isArray(prototype) && isEngineClass(ownConstructor(prototype), "Array");
}

/** Whether arrays with a prototype come back as plain ones: results of Bun.sql do, because a reader can't get their class. */
export function isOwnArrayPrototype(prototype: object | null): boolean {
  if (isArrayPrototype(prototype)) return true;
  const maker = prototype === null ? undefined : ownConstructor(prototype);
  return maker?.name === "SQLResultArray" && nameOf(maker) === undefined;
}

/** Own properties that the base type does not write, but for hidden ones that can't be encoded. */
function ownKeysBeside(value: object, base: Leaf | Composite | null, code: boolean): (string | symbol)[] {
  return allKeysBeside(value, base).filter(key => !isLeftOut(value, key, code));
}

/**
 * Returns whether a hidden property is left out, because it certainly cannot be encoded: its name or value is a symbol of this process, or its
 * value is a function. The encoder checks the contents of other values.
 */
function isLeftOut(value: object, key: string | symbol, code: boolean): boolean {
  const descriptor = Object.getOwnPropertyDescriptor(value, key);
  if (descriptor === undefined) return false;
  // The buffers of a ShellError have such a method.
  if (key === "toJSON" && ArrayBuffer.isView(value) && typeof descriptor.value === "function") {
    if (isNative(descriptor.value as Callable)) return true;
  }
  if (descriptor.enumerable === true) return false;
  if (typeof key === "symbol" && symbolReason(key) !== null) return true;
  const member = descriptor.value as unknown;
  if (typeof member === "symbol") return symbolReason(member) !== null;
  return typeof member === "function" && !code && nameOf(member as Callable) === undefined;
}

function allKeysBeside(value: object, base: Leaf | Composite | null): (string | symbol)[] {
  const keys = Reflect.ownKeys(value);
  if (Array.isArray(value)) return keys.slice(indexCount(keys)).filter(key => key !== "length");
  if (types.isTypedArray(value)) return keys.slice(indexCount(keys));
  if (base?.owns !== undefined) return keys.filter(key => base.owns?.(value, key) !== true);
  if (base !== null && base.prototypes.length > 0) return keys;
  // A function's arguments are a plain object with indexes.
  if (keys.length === Object.keys(value).length || types.isArgumentsObject(value)) return [];
  return keys.filter(key => typeof key === "symbol" || !Object.prototype.propertyIsEnumerable.call(value, key));
}

/**
 * Properties that the base type writes, but not that they are read-only or fixed: they are said again, with their flags. To ask each
 * property of every object would cost more than all else, so this is said only of objects that are out of the ordinary anyway.
 */
function fixedKeys(value: object, base: Leaf | Composite | null, lock: number): string[] {
  const holdsMembers = base === null || base.prototypes.length === 0;
  if (!holdsMembers || lock === FROZEN) return [];
  if (Array.isArray(value) && lock === EXTENSIBLE) return hasFixedLength(value) ? ["length"] : [];
  return Object.getOwnPropertyNames(value).filter(key => {
    const { writable, enumerable, configurable } = Object.getOwnPropertyDescriptor(value, key)!;
    if (Array.isArray(value) && key === "length") return hasFixedLength(value);
    return enumerable === true && (writable === false || (configurable === false && lock !== SEALED));
  });
}

function hasFixedLength(array: readonly unknown[]): boolean {
  return Object.getOwnPropertyDescriptor(array, "length")!.writable === false;
}

function flagsOf({ writable, get, enumerable, configurable }: PropertyDescriptor): number {
  // An accessor becomes what it gave.
  const isWritable = writable === true || get !== undefined;
  return (
    (isWritable ? WRITABLE : 0) + (enumerable === true ? ENUMERABLE : 0) + (configurable === true ? CONFIGURABLE : 0)
  );
}

function define(object: object, key: unknown, value: unknown, flags: number): boolean {
  if ((typeof key !== "string" && typeof key !== "symbol") || !(flags >= 0 && flags < 8)) return false;
  // A message may not add elements to an array here, or change its length: a few bytes could ask for any number of slots.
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

/** Whether a property of an array is a name, or says what the array already is. */
function mayDefine(array: readonly unknown[], key: string, value: unknown): boolean {
  if (key === "length") return value === array.length;
  return String(Number(key) >>> 0) !== key || key === "4294967295" || Object.hasOwn(array, key);
}

function lockOf(value: object): number {
  if (Object.isExtensible(value)) return EXTENSIBLE;
  if (Object.isFrozen(value)) return FROZEN;
  return Object.isSealed(value) ? SEALED : CLOSED;
}

function close(object: object, lock: unknown): boolean {
  if (lock === FROZEN) Object.freeze(object);
  else if (lock === SEALED) Object.seal(object);
  else if (lock === CLOSED) return Reflect.preventExtensions(object);
  else return lock === EXTENSIBLE;
  return true;
}

/** -1 for an array, map or bin of MessagePack's own; the extension type otherwise, or NaN if nothing follows. */
function codeAhead(decoder: DecodeContext): number {
  const { bytes, p, end } = decoder;
  const lead = p < end ? bytes[p]! : Number.NaN;
  if (!c.isExt(lead)) return isContainer(lead) ? -1 : Number.NaN;
  const width = lead <= c.EXT32 ? 1 << (lead - c.EXT8) : 0;
  return p + 1 + width < end ? bytes[p + 1 + width]! : Number.NaN;
}

function isContainer(lead: number): boolean {
  return (
    (lead >= c.FIXMAP && lead < c.FIXSTR) ||
    (lead >= c.BIN8 && lead <= c.BIN32) ||
    (lead >= c.ARRAY16 && lead <= c.MAP32)
  );
}

const SHARED_CODES: readonly number[] = [c.EXT_NAMED, c.EXT_OUT_OF_BAND, c.EXT_SHARED, c.EXT_REDUCED, c.EXT_SERIALIZED];

/** Returns whether values of a type can have extras. References, and objects built by code of this process, cannot, because they are shared. */
function isAdornable(code: number): boolean {
  if (code === -1 || code === c.EXT_TIMESTAMP) return true;
  return code >= c.FIRST_NUMBERED && code < c.EXT_FUNCTION && !SHARED_CODES.includes(code);
}
