import { isHeadersLazy } from "../../runtime/values/native-class.ts";
import { findInChain, globalClass, isEngineClass } from "../classes/intrinsics.ts";
import { OpaqueValue } from "../classes/opaque.ts";
import { effectivePrototypeOf, isObjectPrototype, ownConstructor } from "../classes/unsupported-reasons.ts";
import type { Builtin, Composite, Leaf } from "../extension.ts";
import { blob } from "../types/blob.ts";
import { boxed } from "../types/boxed.ts";
import { map, nullObject, set } from "../types/collections.ts";
import { date, replacesDate } from "../types/date.ts";
import { domException, error, isCodedPrototype, quotaError } from "../types/error.ts";
import { instance } from "../types/instance.ts";
import { opaqueName } from "../types/named.ts";
import { opaqueType } from "../types/opaque.ts";
import { isRawJSON, rawJson } from "../types/raw-json.ts";
import { regexp } from "../types/regexp.ts";
import { temporal } from "../types/temporal.ts";
import { arrayBuffer, gathered, loneView, sharedBuffer, view } from "../types/views.ts";
import { headers, searchParams, url } from "../types/web.ts";

type BuiltinType = (Leaf | Composite) & Builtin;

/** The types of the built-in classes. Register a new one here. */
export const builtinTypes: readonly BuiltinType[] = [
  ...[date, arrayBuffer, sharedBuffer, view, map, set, regexp, boxed, rawJson, temporal],
  ...[error, domException, quotaError, url, searchParams, headers, blob],
];

export const typeByPrototype: Map<object, Leaf | Composite> = new Map();

/** The types with internal slots, by the names of their built-in classes. */
const typeByName = new Map<string, Leaf | Composite>([["File", blob as unknown as Composite]]);

function addType(type: Leaf | Composite): void {
  for (const prototype of type.prototypes) {
    typeByPrototype.set(prototype, type);
    if (type.isInstance !== undefined) typeByName.set(ownConstructor(prototype)?.name ?? "", type);
  }
}

let lacksHeaders = isHeadersLazy;
for (const type of [...builtinTypes, loneView, gathered, opaqueName])
  if (type !== (headers as unknown) || !lacksHeaders) addType(type);

/** Registers the Headers type, which is loaded lazily on some runtimes, if this prototype may need it. */
function addTypesFor(prototype: object): void {
  if (!lacksHeaders || !("append" in prototype && "forEach" in prototype && "Headers" in globalThis)) return;
  lacksHeaders = false;
  addType(headers as unknown as Composite);
}

const equivalents = new WeakMap<object, Leaf | Composite | null>();

/**
 * Returns the type for a prototype that stands in for a built-in one: that of a replacement class (fake timers, DOM
 * emulation), or of the built-in class from another realm or from before the global was replaced.
 */
function equivalentType(prototype: object): Leaf | Composite | undefined {
  // Cache the result, because instances of a replacement class may still exist after the global is restored.
  return equivalents.getOrInsertComputed(prototype, key => findEquivalent(key) ?? null) ?? undefined;
}

function findEquivalent(prototype: object): Leaf | Composite | undefined {
  if (isCodedPrototype(prototype)) return error as unknown as Composite;
  const ctor = ownConstructor(prototype);
  if (ctor === undefined) return undefined;
  addTypesFor(prototype);
  const type = typeByName.get(ctor.name);
  if (type !== undefined && ctor.prototype === prototype && isEngineClass(ctor, ctor.name)) return type;
  if (replacesDate(ctor)) return date as unknown as Leaf;
  for (const [name, type] of typeByName) {
    const now = globalClass(name);
    if (typeof now === "function" && now.prototype === prototype) return type;
  }
  return undefined;
}

/** Whether `prototype` is one of the type's prototypes, or equivalent to one. */
export function isPrototypeOfType(prototype: object, type: Leaf | Composite): boolean {
  // A type without prototypes has no equivalents.
  if (type.prototypes.length === 0) return false;
  return type.prototypes.includes(prototype) || equivalentType(prototype) === type;
}

/** Returns an object's extension type, ignoring subclasses and own properties; null for arrays and plain objects. */
export function baseTypeOf(value: object): Leaf | Composite | null {
  if (Array.isArray(value)) return null;
  const prototype = effectivePrototypeOf(value);
  if (prototype === null) return isRawJSON(value) ? rawJson : nullObject;
  if (isObjectPrototype(prototype)) return null;
  if (prototype === OpaqueValue.prototype) return opaqueType(value as OpaqueValue);
  let at: object | null = prototype;
  for (; at !== null && at !== Object.prototype; at = Object.getPrototypeOf(at) as object | null) {
    const type = typeByPrototype.get(at) ?? equivalentType(at);
    if (type !== undefined) return type;
  }
  return instance as unknown as Composite;
}

/** Like `baseTypeOf`, but only for an instance of a built-in class or its subclasses. */
export function builtinTypeOf(value: object): BuiltinType | null {
  const type = baseTypeOf(value);
  return type !== null && "label" in type ? (type as BuiltinType) : null;
}

/** Returns the string that stands for an instance of a built-in class in JSON and in previews, if there is one. */
export function textFormOf(value: object): string | undefined {
  return builtinTypeOf(value)?.text(value) ?? undefined;
}

/** Returns the nearest prototype in the chain that is Array's or has an extension type, or null. */
export function basePrototypeOf(prototype: object): object | null {
  addTypesFor(prototype);
  return findInChain(prototype, at => (at === Array.prototype || typeByPrototype.has(at) ? at : undefined)) ?? null;
}
