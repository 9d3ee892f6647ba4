import { asInvalid } from "../base/arguments.ts";
import { isForeign } from "../codec/types/custom.ts";
import { isRef } from "../object/ref.ts";

/** Installed in place of each mutating method of a value that several callers share. */
function throwReadOnly(): never {
  const advice = 'make a copy, or open the cache with decoded: "fresh"';
  throw asInvalid(new TypeError(`this cached value is shared and cannot be modified: ${advice}`));
}

const MUTATORS: ReadonlyMap<object, readonly string[]> = new Map<object, readonly string[]>([
  [Map.prototype, ["set", "delete", "clear"]],
  [Set.prototype, ["add", "delete", "clear"]],
  [URLSearchParams.prototype, ["append", "delete", "set", "sort"]],
  [Date.prototype, Object.getOwnPropertyNames(Date.prototype).filter(name => name.startsWith("set"))],
]);

function forbidMethods(value: object, names: readonly string[]): void {
  for (const name of names) Object.defineProperty(value, name, { value: throwReadOnly });
}

/** Shadows an object's mutating methods and setters with ones that throw. */
function forbidChanges(value: object): void {
  for (const [prototype, names] of MUTATORS)
    if (Object.prototype.isPrototypeOf.call(prototype, value)) forbidMethods(value, names);
  // The first use of `Headers` makes Node.js load its HTTP client.
  if ("append" in value && (value instanceof Headers || value instanceof FormData))
    forbidMethods(value, ["append", "delete", "set"]);
  if (!(value instanceof URL)) return;
  for (const [name, { get, set }] of Object.entries(Object.getOwnPropertyDescriptors(URL.prototype))) {
    if (set !== undefined) Object.defineProperty(value, name, { get: get!, set: throwReadOnly });
  }
}

/**
 * Whether to leave a value unfrozen. Binary data can't be frozen, a frozen global or sticky RegExp throws on use, and
 * functions, refs and the results of reducers and serializers don't belong to the cache.
 */
function staysWritable(value: unknown): boolean {
  if (typeof value !== "object" || value === null || isForeign(value) || isRef(value)) return true;
  if (value instanceof RegExp) return value.global || value.sticky;
  return ArrayBuffer.isView(value) || value instanceof ArrayBuffer;
}

/** Freezes the objects that the decoder created for a value, in place. Needs `recordForeignObjects`. */
export function deepFreeze<T>(value: T): T {
  const pending: object[] = [];
  const add = (member: unknown) => {
    if (!staysWritable(member)) pending.push(member as object);
  };
  /** Objects that were already non-extensible when reached. Their children may not be frozen. */
  let seen: Set<object> | undefined;
  add(value);
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (Object.isExtensible(next)) {
      forbidChanges(next);
    } else {
      seen ??= new Set();
      if (seen.has(next)) continue;
      seen.add(next);
    }
    if (next instanceof Map) for (const key of next.keys()) add(key);
    if (next instanceof Map || next instanceof Set) for (const member of next.values()) add(member);
    if (next instanceof URL) add(next.searchParams);
    for (const key of Reflect.ownKeys(next)) add(Object.getOwnPropertyDescriptor(next, key)!.value);
    Object.freeze(next);
  }
  return value;
}
