import { isOrdinaryArray } from "../../engine/object-size.ts";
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
import type { Allowed } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import { codeType } from "../functions/function-type.ts";
import { hidesState } from "../functions/private-state.ts";
import { unsupportedCode } from "../functions/unsupported-code.ts";
import { isOrdinaryObject } from "../types/builtin-objects.ts";
import { nullObject } from "../types/collections.ts";
import { reduced, serialized } from "../types/custom.ts";
import { dirent } from "../types/dirent.ts";
import { error, isMadeByFunction, isPlainError } from "../types/error.ts";
import { instance } from "../types/instance.ts";
import { misplacedReason } from "../types/misplaced.ts";
import { named } from "../types/named.ts";
import { sharedBuffer } from "../types/views.ts";
import { baseTypeOf } from "./base.ts";
import { isPrototypeOfType, typeByPrototype } from "./by-prototype.ts";
import { hasExtras, isArrayPrototype, isOwnArrayPrototype, withExtras } from "./with-extras.ts";

/** Whether an array is no more than that. */
export function isPlainArray(array: readonly unknown[]): boolean {
  return isArrayPrototype(Object.getPrototypeOf(array)) && isOrdinaryArray(array);
}

/** Whether an object with `Object.prototype` is no more than that. */
export function isPlainObject(object: object): boolean {
  return isOrdinaryObject(object, Object.keys(object));
}

/**
 * How an object is written, all told: null if as a plain array or object, which the encoder does by itself.
 *
 * @throws UnsupportedValue if it can't be.
 */
export function typeOf(value: object, prototype: object | null, allowed: Allowed): Leaf | Composite | null {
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
  const misplaced = mayBeMisplaced(value, base, native) ? misplacedReason(value) : null;
  if (misplaced !== null) throw new UnsupportedValue(misplaced);
  if (native === "Dirent" && isDirentClass(constructorOf(value))) return dirent;
  checkClass(value, prototype, base, native, allowed);
  if (!hasExtras(value, base, allowed)) return base;
  if (base !== (sharedBuffer as unknown)) return withExtras;
  // Only its place in the list of shared buffers is written, and a lock can't be removed from it.
  if (Reflect.ownKeys(value).length === 0 && isOwnPrototype(value, prototype as object, base)) return base;
  throw new UnsupportedValue(SHARED);
}

/** A function goes by its name if it has one; else by value, if code is allowed. */
function functionTypeOf(value: Callable, code: boolean): Leaf | Composite {
  if (registeredName(value) !== undefined) return named as unknown as Leaf;
  const name = nameOf(value);
  if (code && (name === undefined || unsupportedCode(value) === null)) return codeType(value);
  if (name === undefined) throw new UnsupportedValue(functionReason(value));
  return named as unknown as Leaf;
}

/** Whether an object is of a type that holds nothing but its properties. */
function mayBeMisplaced(value: object, base: Leaf | Composite | null, native: string | null): boolean {
  if (base === null) return !Array.isArray(value);
  if (base === (error as unknown)) return isMadeByFunction(value);
  return base === (nullObject as unknown) || (base === (instance as unknown) && native === null);
}

/** An object has to be one of a class that the other side can be told. */
function checkClass(
  value: object,
  prototype: object | null,
  base: Leaf | Composite | null,
  native: string | null,
  allowed: Allowed,
): void {
  if (prototype === null ? !Array.isArray(value) : isOwnPrototype(value, prototype, base)) return;
  if (isPlainError(value, allowed)) return;
  const maker = constructorOf(value);
  const isKnown = base !== (instance as unknown);
  const canBeTold = maker !== undefined && (allowed.code || nameOf(maker) !== undefined);
  // Say so at once, also of a class without a name: to register it would not help.
  if (maker !== undefined && hidesState(maker)) throw new UnsupportedValue(HIDDEN);
  if (!canBeTold || native !== null) throw new UnsupportedValue(objectReason(value, isKnown));
}

/** Whether a prototype is the one that objects of the type have if they are of no class of their own. */
function isOwnPrototype(value: object, prototype: object, base: Leaf | Composite | null): boolean {
  if (base !== null) return isPrototypeOfType(prototype, base);
  return Array.isArray(value) ? isOwnArrayPrototype(prototype) : isObjectPrototype(prototype);
}

const LOST_ARRAY =
  "it is an array that lost its prototype; restore it by Object.setPrototypeOf(value, Array.prototype), or copy its data to a plain object";

function inheritsFromArray(value: object): boolean {
  return Object.prototype.isPrototypeOf.call(Array.prototype, value);
}

const SHARED =
  "its memory is shared, but not its properties or class; remove these, or encode a copy of its bytes: .slice()";

const HIDDEN =
  'its class has #private fields or accessors, which nobody outside of it can read; give it a method Symbol.for("plasmid.reduce"), or registerSerializer()';
