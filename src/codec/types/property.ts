import * as types from "node:util/types";
import { asInvalid } from "../../base/arguments.ts";
import { hasNoExtraKeys, ownKeyCount, shallowSizeOf } from "../../runtime/values/object-size.ts";
import { NIL, STR8 } from "../wire/constants.ts";

/** Integer keys below this cost no extra memory, because JavaScriptCore allocates that many element slots anyway. */
const DENSE_INDEXES = 10;
/** A key such as 999 allocates empty array slots. A message may allocate this many, plus one per byte of its size. */
const SPARE_SLOTS = 4096;
/** Setting this index switches an object to sparse (hash table) element storage for good. */
const SPARSE_INDEX = 100_000;

let slots = 0;

let isPrototypeFrozen = false;

/** Resets how many empty element slots a message of this size may still create. A nested decode may safely reset it. */
export function allowSlots(bytes: number): void {
  slots = SPARE_SLOTS + bytes;
}

/**
 * Detects that the application has frozen `Object.prototype`, which makes assignments to `constructor` and similar keys
 * throw. From then on, `setProperty` defines those keys.
 *
 * @returns true on first detection, in which case the failed message should be decoded again
 */
export function detectFrozenPrototype(): boolean {
  if (isPrototypeFrozen || Object.isExtensible(Object.prototype)) return false;
  isPrototypeFrozen = true;
  return true;
}

/**
 * Safely sets a property of a decoded object. Assigning `__proto__` would allow prototype pollution, and an index such
 * as 999 makes JavaScriptCore allocate 1,000 slots, which would let a short message exhaust memory.
 */
export function setProperty(object: Record<string, unknown>, key: string, value: unknown): void {
  if (key === "__proto__" || (isPrototypeFrozen && key in object)) {
    defineOwn(object, key, value);
    return;
  }
  if (isFarIndex(key) && !Object.hasOwn(object, Number(key) - 1)) {
    slots -= Number(key);
    if (slots < 0) {
      object[SPARSE_INDEX] = true;
      delete object[SPARSE_INDEX];
    }
  }
  object[key] = value;
}

/** Defines an ordinary property, bypassing any inherited setter. */
export function defineOwn(object: object, key: string, value: unknown): void {
  Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
}

/** Whether the encoded key at `p` needs no `setProperty`. Reading a character of the decoded key would flatten it. */
export function isOrdinaryKeyAt(bytes: Uint8Array, p: number): boolean {
  const lead = bytes[p]!;
  const unit = bytes[lead === STR8 ? p + 2 : p + 1]!;
  return (lead < NIL || lead === STR8) && (unit < 0x31 || unit > 0x39) && unit !== 0x5f && !isPrototypeFrozen;
}

/** Whether a key is an integer for which JavaScriptCore would allocate many empty array slots below it. */
export function isFarIndex(key: string): boolean {
  const unit = key.charCodeAt(0);
  if (!(unit < 0x3a && unit > 0x30)) return false;
  const index = Number(key);
  return index >= DENSE_INDEXES && index < SPARSE_INDEX && String(index) === key;
}

/** Whether these keys would allocate many empty array slots. If so, callers avoid generated code, which has no cap. */
export function areSparse(keys: readonly string[]): boolean {
  return emptySlotsOf(keys) > 0;
}

/** Returns the number of empty array slots that these keys may allocate. */
export function emptySlotsOf(keys: readonly string[]): number {
  const gaps = keys.filter(key => isFarIndex(key) && !keys.includes(String(Number(key) - 1)));
  return gaps.reduce((sum, key) => sum + Number(key), 0);
}

/** Charges empty array slots to the message, and returns true, if it may still create that many. */
export function takeSlots(count: number): boolean {
  if (count > slots) return false;
  slots -= count;
  return true;
}

/** Counts an object's index keys, which are listed before all others. */
export function indexCount(keys: readonly (string | symbol)[]): number {
  if (!isIndex(keys[0])) return 0;
  let [last, end] = [0, keys.length];
  while (end - last > 1) {
    const middle = (last + end) >> 1;
    if (isIndex(keys[middle])) last = middle;
    else end = middle;
  }
  return end;
}

export function isIndex(key: string | symbol | undefined): boolean {
  // The first character rules out most keys.
  if (typeof key !== "string" || !(key.charCodeAt(0) < 0x3a)) return false;
  return String(Number(key) >>> 0) === key && key !== "4294967295";
}

type Lookup = (this: object, key: PropertyKey) => unknown;
const { __lookupGetter__: getterAt, __lookupSetter__: setterAt } = Object.prototype as Record<
  "__lookupGetter__" | "__lookupSetter__",
  Lookup
>;

/** Whether an object has own getters or setters. Those of a Proxy's target are not what its readers see. */
export function hasAccessors(object: object): boolean {
  const names = Object.keys(object);
  const keys = hasNoExtraKeys(object, names.length, shallowSizeOf(object)) ? names : Reflect.ownKeys(object);
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i]!;
    // These methods create no descriptor, which makes them twice as fast.
    if (
      getterAt.call(object, key) ||
      ((object as Record<PropertyKey, unknown>)[key] === undefined && setterAt.call(object, key))
    )
      return !types.isProxy(object);
  }
  return false;
}

/** Whether an object has no own properties, except for guards of its type's `mutators`. */
export function hasNoProperties(object: object, mutators?: readonly string[]): boolean {
  if (ownKeyCount(object) === 0) return true;
  return mutators !== undefined && Reflect.ownKeys(object).every(key => isGuard(object, key, mutators));
}

/** The guard of this package. */
export function throwReadOnly(): never {
  const shared = 'a constant, the value of store.current, or that of a cache with decoded: "shared"';
  throw asInvalid(new TypeError(`this object cannot be modified, because it is part of ${shared}: make a copy`));
}

/**
 * Whether an own property shadows a mutating method or setter of a frozen object, which `Object.freeze` does not stop.
 * Libraries such as immer add these guards, as `deepFreeze` does. They are not part of the value.
 */
export function isGuard(object: object, key: string | symbol, mutators: readonly string[]): boolean {
  if (!isGuardKey(key, mutators)) return false;
  const { value, set } = Object.getOwnPropertyDescriptor(object, key)!;
  return (set ?? value) === throwReadOnly || (typeof (set ?? value) === "function" && !Object.isExtensible(object));
}

/** Libraries give a Map and a Set the same guards, so both get `set` and `add`. */
export function isGuardKey(key: unknown, mutators: readonly string[]): boolean {
  return mutators.includes(key as string) || ((key === "set" || key === "add") && mutators.includes("clear"));
}
