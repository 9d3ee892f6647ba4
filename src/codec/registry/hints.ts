// Hints are non-enumerable properties with which a reader can improve an object that is complete without them. Earlier
// releases keep them as such. docs/internals/format.md specifies them.

import { warnOnce } from "../../base/arguments.ts";
import { isNative } from "../../runtime/values/is-native.ts";
import { getOrInsertComputed } from "../../runtime/values/maps.ts";
import { constantOf, isSameKind, staticOf } from "../automatic/constants.ts";
import { formatName } from "../automatic/name.ts";
import { optionalNameOf } from "../automatic/names.ts";
import { loadedValue } from "../automatic/resolve.ts";
import { isObject } from "../classes/intrinsics.ts";
import { constructorOf, nativeAncestor, ownConstructor } from "../classes/unsupported-reasons.ts";
import type { DecodeContext, TypeOptions } from "../context.ts";
import { markForeign } from "../types/custom.ts";
import { isPlainError } from "../types/error.ts";
import { basePrototypeOf } from "./by-prototype.ts";
import { hasPrivateMembers, hasPrivateState } from "./private-state.ts";
import { hasSameContents } from "./same-contents.ts";

/** Holds the automatic name of the class that an error, or an object in it, had before it became plain. */
export const CLASS_HINT = "plasmid.class";
/** Holds the key of a constant in its class, or its automatic name. */
export const CONSTANT_HINT = "plasmid.constant";

/** Returns the hints of an object that is not a plain one. */
export function hintsOf(value: object, allowed: TypeOptions): [key: string, text: string][] {
  const hints: [string, string | undefined][] = [
    [CLASS_HINT, errorHintOf(value, allowed)],
    [CONSTANT_HINT, constantHintOf(value, allowed.automatic.isEnabled)],
  ];
  return hints.filter((hint): hint is [string, string] => hint[1] !== undefined);
}

/** By prototype. Null if there is none. */
const classHints = new WeakMap<object, string | null>();

/** Returns the class hint of an error that is written as a plain one. */
export function errorHintOf(value: object, allowed: TypeOptions): string | undefined {
  if (!allowed.hintsClasses || !(value instanceof Error) || classHints.get(Object.getPrototypeOf(value)) === null)
    return undefined;
  return isPlainError(value, allowed) ? classHintOf(value) : undefined;
}

/** Names an object's class if a copy would work with it. An error whose class is private gets the nearest exported one. */
export function classHintOf(value: object): string | undefined {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null) return undefined;
  return (
    getOrInsertComputed(classHints, prototype, () => findClassHint(prototype, value instanceof Error)) ?? undefined
  );
}

function findClassHint(prototype: object, isError: boolean): string | null {
  for (let at = prototype; at !== null; at = Object.getPrototypeOf(at)) {
    const type = ownConstructor(at);
    if (type !== undefined && isNative(type)) break;
    const isUsable = type?.prototype === at && !hasPrivateState(type) && !hasPrivateMembers(type);
    const name = isUsable ? optionalNameOf(type) : undefined;
    if (name !== undefined) return formatName(name);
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
  return (base ?? Object.prototype) === Object.getPrototypeOf(object) && Reflect.setPrototypeOf(object, prototype);
}

/** Returns this process's own constant for a copy, or else the copy. */
export function applyConstantHint(copy: object, place: string, decoder: DecodeContext): object {
  const own = place.includes(" ") ? loadedValue(place, decoder.options) : staticOf(copy, place);
  if (!isSameKind(own, copy) || own === copy) return copy;
  if (hasSameContents(copy, own)) {
    decoder.replace(copy, own);
    return markForeign(own);
  }
  // Other static properties are often variables.
  if (/^[A-Z]/.test(place)) {
    const shown = place.includes(" ") ? place.split(" ")[0] : `${constructorOf(copy)?.name}.${place}`;
    const warning = `The constant ${shown} differs from what was written, or has hidden state, so the reader gets a copy, which is not identical to its own. Don't modify it, or compare its properties instead.`;
    warnOnce(warning, undefined, "PLASMID_LOSSY_VALUE");
  }
  return copy;
}
