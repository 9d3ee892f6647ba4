import { constantOf } from "../automatic/constants.ts";
import type { Callable } from "../classes/callable.ts";
import { customOf } from "../classes/serializers.ts";
import { constructorOf, nativeAncestor } from "../classes/unsupported-reasons.ts";
import type { FunctionLister } from "../context.ts";
import { throwReadOnly } from "./freeze.ts";
import { hasPrivateState } from "./private-state.ts";

/**
 * Compares a decoded object with one of this process. If they have the same classes and data, returns the counterpart of
 * each object in it that they don't share. Returns null if they differ, or if that can't be seen. Without
 * `listFunctions`, functions must be identical.
 */
export function matchContents(
  decoded: object,
  existing: object,
  listFunctions?: FunctionLister,
): Map<object, object> | null {
  const pairs = new Map<object, object>([[decoded, existing]]);
  const isPart = (value: unknown): value is object =>
    typeof value === "function" ? listFunctions !== undefined : typeof value === "object" && value !== null;
  const mayMatch = (member: unknown, other: unknown): boolean => {
    if (Object.is(member, other)) return true;
    if (!isPart(member) || !isPart(other) || typeof member !== typeof other) return false;
    return pairs.getOrInsert(member, other) === other;
  };
  for (const [copy, own] of pairs) {
    if (typeof copy === "function") {
      const lists = listFunctions!(copy as Callable, own as Callable);
      if (lists === null || !allMatch(...lists, mayMatch)) return null;
      continue;
    }
    if (Object.getPrototypeOf(copy) !== Object.getPrototypeOf(own)) {
      // A class that was sent as source may be a copy of the other's.
      const type = constructorOf(copy);
      if (type === constructorOf(own) || !mayMatch(type, constructorOf(own))) return null;
    }
    // Constants may refer to each other. This one contains the object, and is compared once it has been read.
    if (copy !== decoded && constantOf(own) !== undefined && Reflect.ownKeys(copy).length === 0) continue;
    const isSame = isValue(copy)
      ? process.getBuiltinModule("node:util").isDeepStrictEqual(copy, own)
      : !hasHiddenState(copy) && allMatch(membersOf(copy, copy), membersOf(own, copy), mayMatch);
    if (!isSame) return null;
  }
  return pairs;
}

function allMatch(members: unknown[], others: unknown[], test: (member: unknown, other: unknown) => boolean): boolean {
  return members.length === others.length && members.every((member, i) => test(member, others[i]));
}

function isValue(object: object): boolean {
  return ArrayBuffer.isView(object) || [Date, RegExp, URL, ArrayBuffer].some(type => object.constructor === type);
}

function hasHiddenState(object: object): boolean {
  const type = constructorOf(object);
  if (customOf(object) !== null || (type !== undefined && hasPrivateState(type))) return true;
  return nativeAncestor(object) !== null && ![Array, Map, Set, Error].some(type => object instanceof type);
}

/** Lists the entries and properties of an object. Of the non-enumerable ones, only those that the copy has count. */
function membersOf(object: object, copy: object): unknown[] {
  const isCounted = (key: string | symbol) =>
    Object.prototype.propertyIsEnumerable.call(object, key) ||
    // The engines give errors different hidden properties.
    (hasData(copy, key) && (key === "message" || !(object instanceof Error)));
  const keys = Reflect.ownKeys(object).filter(isCounted);
  const entries = object instanceof Map || object instanceof Set ? [...object.entries()].flat() : [];
  return [...entries, ...keys.flatMap(key => [key, Object.getOwnPropertyDescriptor(object, key)!.value])];
}

function hasData(object: object, key: string | symbol): boolean {
  return Object.hasOwn(object, key) && Object.getOwnPropertyDescriptor(object, key)!.value !== throwReadOnly;
}
