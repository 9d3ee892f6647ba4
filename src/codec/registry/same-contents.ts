import { attempt } from "../../base/attempt.ts";
import { portableKey } from "../../runtime/values/emitters.ts";
import { constantOf } from "../automatic/constants.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { customOf, REDUCE } from "../classes/serializers.ts";
import { constructorOf, nativeAncestor } from "../classes/unsupported-reasons.ts";
import type { FunctionLister } from "../context.ts";
import { isOrigin } from "../types/error.ts";
import { isGuard } from "../types/property.ts";
import { symbolReason } from "../types/scalars.ts";
import { builtinTypeOf } from "./by-prototype.ts";
import { hasPrivateState } from "./private-state.ts";

type Key = string | symbol;

interface Comparison {
  /** The properties of the two objects themselves that count. Default: all. */
  readonly keys?: readonly Key[];
  isConstant?(own: object): unknown;
  /** Without it, functions must be identical. */
  readonly listFunctions?: FunctionLister;
}

/** The values to compare for a decoded object and one of this process. Null if they differ anyway. */
type Members = readonly [unknown[] | null, unknown[] | null] | null;

/** Compares two graphs, pair by pair. */
function isSameGraph(
  decoded: object,
  existing: object,
  list: (copy: object, own: object, mayMatch: (member: unknown, other: unknown) => boolean) => Members,
): boolean {
  const pairs = new Map<object, object>([[decoded, existing]]);
  const mayMatch = (member: unknown, other: unknown): boolean => {
    if (Object.is(member, other)) return true;
    if (!isObject(member) || !isObject(other) || typeof member !== typeof other) return false;
    return pairs.getOrInsert(member, other) === other;
  };
  for (const [copy, own] of pairs) {
    const [members, others] = list(copy, own, mayMatch) ?? [];
    if (!members || members.length !== others?.length || !members.every((member, i) => mayMatch(member, others[i])))
      return false;
  }
  return true;
}

/** Whether a decoded object has the same classes and visible data as one of this process. False if that can't be seen. */
export function hasSameContents(decoded: object, existing: object, comparison: Comparison): boolean {
  const { keys, isConstant = constantOf, listFunctions } = comparison;
  return isSameGraph(decoded, existing, (copy, own, mayMatch) => {
    if (typeof copy === "function") return listFunctions?.(copy as Callable, own as Callable) ?? null;
    if (Object.getPrototypeOf(copy) !== Object.getPrototypeOf(own)) {
      // A class that was sent as source may be a copy of the other's.
      const type = constructorOf(copy);
      if (type === constructorOf(own) || !mayMatch(type, constructorOf(own))) return null;
    }
    // Constants may refer to each other. This one contains the object, and is compared once it has been read.
    if (copy !== decoded && Reflect.ownKeys(copy).length === 0 && isConstant(own)) return [[], []];
    const listOf = (object: object) => membersOf(object, (copy === decoded && keys) || countedKeys(object, copy));
    return hasHiddenState(copy) ? null : [listOf(copy), listOf(own)];
  });
}

/**
 * Whether all that a message would hold of an existing object equals a decoded one. False if that can't be seen, and
 * undefined if it depends on parts that are not complete yet.
 */
export function compareData(
  decoded: object,
  existing: object,
  isComplete: (part: object) => boolean,
): boolean | undefined {
  let isDecided = true;
  const list = (copy: object, own: object): Members => {
    if (!isComplete(copy)) {
      isDecided = false;
      return [[], []];
    }
    if (typeof copy === "function" || Object.getPrototypeOf(copy) !== Object.getPrototypeOf(own)) return null;
    const custom = customOf(copy);
    if (custom === REDUCE) return [[Reflect.get(copy, REDUCE).call(copy)], [Reflect.get(own, REDUCE).call(own)]];
    if (custom !== null) return [[custom.serializer.serialize(copy)], [custom.serializer.serialize(own)]];
    if (hasHiddenState(copy)) return null;
    const keys = [...new Set(storedKeysOf(copy).concat(storedKeysOf(own)))];
    const listOf = (object: object) =>
      contentsOf(object)?.concat(keys.flatMap(key => [key in object, Reflect.get(object, key)])) ?? null;
    return [listOf(copy), listOf(own)];
  };
  // A getter or a serializer may throw.
  return attempt(() => isSameGraph(decoded, existing, list)) === true && (isDecided || undefined);
}

/** Leaves out guards, hidden methods and unique symbols, and what the runtime adds, such as the origin of an error. */
function storedKeysOf(object: object): Key[] {
  const type = builtinTypeOf(object);
  if (ArrayBuffer.isView(object) && type?.isBare?.(object)) return [];
  return Reflect.ownKeys(object).filter(key => {
    if (isGuard(object, key, type?.mutators ?? []) || portableKey(object, key) === null) return false;
    const { enumerable, value } = Object.getOwnPropertyDescriptor(object, key)!;
    if (object instanceof Error && (key === "stack" || isOrigin(object, key))) return false;
    return enumerable || (typeof value !== "function" && (typeof key === "string" || symbolReason(key) === null));
  });
}

/** Whether an object has a native class that the codec does not know, such as Promise. */
export function hasNativeState(object: object): boolean {
  return nativeAncestor(object) !== null && !Array.isArray(object) && builtinTypeOf(object) === null;
}

function hasHiddenState(object: object): boolean {
  const type = constructorOf(object);
  return customOf(object) !== null || (type !== undefined && hasPrivateState(type)) || hasNativeState(object);
}

function membersOf(object: object, keys: readonly Key[]): unknown[] | null {
  const properties = keys.flatMap(key => [key, Object.getOwnPropertyDescriptor(object, key)!.value]);
  return contentsOf(object)?.concat(properties) ?? null;
}

function contentsOf(object: object): readonly unknown[] | null {
  const type = builtinTypeOf(object);
  return type === null ? [] : type.contents(object);
}

/** Returns the keys to compare. Of the non-enumerable ones, only those that the copy has count. */
export function countedKeys(
  object: object,
  copy: object,
  keys: Key[] = ArrayBuffer.isView(object) ? [] : Reflect.ownKeys(object),
): Key[] {
  const isCounted = (key: Key) =>
    Object.prototype.propertyIsEnumerable.call(object, key) ||
    // The engines give errors different hidden properties.
    (Object.hasOwn(copy, key) && (key === "message" || !(object instanceof Error)));
  const mutators = builtinTypeOf(object)?.mutators ?? [];
  return keys.filter(key => isCounted(key) && !isGuard(object, key, mutators));
}
