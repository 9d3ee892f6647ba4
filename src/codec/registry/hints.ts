// Hints are non-enumerable properties with which a reader can improve an object that is complete without them.
// docs/internals/format.md specifies them.

import { isNative } from "../../runtime/values/is-native.ts";
import { constantOf, staticOf } from "../automatic/constants.ts";
import { formatName } from "../automatic/name.ts";
import { optionalNameOf, writtenNameOf } from "../automatic/names.ts";
import { loadedValue } from "../automatic/resolve.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { nameOf } from "../classes/names.ts";
import { nativeAncestor, ownConstructor } from "../classes/unsupported-reasons.ts";
import type { DecodeContext, TypeOptions } from "../context.ts";
import { isPlainError } from "../types/error.ts";
import { basePrototypeOf } from "./by-prototype.ts";
import { copyReason } from "./instance-checks.ts";
import { gainedMembersReason, hasPrivateMembers, hasPrivateState, looksItselfUp } from "./private-state.ts";

/** Holds the automatic name of the class that an error, or an object in it, had before it became plain. */
export const CLASS_HINT = "plasmid.class";
/** Holds the key of a constant in its class, or its automatic name. */
export const CONSTANT_HINT = "plasmid.constant";
/** Holds the JSON array of the keys that are non-enumerable only as long as the object lacks its class's `toJSON`. */
export const CONCEALED_HINT = "plasmid.concealed";

export const isHintKey = (key: unknown): boolean =>
  key === CLASS_HINT || key === CONSTANT_HINT || key === CONCEALED_HINT;

/** Returns the hints of an object that is not a plain one. */
export function hintsOf(value: object, allowed: TypeOptions): [key: string, text: string][] {
  const hints: [string, string | undefined][] = [
    [CLASS_HINT, errorHintOf(value, allowed)],
    [CONSTANT_HINT, constantHintOf(value, allowed.automatic.isEnabled)],
  ];
  return hints.filter((hint): hint is [string, string] => hint[1] !== undefined);
}

export interface HintedClass {
  readonly type: Callable;
  readonly text: string;
}

/** By prototype. Null if there is none. */
const classHints = new WeakMap<object, HintedClass | null>();

/** Returns the class hint of an error that is written as a plain one. */
export function errorHintOf(value: object, allowed: TypeOptions): string | undefined {
  if (!allowed.hintsClasses || !(value instanceof Error) || classHints.get(Object.getPrototypeOf(value)) === null)
    return undefined;
  return isPlainError(value, allowed) ? hintedClassOf(value)?.text : undefined;
}

/** Finds an object's class if a copy would work with it. An error whose class is private gets the nearest exported one. */
export function hintedClassOf(value: object): HintedClass | undefined {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null) return undefined;
  const isError = value instanceof Error;
  const hinted = classHints.getOrInsertComputed(prototype, () => findHintedClass(prototype, isError)) ?? undefined;
  if (hinted === undefined || isError) return hinted;
  return copyReason(value, hinted.type, nameOf(hinted.type) !== undefined, false) === null ? hinted : undefined;
}

function findHintedClass(prototype: object, isError: boolean): HintedClass | null {
  for (let at = prototype; at !== null; at = Object.getPrototypeOf(at)) {
    const type = ownConstructor(at);
    if (type !== undefined && isNative(type)) break;
    const isUsable =
      type?.prototype === at && !hasPrivateState(type) && !hasPrivateMembers(type) && !looksItselfUp(type);
    if (isUsable && optionalNameOf(type) !== undefined) return { type, text: formatName(writtenNameOf(type)!) };
    if (!isError) break;
  }
  return null;
}

export function constantHintOf(value: object, allowsAutomatic: boolean): string | undefined {
  const { key, name } = constantOf(value) ?? {};
  if (key !== undefined) return staticOf(value, key) === value ? key : undefined;
  return name !== undefined && allowsAutomatic ? formatName(name) : undefined;
}

/** How many objects have stayed plain in this thread, because it lacked their class. */
export const missedHints = { count: 0 };

/** Gives a plain copy the class that it had. Returns false if this process lacks that. */
export function applyClassHint(object: object, text: string, decoder: DecodeContext): boolean {
  const isApplied = setHintedClass(object, text, decoder);
  if (!isApplied) missedHints.count++;
  return isApplied;
}

function setHintedClass(object: object, text: string, decoder: DecodeContext): boolean {
  const type = loadedValue(text, decoder.options);
  const prototype: unknown = typeof type === "function" ? type.prototype : undefined;
  if (!isObject(prototype)) return false;
  const base = basePrototypeOf(prototype);
  if (base === null && nativeAncestor(Object.create(prototype)) !== null) return false;
  if ((base ?? Object.prototype) !== Object.getPrototypeOf(object)) return false;
  return gainedMembersReason(type, false) === null && Reflect.setPrototypeOf(object, prototype);
}

/** Makes the keys of a `CONCEALED_HINT` enumerable again. */
export function applyConcealedHint(object: object, text: string): void {
  for (const key of JSON.parse(text) as unknown[])
    if (typeof key === "string" && Object.hasOwn(object, key))
      Reflect.defineProperty(object, key, { enumerable: true });
}
