import { isOrdinaryArray } from "../../runtime/values/object-size.ts";
import { constantOf } from "../automatic/constants.ts";
import { isEnumMember } from "../automatic/enums.ts";
import { knownNameOf } from "../automatic/names.ts";
import type { Callable } from "../classes/callable.ts";
import { isDirentClass, isOwnBuilder } from "../classes/engine-classes.ts";
import { isClassLike } from "../classes/intrinsics.ts";
import { nameOf, registeredName } from "../classes/names.ts";
import { customOf, isSerialized, REDUCE } from "../classes/serializers.ts";
import {
  constructorOf,
  functionReason,
  nativeAncestor,
  objectReason,
  prototypeReason,
  UnsupportedValue,
} from "../classes/unsupported-reasons.ts";
import type { TypeOptions } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import { nullObject } from "../types/collections.ts";
import { dirent, formData, reduced, serialized } from "../types/custom.ts";
import { error, isLegacyError, isPlainError, isUnknownError, losesJson } from "../types/error.ts";
import { instance } from "../types/instance.ts";
import { named } from "../types/named.ts";
import { hasAccessors } from "../types/property.ts";
import { sharedBuffer } from "../types/views.ts";
import { isOrdinaryObject, lostPrototypeReason } from "./builtin-objects.ts";
import { codeSupport } from "./by-code.ts";
import { baseTypeOf, isPrototypeOfType, typeByPrototype } from "./by-prototype.ts";
import { accessorsOf, hasExtras, isArrayPrototype, isClasslessArray } from "./extras.ts";
import { copyReason } from "./instance-checks.ts";
import { ownDisposalReason } from "./outside-state.ts";
import { hasPrivateState, privateStateReason, unregistrableReason } from "./private-state.ts";
import { withExtras } from "./with-extras.ts";

/** Whether an array has no subclass and no named properties. */
export function isPlainArray(array: readonly unknown[], summary?: number): boolean {
  return isArrayPrototype(Object.getPrototypeOf(array)) && isOrdinaryArray(array, summary);
}

/** Whether an object that inherits from `Object.prototype` can be written as a plain MessagePack map. */
export function isPlainObject(object: object): boolean {
  return isOrdinaryObject(object, Object.keys(object));
}

/** Whether an array or object needs no extension type. If false, `typeOf` decides. */
export function isPlain(value: object, prototype: object | null, { code }: TypeOptions): boolean {
  if (Array.isArray(value)) return isPlainArray(value);
  return prototype === Object.prototype && isPlainObject(value) && !(code && hasAccessors(value));
}

/**
 * Selects an object's extension type. Returns null for a plain array or object, which the encoder writes directly.
 *
 * @throws UnsupportedValue if the object can't be encoded.
 */
export function typeOf(value: object, prototype: object | null, allowed: TypeOptions): Leaf | Composite | null {
  if (typeof value === "function") return functionTypeOf(value as Callable, allowed);
  if (prototype !== null) {
    const type = typeByPrototype.get(prototype);
    if (type?.isBare?.(value) === true && !isSerialized(prototype)) return type;
  }
  if (allowed.repairs?.copies.has(value)) return withExtras;
  const custom = customOf(value);
  if (custom !== null) return custom === REDUCE ? reduced : serialized;
  const base = baseTypeOf(value);
  if (Array.isArray(value) && !isArrayPrototype(prototype) && !inheritsFromArray(value))
    throw new UnsupportedValue(prototypeReason(value) ?? LOST_ARRAY);
  const native = base === (instance as unknown) ? nativeAncestor(value) : null;
  const misplaced = mayHaveLostPrototype(value, base, native) ? lostPrototypeReason(value) : null;
  if (misplaced !== null) throw new UnsupportedValue(misplaced);
  if (native === "Dirent" && isDirentClass(constructorOf(value))) return dirent;
  if (native === "FormData" && constructorOf(value)?.name === native) return formData;
  if (base !== null && base !== (instance as unknown) && losesJson(value, allowed))
    throw new UnsupportedValue(LOST_JSON);
  checkClass(value, prototype, base, native, allowed);
  if (base !== null && constantOf(value, prototype) !== undefined)
    return isNamedConstant(value, allowed) ? named : withExtras;
  if (!hasExtras(value, base, allowed)) return base;
  checkMethods(value, base, allowed);
  if (base === (sharedBuffer as unknown)) throw new UnsupportedValue(SHARED);
  return withExtras;
}

/** Selects a function's extension type: by name if it can be, otherwise as source text if `code` is set. */
function functionTypeOf(value: Callable, allowed: TypeOptions): Leaf | Composite {
  if (isSentByName(value, allowed)) return named as unknown as Leaf;
  if (!allowed.code) throw new UnsupportedValue(functionReason(value));
  return codeSupport().codeType(value);
}

/** With `code`, only a registered name takes precedence over source text, which every reader can use. */
export function isSentByName(value: Callable, { code, automatic }: TypeOptions): boolean {
  if (registeredName(value) !== undefined) return true;
  if (!code) return (nameOf(value) ?? automatic.nameOf(value)) !== undefined;
  if (nameOf(value) !== undefined) return isOwnBuilder(value) || codeSupport().unsupportedCode(value) !== null;
  // A name that is known already spares each message a failed attempt.
  if (!automatic.isForced && knownNameOf(value) === undefined) return false;
  // A function that has source text may share variables with others in the message.
  const needsName = (automatic.isForced && isClassLike(value)) || codeSupport().unsupportedCode(value) !== null;
  return needsName && automatic.nameOf(value) !== undefined;
}

/** Whether a value is a member of an exported enum that can't be copied, so that only its name is written. */
function isNamedConstant(value: object, { code, automatic }: TypeOptions): boolean {
  if (constantOf(value)?.key === undefined || value instanceof Error || !isEnumMember(value)) return false;
  const isClosure = (member: unknown) =>
    typeof member === "function" && (nameOf(member as Callable) ?? automatic.nameOf(member as Callable)) === undefined;
  const isUncopyable = hasPrivateState(constructorOf(value)!) || (!code && Object.values(value).some(isClosure));
  return isUncopyable && automatic.nameOf(value) !== undefined;
}

/** Whether the object could be a built-in, such as a Map, whose prototype was replaced by an ordinary one. */
function mayHaveLostPrototype(value: object, base: Leaf | Composite | null, native: string | null): boolean {
  if (base === null) return !Array.isArray(value);
  if (base === (error as unknown)) return isLegacyError(value);
  return base === (nullObject as unknown) || (base === (instance as unknown) && native === null);
}

/** Throws unless the decoder will be able to restore the object's class, and the copy will work. */
function checkClass(
  value: object,
  prototype: object | null,
  base: Leaf | Composite | null,
  native: string | null,
  allowed: TypeOptions,
): void {
  if (prototype === null ? !Array.isArray(value) : isOwnPrototype(value, prototype, base)) return;
  const isKnown = base !== (instance as unknown);
  const isPlain = isPlainError(value, allowed);
  if (isPlain || (isKnown && isUnknownError(value))) allowed.automatic.noteOptional();
  if (isPlain) return;
  const ctor = constructorOf(value);
  // Check private state first, because advising the user to register such a class would not help.
  if (ctor !== undefined && hasPrivateState(ctor)) {
    if (isNamedConstant(value, allowed)) return;
    throw new UnsupportedValue(privateStateReason(value));
  }
  const isRegistered = ctor !== undefined && nameOf(ctor) !== undefined;
  let type = isRegistered || allowed.code ? ctor : undefined;
  if (type === undefined && native === null && prototype !== null) type = allowed.automatic.classOf(prototype, ctor);
  if (type === undefined || native !== null)
    throw new UnsupportedValue(objectReason(value, isKnown, unregistrableReason, allowed.automatic.reason(ctor)));
  const reason = copyReason(value, type, isRegistered, allowed.code);
  if (reason !== null && !isNamedConstant(value, allowed)) throw new UnsupportedValue(reason);
}

/** An object can take its own methods along, by name or as code, but not everything that they need. */
function checkMethods(value: object, base: Leaf | Composite | null, allowed: TypeOptions): void {
  const disposal = base === null || base === (nullObject as unknown) ? ownDisposalReason(value) : null;
  if (disposal !== null) throw new UnsupportedValue(disposal);
  const stale = accessorsOf(value, base, allowed).stale[0];
  if (stale !== undefined) throw new UnsupportedValue(staleReason(stale));
}

const staleReason = (key: string | symbol): string =>
  `its accessor ${String(key)} uses variables that can't be sent, so it would not follow the changes that its methods make; capture() them, write globalThis.name for a global, or keep that state in properties of \`this\``;

const LOST_JSON = "a copy would lack its toJSON, and show what that hides; register() its class on both sides";

/** Whether `prototype` belongs to the built-in class itself (Map, Array, etc.) rather than to a subclass. */
function isOwnPrototype(value: object, prototype: object, base: Leaf | Composite | null): boolean {
  if (base !== null) return base === (nullObject as unknown) || isPrototypeOfType(prototype, base);
  return !Array.isArray(value) || isClasslessArray(value);
}

const LOST_ARRAY =
  "it is an array that lost its prototype; restore it with Object.setPrototypeOf(value, Array.prototype), or copy its data to a plain object";

function inheritsFromArray(value: object): boolean {
  return Object.prototype.isPrototypeOf.call(Array.prototype, value);
}

const SHARED =
  "its memory is shared, but not its properties or class; remove these, or encode a copy of its bytes: .slice()";
