// Finds what an object has beyond its base type. `with-extras.ts` encodes that.

import * as types from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import { portableKey } from "../../runtime/values/emitters.ts";
import { isNative } from "../../runtime/values/is-native.ts";
import { isRuntimeDetail } from "../../runtime/values/native-class.ts";
import type { Callable } from "../classes/callable.ts";
import { engineClassName } from "../classes/engine-classes.ts";
import { isEngineClass, isObject } from "../classes/intrinsics.ts";
import { nameOf } from "../classes/names.ts";
import { OpaqueName, OpaqueValue } from "../classes/opaque.ts";
import { constructorOf, ownConstructor } from "../classes/unsupported-reasons.ts";
import type { TypeOptions } from "../context.ts";
import type { Builtin, Composite, Leaf } from "../extension.ts";
import { inheritedKeys, isPlainError } from "../types/error.ts";
import { instance } from "../types/instance.ts";
import { hasAccessors, indexCount, isGuard } from "../types/property.ts";
import { symbolReason } from "../types/scalars.ts";
import * as c from "../wire/constants.ts";
import { baseTypeOf, isPrototypeOfType } from "./by-prototype.ts";
import { errorHintOf } from "./hints.ts";

/** Key under which a decoded object keeps the name of its unregistered subclass, so that it encodes back unchanged. */
export const OPAQUE_CLASS: unique symbol = Symbol.for("plasmid.class");

/** Whether a value stands for a class that was not looked up, or whose source text was not evaluated. */
export function isOpaqueClass(type: unknown): boolean {
  return type instanceof OpaqueName || (type instanceof OpaqueValue && type.type >= c.EXT_FUNCTION);
}

/** Whether an object has "extras": a subclass or added properties. */
export function hasExtras(value: object, base: Leaf | Composite | null, allowed: TypeOptions): boolean {
  if (value instanceof OpaqueValue) return value.around !== null;
  const { sent, stale } = accessorsOf(value, base, allowed);
  if (sent.length + stale.length > 0) return true;
  // A type with no `prototypes`, such as a class instance, writes the class itself, so the class is not an extra.
  if (base?.isBare?.(value) === true) return base.prototypes.length > 0 && extraClass(value, base, allowed) !== null;
  if (extraClass(value, base, allowed) !== null || extraKeys(value, base, allowed).length > 0) return true;
  return inheritedKeysOf(value, base, allowed).length > 0 || errorHintOf(value, allowed) !== undefined;
}

export function extraClass(value: object, base: Leaf | Composite | null, allowed: TypeOptions): unknown {
  const opaque = Object.getOwnPropertyDescriptor(value, OPAQUE_CLASS)?.value as unknown;
  if (isOpaqueClass(opaque)) return opaque;
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (Array.isArray(value)) return isClasslessArray(value) ? null : constructorOf(value);
  if (base === null || base.prototypes.length === 0) return null;
  return isPrototypeOfType(prototype as object, base) || isPlainError(value, allowed) ? null : constructorOf(value);
}

/** Tests for `Array.prototype` of any realm. Unlike a subclass's prototype, it is itself an array. */
export function isArrayPrototype(prototype: object | null): boolean {
  if (prototype === Array.prototype) return true;
  return Array.isArray(prototype) && isEngineClass(ownConstructor(prototype), "Array");
}

/** Whether an array is encoded without its class. That includes the unexported result classes of database drivers. */
export function isClasslessArray(array: readonly unknown[]): boolean {
  if (isArrayPrototype(Object.getPrototypeOf(array))) return true;
  const ctor = constructorOf(array);
  return ctor?.name === "SQLResultArray" ? nameOf(ctor) === undefined : isPostgresResult(array);
}

/** Recognizes the rows of postgres.js by their properties, because bundlers rename the class. */
function isPostgresResult(value: object): boolean {
  const ctor = Array.isArray(value) && "command" in value && "state" in value ? constructorOf(value) : undefined;
  return (
    ctor !== undefined && ctor !== Array && Reflect.get(ctor, Symbol.species) === Array && nameOf(ctor) === undefined
  );
}

/** Returns the class that a message names or contains for an object, unless its type implies it. */
function sentClassOf(value: object, allowed: TypeOptions): Callable | undefined {
  const base = baseTypeOf(value);
  const type = base === (instance as unknown) ? constructorOf(value) : extraClass(value, base, allowed);
  return typeof type === "function" ? (type as Callable) : undefined;
}

/** Returns the keys that an object would lose with its class. They become own, non-enumerable properties. */
export function inheritedKeysOf(
  value: object,
  base: Leaf | Composite | null,
  allowed: TypeOptions,
): (string | symbol)[] {
  if (base === null) return isPostgresResult(value) ? ["count", "command"] : [];
  if (!isPlainError(value, allowed)) return [];
  // The error type writes these three itself.
  return inheritedKeys(value).filter(
    key => !/^(?:name|message|code)$/.test(key) && !allowed.repairs?.omitted.get(value)?.has(key),
  );
}

/** Returns the own keys that the base type does not write, except for the omitted ones. */
export function extraKeys(value: object, base: Leaf | Composite | null, allowed: TypeOptions): (string | symbol)[] {
  return allExtraKeys(value, base).filter(key => !isOmitted(value, key, allowed) && portableKey(value, key) !== null);
}

type Accessors = ReturnType<typeof import("../functions/accessors.ts").accessorsOf>;
const NO_ACCESSORS: Accessors = { sent: [], stale: [] };

export function accessorSupport(): typeof import("../functions/accessors.ts") {
  return require("../functions/accessors.ts");
}

export function accessorsOf(value: object, base: Leaf | Composite | null, allowed: TypeOptions): Accessors {
  if (!allowed.code || base?.prototypes.length || !hasAccessors(value)) return NO_ACCESSORS;
  // The exports of a module that was compiled to CommonJS are sent as values, like those of a namespace.
  if (Object.hasOwn(value, "__esModule")) return NO_ACCESSORS;
  // An accessor may need a property that is omitted, or capture a value that can't be encoded.
  const isIncomplete =
    allowed.repairs?.omitted.has(value) || allExtraKeys(value, base).some(key => isOmitted(value, key, allowed));
  return accessorSupport().accessorsOf(value, !isIncomplete);
}

/** Whether an object has a class whose methods may need any of its non-enumerable properties. */
export function needsAllMembers(value: object, allowed: TypeOptions): boolean {
  const type = value instanceof Error ? undefined : sentClassOf(value, allowed);
  return type !== undefined && engineClassName(type) === undefined;
}

/** The methods that the language calls by itself, and silently does without. */
const CONVERSIONS: ReadonlySet<unknown> = new Set(["toJSON", "toString", "valueOf", Symbol.toPrimitive]);

/** Whether an object is refused instead of losing a non-enumerable property. Libraries keep bookkeeping in the others. */
export function isRequired(value: object, key: string | symbol, allowed: TypeOptions): boolean {
  const member: unknown = Object.getOwnPropertyDescriptor(value, key)?.value;
  if (typeof member !== "function") return needsAllMembers(value, allowed);
  if (value instanceof Error) return key === "toJSON";
  const inherited: unknown = attempt(() => Object.getPrototypeOf(value)[key]);
  if (typeof inherited === "function") {
    // A bound copy of a method.
    if (!CONVERSIONS.has(key) || (isNative(member as Callable) && !isNative(inherited as Callable))) return false;
    // A format for an array's elements, as in the subnets of ipaddr.js.
    if (key === "toString" && Array.isArray(value)) return false;
  }
  const isMethod = typeof key === "string" || isWellKnown(key);
  return isMethod || needsAllMembers(value, allowed);
}

const isWellKnown = (key: symbol): boolean => Symbol.keyFor(key) === undefined && symbolReason(key) === null;

/**
 * Whether a non-enumerable property is omitted because it is certainly unencodable: its key or value is a unique
 * symbol, or its value is a function. The encoder checks other values later.
 */
function isOmitted(value: object, key: string | symbol, allowed: TypeOptions): boolean {
  const { code, repairs, automatic } = allowed;
  if (repairs?.omitted.get(value)?.has(key)) return true;
  const descriptor = Object.getOwnPropertyDescriptor(value, key);
  if (descriptor === undefined) return false;
  // Omit the native, enumerable `toJSON` that Bun adds to the output buffers of a ShellError.
  if (key === "toJSON" && ArrayBuffer.isView(value) && typeof descriptor.value === "function") {
    if (isNative(descriptor.value as Callable)) return true;
  }
  if (descriptor.enumerable === true) return typeof key === "symbol" && isRuntimeDetail(key);
  // The `state` of a postgres.js result has the connection's secret key.
  if (isPostgresResult(value)) return true;
  const member = descriptor.value as unknown;
  if (isRequired(value, key, allowed)) return false;
  if (typeof key === "symbol" && symbolReason(key) !== null) return true;
  if (typeof member === "symbol") return symbolReason(member) !== null;
  if (isObject(member) || descriptor.get !== undefined) automatic.noteOptional();
  if (typeof member !== "function" || code) return false;
  return (nameOf(member as Callable) ?? automatic.nameOf(member, true)) === undefined;
}

function allExtraKeys(value: object, base: Leaf | Composite | null): (string | symbol)[] {
  let keys = Reflect.ownKeys(value);
  if (Array.isArray(value)) return keys.slice(indexCount(keys)).filter(key => key !== "length");
  if (types.isTypedArray(value)) return keys.slice(indexCount(keys));
  const mutators = (base as Partial<Builtin> | null)?.mutators;
  if (mutators?.length) keys = keys.filter(key => !isGuard(value, key, mutators));
  if (base?.owns !== undefined) return keys.filter(key => base.owns?.(value, key) !== true);
  if (base !== null && base.prototypes.length > 0) return keys;
  // An `arguments` object is written as a plain object with index keys, without its non-enumerable properties.
  if (keys.length === Object.keys(value).length || types.isArgumentsObject(value)) return [];
  return keys.filter(key => typeof key === "symbol" || !Object.prototype.propertyIsEnumerable.call(value, key));
}
