import { isNative } from "../../runtime/values/is-native.ts";
import { getOrInsertComputed } from "../../runtime/values/maps.ts";
import { isOrdinaryArray } from "../../runtime/values/object-size.ts";
import type { Callable } from "../classes/callable.ts";
import { isDirentClass } from "../classes/engine-classes.ts";
import { nameOf, registeredName } from "../classes/names.ts";
import { customOf, isSerialized, REDUCE } from "../classes/serializers.ts";
import {
  constructorOf,
  functionReason,
  isObjectPrototype,
  nativeAncestor,
  objectReason,
  prototypeReason,
  UnsupportedValue,
} from "../classes/unsupported-reasons.ts";
import type { TypeOptions } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import { isOrdinaryObject, lostPrototypeReason } from "../types/builtin-objects.ts";
import { nullObject } from "../types/collections.ts";
import { dirent, reduced, serialized } from "../types/custom.ts";
import { error, isLegacyError, isPlainError } from "../types/error.ts";
import { instance } from "../types/instance.ts";
import { named } from "../types/named.ts";
import { sharedBuffer } from "../types/views.ts";
import { codeSupport } from "./by-code.ts";
import { baseTypeOf, isPrototypeOfType, typeByPrototype } from "./by-prototype.ts";
import { hasExtras, isArrayPrototype, isOwnArrayPrototype, withExtras } from "./with-extras.ts";

/** Whether an array has no subclass and no named properties, and is extensible. */
export function isPlainArray(array: readonly unknown[]): boolean {
  return isArrayPrototype(Object.getPrototypeOf(array)) && isOrdinaryArray(array);
}

/** Whether an object that inherits from `Object.prototype` can be written as a plain MessagePack map. */
export function isPlainObject(object: object): boolean {
  return isOrdinaryObject(object, Object.keys(object));
}

/**
 * Selects an object's extension type. Returns null for a plain array or object, which the encoder writes directly.
 *
 * @throws UnsupportedValue if the object can't be encoded.
 */
export function typeOf(value: object, prototype: object | null, allowed: TypeOptions): Leaf | Composite | null {
  if (typeof value === "function") return functionTypeOf(value as Callable, allowed.code);
  if (prototype !== null) {
    const type = typeByPrototype.get(prototype);
    if (type?.isBare?.(value) === true && !isSerialized(prototype)) return type;
  }
  const custom = customOf(value);
  if (custom !== null) return custom === REDUCE ? reduced : serialized;
  const base = baseTypeOf(value);
  if (Array.isArray(value) && !isArrayPrototype(prototype) && !inheritsFromArray(value))
    throw new UnsupportedValue(prototypeReason(value) ?? LOST_ARRAY);
  const native = base === (instance as unknown) ? nativeAncestor(value) : null;
  const misplaced = mayHaveLostPrototype(value, base, native) ? lostPrototypeReason(value) : null;
  if (misplaced !== null) throw new UnsupportedValue(misplaced);
  if (native === "Dirent" && isDirentClass(constructorOf(value))) return dirent;
  checkClass(value, prototype, base, native, allowed);
  if (!hasExtras(value, base, allowed)) return base;
  if (base !== (sharedBuffer as unknown)) return withExtras;
  // Accept a SharedArrayBuffer that is merely frozen or sealed, although the message can't record that.
  if (Reflect.ownKeys(value).length === 0 && isOwnPrototype(value, prototype as object, base)) return base;
  throw new UnsupportedValue(SHARED);
}

/** Selects a function's extension type: by name if it is registered, otherwise as source text if `code` is set. */
function functionTypeOf(value: Callable, code: boolean): Leaf | Composite {
  if (registeredName(value) !== undefined) return named as unknown as Leaf;
  const name = nameOf(value);
  if (code && (name === undefined || codeSupport().unsupportedCode(value) === null))
    return codeSupport().codeType(value);
  if (name === undefined) throw new UnsupportedValue(functionReason(value));
  return named as unknown as Leaf;
}

/** Whether the object could be a built-in, such as a Map, whose prototype was replaced by an ordinary one. */
function mayHaveLostPrototype(value: object, base: Leaf | Composite | null, native: string | null): boolean {
  if (base === null) return !Array.isArray(value);
  if (base === (error as unknown)) return isLegacyError(value);
  return base === (nullObject as unknown) || (base === (instance as unknown) && native === null);
}

/** Throws unless the decoder will be able to restore the object's class. */
function checkClass(
  value: object,
  prototype: object | null,
  base: Leaf | Composite | null,
  native: string | null,
  allowed: TypeOptions,
): void {
  if (prototype === null ? !Array.isArray(value) : isOwnPrototype(value, prototype, base)) return;
  if (isPlainError(value, allowed)) return;
  const ctor = constructorOf(value);
  const isKnown = base !== (instance as unknown);
  const isRestorable = ctor !== undefined && (allowed.code || nameOf(ctor) !== undefined);
  // Check private state first, because advising the user to register such a class would not help.
  if (ctor !== undefined && hasPrivateState(ctor)) throw new UnsupportedValue(PRIVATE_STATE);
  if (!isRestorable || native !== null) throw new UnsupportedValue(objectReason(value, isKnown));
}

/** Whether `prototype` belongs to the built-in class itself (Map, Array, etc.) rather than to a subclass. */
function isOwnPrototype(value: object, prototype: object, base: Leaf | Composite | null): boolean {
  if (base !== null) return isPrototypeOfType(prototype, base);
  return Array.isArray(value) ? isOwnArrayPrototype(prototype) : isObjectPrototype(prototype);
}

const LOST_ARRAY =
  "it is an array that lost its prototype; restore it with Object.setPrototypeOf(value, Array.prototype), or copy its data to a plain object";

function inheritsFromArray(value: object): boolean {
  return Object.prototype.isPrototypeOf.call(Array.prototype, value);
}

const SHARED =
  "its memory is shared, but not its properties or class; remove these, or encode a copy of its bytes: .slice()";

const PRIVATE_STATE =
  'its class has #private fields or accessors, which the encoder cannot read; give it a method Symbol.for("plasmid.reduce"), or registerSerializer()';

const privateStates = new WeakMap<object, boolean>();

/** Whether a class or a superclass declares #private fields or accessors, which the encoder can't read. Cached. */
function hasPrivateState(type: object): boolean {
  return getOrInsertComputed(privateStates, type, type => {
    const parent = Object.getPrototypeOf(type) as object | null;
    return declaresPrivate(type) || (typeof parent === "function" && hasPrivateState(parent));
  });
}

function declaresPrivate(type: object): boolean {
  if (typeof type !== "function" || isNative(type as never)) return false;
  // The regular expression avoids loading the parser for classes that contain no private names.
  if (!/#[\p{ID_Start}$_]|\b__privateAdd/u.test(Function.prototype.toString.call(type))) return false;
  return (require("../functions/source.ts") as typeof import("../functions/source.ts")).sourceOf(type).hasPrivateState;
}
