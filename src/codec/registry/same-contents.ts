import { constantOf } from "../automatic/constants.ts";
import type { Callable } from "../classes/callable.ts";
import { customOf } from "../classes/serializers.ts";
import { constructorOf, nativeAncestor } from "../classes/unsupported-reasons.ts";
import type { FunctionLister } from "../context.ts";
import { isGuard } from "../types/property.ts";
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

/** Whether a decoded object has the same classes and data as one of this process. False if that can't be seen. */
export function hasSameContents(decoded: object, existing: object, comparison: Comparison): boolean {
  const { keys, isConstant = constantOf, listFunctions } = comparison;
  const pairs = new Map<object, object>([[decoded, existing]]);
  const isPart = (value: unknown): value is object =>
    typeof value === "function" ? listFunctions !== undefined : typeof value === "object" && value !== null;
  const mayMatch = (member: unknown, other: unknown): boolean => {
    if (Object.is(member, other)) return true;
    if (!isPart(member) || !isPart(other) || typeof member !== typeof other) return false;
    return pairs.getOrInsert(member, other) === other;
  };
  const allMatch = (members?: unknown[] | null, others?: unknown[] | null): boolean =>
    !!members && members.length === others?.length && members.every((member, i) => mayMatch(member, others[i]));
  for (const [copy, own] of pairs) {
    if (typeof copy === "function") {
      if (!allMatch(...(listFunctions!(copy as Callable, own as Callable) ?? []))) return false;
      continue;
    }
    if (Object.getPrototypeOf(copy) !== Object.getPrototypeOf(own)) {
      // A class that was sent as source may be a copy of the other's.
      const type = constructorOf(copy);
      if (type === constructorOf(own) || !mayMatch(type, constructorOf(own))) return false;
    }
    // Constants may refer to each other. This one contains the object, and is compared once it has been read.
    if (copy !== decoded && Reflect.ownKeys(copy).length === 0 && isConstant(own)) continue;
    const listOf = (object: object) => membersOf(object, (copy === decoded && keys) || countedKeys(object, copy));
    if (hasHiddenState(copy) || !allMatch(listOf(copy), listOf(own))) return false;
  }
  return true;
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
  const type = builtinTypeOf(object);
  const properties = keys.flatMap(key => [key, Object.getOwnPropertyDescriptor(object, key)!.value]);
  return (type === null ? [] : type.contents(object))?.concat(properties) ?? null;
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
