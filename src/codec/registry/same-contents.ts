import { constantOf } from "../automatic/constants.ts";
import { customOf } from "../classes/serializers.ts";
import { constructorOf, nativeAncestor } from "../classes/unsupported-reasons.ts";
import { hasPrivateState } from "./private-state.ts";

/**
 * Compares a decoded object with one of this process. If they have the same classes and data, returns the counterpart of
 * each object in it that they don't share. Returns null if they differ, or if that can't be seen.
 */
export function matchContents(decoded: object, existing: object): Map<object, object> | null {
  const pairs = new Map<object, object>([[decoded, existing]]);
  for (const [copy, own] of pairs) {
    if (Object.getPrototypeOf(copy) !== Object.getPrototypeOf(own)) return null;
    // Constants may refer to each other. This one contains the object, and is compared once it has been read.
    if (copy !== decoded && constantOf(own) !== undefined && Reflect.ownKeys(copy).length === 0) continue;
    if (isValue(copy)) {
      if (!process.getBuiltinModule("node:util").isDeepStrictEqual(copy, own)) return null;
      continue;
    }
    const [members, others] = [membersOf(copy, copy), membersOf(own, copy)];
    if (hasHiddenState(copy) || members.length !== others.length) return null;
    for (const [i, member] of members.entries()) {
      const other = others[i];
      if (Object.is(member, other)) continue;
      if (!isPart(member) || !isPart(other) || (pairs.get(member) ?? other) !== other) return null;
      pairs.set(member, other);
    }
  }
  return pairs;
}

const isPart = (value: unknown): value is object => typeof value === "object" && value !== null;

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
    (Object.hasOwn(copy, key) && (key === "message" || !(object instanceof Error)));
  const keys = Reflect.ownKeys(object).filter(isCounted);
  const entries = object instanceof Map || object instanceof Set ? [...object.entries()].flat() : [];
  return [...entries, ...keys.flatMap(key => [key, Object.getOwnPropertyDescriptor(object, key)!.value])];
}
