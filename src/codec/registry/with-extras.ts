import { CAPTURE_REJECTIONS, portableKey, restoreEmitter } from "../../runtime/values/emitters.ts";
import { AUTOMATIC_PREFIX } from "../automatic/name.ts";
import { OpaqueValue } from "../classes/opaque.ts";
import type { DecodeContext } from "../context.ts";
import type { Composite } from "../extension.ts";
import { isFarIndex, isGuardKey, isIndex, setProperty } from "../types/property.ts";
import * as c from "../wire/constants.ts";
import { memberStep, type Step } from "../wire/path.ts";
import { basePrototypeOf, baseTypeOf, builtinTypeOf } from "./by-prototype.ts";
import {
  accessorSupport,
  accessorsOf,
  extraClass,
  extraKeys,
  inheritedKeysOf,
  isOpaqueClass,
  OPAQUE_CLASS,
} from "./extras.ts";
import { applyClassHint, applyConcealedHint, CLASS_HINT, CONSTANT_HINT, hintsOf, isHintKey } from "./hints.ts";
import { applyConstantHint } from "./own-constants.ts";

// The digits of `flags`. Readers use only `ENUMERABLE`, because a copy can always be modified.
const WRITABLE = 1;
const ENUMERABLE = 2;
const CONFIGURABLE = 4;

const FIRST_KEY = 4;

/** Key of the first extra property if it lists accessors. Their values are written too, for readers without `code`. */
const ACCESSORS = "plasmid.accessors";

const step: Step = (index, key) => {
  if (index === 1) return ".constructor";
  return index < FIRST_KEY ? "" : memberStep(index, key);
};

/**
 * Wraps an object with extras that its base type does not write: `[object, class, level, flags, key, value, …]`.
 *
 * `object` is the bare value. It comes first and carries the back-reference number, so that cycles work. `class` is
 * null unless it is a subclass. `level` is 0, unless a release before 0.10 wrote a frozen or sealed object. The properties are an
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

  fields(original, encoder) {
    const value = encoder.repairs?.copies.get(original) ?? original;
    if (value instanceof OpaqueValue) return [value, ...(value.around ?? [])];
    const base = baseTypeOf(value);
    const type = extraClass(value, base, encoder);
    const extra = extraKeys(value, base, encoder).filter(key => key !== OPAQUE_CLASS || !isOpaqueClass(type));
    const inherited = inheritedKeysOf(value, base, encoder);
    const keys = new Set([...extra, ...inherited]);
    const hints = base === null ? [] : hintsOf(value, encoder);
    // A hint that was passed on is outdated if the program has since given the object a class.
    for (const [key] of hints) keys.delete(key);
    const { sent } = accessorsOf(value, base, encoder);
    let flags = sent.length === 0 ? "" : String(CONFIGURABLE);
    const members: unknown[] = sent.length === 0 ? [] : [ACCESSORS, sent];
    for (const key of keys) {
      const descriptor = inherited.includes(key)
        ? { get: () => Reflect.get(value, key) }
        : Object.getOwnPropertyDescriptor(value, key);
      if (descriptor === undefined) continue;
      const member = memberOf(value, key, descriptor);
      if (member === NONE) continue;
      flags += (isHintKey(key) ? 0 : WRITABLE) + (descriptor.enumerable === true ? ENUMERABLE : 0) + CONFIGURABLE;
      members.push(portableKey(value, key) ?? key, member);
    }
    for (const [key, text] of hints) {
      flags += CONFIGURABLE;
      members.push(key, text);
    }
    return [value, type, 0, flags, ...members];
  },

  guard(decoder: DecodeContext) {
    if (!allowsExtras(decoder)) decoder.fail("extra properties are allowed only on objects that the message creates");
  },

  create(fields) {
    const object = fields[0];
    return typeof object === "object" ? object : null;
  },

  fill(object, fields, decoder) {
    const [, type, level, flags] = fields;
    if (typeof flags !== "string" || fields.length !== FIRST_KEY + flags.length * 2) return false;
    if (level !== 0 && level !== 1 && level !== 2 && level !== 3) return false;
    if (object instanceof OpaqueValue) {
      object.around = fields.slice(1).map((field, i) => (isRefusedHint(fields, i + 1, decoder) ? "" : field));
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
      decoder.checkRestoredClass(type);
    }
    let accessors: unknown[] | undefined;
    let constant: string | undefined;
    let lacksClass = isOpaqueClass(type);
    for (let i = 0; i < flags.length; i++) {
      const key = fields[FIRST_KEY + i * 2];
      const value = fields[FIRST_KEY + 1 + i * 2];
      const bits = flags.charCodeAt(i) - 0x30;
      if (isHint(fields, FIRST_KEY + 1 + i * 2)) {
        if (key === CONSTANT_HINT) constant = value as string;
        else if (key === CLASS_HINT) lacksClass ||= type === null && !applyClassHint(object, value as string, decoder);
        else if (!lacksClass && "toJSON" in object) applyConcealedHint(object, value as string);
        // The value may be on its way to a reader that has the class.
        const isKept = lacksClass && (decoder.options?.automaticNames === true || decoder.options?.unknown === "keep");
        if (!isKept || isRefusedHint(fields, FIRST_KEY + 1 + i * 2, decoder)) continue;
      }
      // Releases before 0.10 wrote some guards of a frozen object as properties.
      if (
        level !== 0 &&
        isGuardKey(key, builtinTypeOf(object)?.mutators ?? []) &&
        (typeof value === "function" || object instanceof URL)
      )
        continue;
      if (key === ACCESSORS) {
        if (decoder.code) accessors = accessorSupport().defineAccessors(object, value as never, decoder);
        // A decoder that only converts the message defines none, and passes the list on.
        if (accessors?.length !== 0) continue;
      }
      if (key === CAPTURE_REJECTIONS) restoreEmitter(object, value === true);
      else if (!define(object, key, accessors?.includes(key) ? NONE : value, bits)) return false;
    }
    return constant === undefined || applyConstantHint(object, constant, decoder);
  },
};

/** Whether field `index` of a `withExtras` payload is the text of a hint. */
function isHint(fields: readonly unknown[], index: number): boolean {
  return isHintKey(fields[index - 1]) && typeof fields[index] === "string" && hiddenAt(fields, index) !== undefined;
}

function isRefusedHint(fields: readonly unknown[], index: number, { options }: DecodeContext): boolean {
  return options?.refusal !== undefined && isHint(fields, index) && String(fields[index]).includes(AUTOMATIC_PREFIX);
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

/** Defines a property. With the value `NONE`, only sets the flags of an accessor. */
function define(object: object, key: unknown, value: unknown, flags: number): boolean {
  if ((typeof key !== "string" && typeof key !== "symbol") || !(flags >= 0 && flags < 8)) return false;
  // Don't let extras add array elements or change the length: a tiny message could allocate a huge array.
  if (Array.isArray(object) && key === "length") return value === object.length;
  if (Array.isArray(object) && isIndex(key) && !Object.hasOwn(object, key)) return false;
  if (typeof key === "string" && isFarIndex(key) && !Object.hasOwn(object, key)) {
    setProperty(object as Record<string, unknown>, key, value);
  }
  const enumerable = (flags & ENUMERABLE) !== 0;
  if (value === NONE) return Reflect.defineProperty(object, key, { enumerable });
  return Reflect.defineProperty(object, key, { value, writable: true, enumerable, configurable: true });
}

/** Whether a byte starts a plain array, a map, a shaped object or a bin. */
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

/** Whether a message may add properties to its next item. False if the decoder may return an existing object. */
function allowsExtras(decoder: DecodeContext): boolean {
  const { bytes, p, end } = decoder;
  const code = decoder.peekExtCode();
  if ((p < end && isContainer(bytes[p]!)) || code === c.EXT_TIMESTAMP) return true;
  return code >= c.FIRST_NUMBERED && code < c.EXT_FUNCTION && !SHARED_CODES.includes(code);
}
