import { hasInstance } from "./class-copies.ts";
import { restoredSource } from "./restore-names.ts";
import { type Source, sourceOf } from "./source.ts";

/** Flags that describe one property of an encoded function or class. The values are part of the wire format. */
const MEMBER = {
  writable: 1,
  enumerable: 2,
  configurable: 4,
  getter: 8,
  setter: 16,
  /** The member belongs to the function's `prototype`, not to the function. */
  ofPrototype: 32,
  /** The entry is not a property: its value is the class (or null) that the function's `prototype` inherits from. */
  inherits: 64,
} as const;

const SKIPPED_KEYS = ["arguments", "caller", "prototype"];
const DEFAULT_PARENTS: readonly unknown[] = [
  Function.prototype,
  Object.getPrototypeOf(async () => {}),
  Object.getPrototypeOf(function* () {}),
  Object.getPrototypeOf(async function* () {}),
];

/** Returns the object that a function inherits from, such as a superclass; null if that is the default. */
export function parentOf(fn: Function): object | null {
  const parent = Object.getPrototypeOf(fn) as object | null;
  return DEFAULT_PARENTS.includes(parent) ? null : parent;
}

/**
 * Returns the members that evaluating the source would not recreate: own properties such as static fields, and
 * additions to the prototype. The result is a flat list of (flags, key, value) triples.
 *
 * @throws TypeError if a member cannot be described
 */
export function membersOf(fn: Function): unknown[] {
  const source = sourceOf(fn);
  const restored = restoredSource(fn);
  const members: unknown[] = [];
  for (const key of Reflect.ownKeys(fn)) {
    if (typeof key === "string" && (SKIPPED_KEYS.includes(key) || isDefault(fn, key, restored))) continue;
    pushMember(members, fn, key, source, 0);
  }
  const prototype = Object.getOwnPropertyDescriptor(fn, "prototype")?.value as unknown;
  if (prototype !== undefined) {
    if (typeof prototype !== "object" || prototype === null) throw new TypeError("its prototype is not an object");
    pushPrototype(members, fn, prototype, source);
  }
  return members;
}

/** Returns the keys and values of the fields among the result of `membersOf`, without methods and accessors. */
export function dataOf(members: readonly unknown[]): unknown[] {
  const data: unknown[] = [];
  for (let i = 0; i < members.length; i += 3) {
    const [flags, key, value] = members.slice(i, i + 3) as [number, unknown, unknown];
    const isEnumerable = (flags & MEMBER.enumerable) !== 0;
    if (flags & (MEMBER.getter | MEMBER.setter) || (!isEnumerable && (key === "name" || key === "length"))) continue;
    const isMethod = typeof value === "function" && (!isEnumerable || (flags & MEMBER.ofPrototype) !== 0);
    if (!isMethod || flags & MEMBER.inherits) data.push(key, value);
  }
  return data;
}

function pushPrototype(members: unknown[], fn: Function, prototype: object, source: Source): void {
  for (const key of Reflect.ownKeys(prototype)) {
    if (key === "constructor" && (prototype as { constructor: unknown }).constructor === fn) continue;
    pushMember(members, prototype, key, source, MEMBER.ofPrototype);
  }
  const parent = Object.getPrototypeOf(prototype) as object | null;
  if (parent === defaultPrototypeParent(fn, source)) return;
  const parentClass = parent === null ? null : Object.getOwnPropertyDescriptor(parent, "constructor")?.value;
  if (parentClass !== null && (typeof parentClass !== "function" || parentClass.prototype !== parent)) {
    throw new TypeError("its prototype inherits from an object that is not a class prototype");
  }
  members.push(MEMBER.inherits | MEMBER.ofPrototype, null, parentClass);
}

/** Returns the object that `fn.prototype` inherits from by default. */
function defaultPrototypeParent(fn: Function, source: Source): unknown {
  if (source.extendsParent) return (Object.getPrototypeOf(fn) as { prototype?: unknown } | null)?.prototype;
  if (source.extendsNull) return null;
  const kind = DEFAULT_PARENTS.indexOf(Object.getPrototypeOf(fn));
  return kind >= 2 ? (DEFAULT_PARENTS[kind] as Function).prototype : Object.prototype;
}

function pushMember(members: unknown[], holder: object, key: PropertyKey, source: Source, baseFlags: number): void {
  const { value, get, set, writable, enumerable } = Object.getOwnPropertyDescriptor(holder, key)!;
  if (value === hasInstance) return;
  if ([value, get, set].every(fn => fn === undefined || isInSource(fn, source)) && (get ?? set ?? value)) return;
  const flags = baseFlags + (enumerable ? MEMBER.enumerable : 0) + MEMBER.configurable;
  if (set !== undefined) members.push(flags + MEMBER.setter, key, set);
  if (get !== undefined) members.push(flags + MEMBER.getter, key, get);
  if (get === undefined && set === undefined)
    members.push(flags + (isWritable(key, writable) ? MEMBER.writable : 0), key, value);
}

/** A copy can be modified, but every function's `name` and `length` start as read-only. */
const isWritable = (key: PropertyKey, was?: boolean): boolean => was === true || (key !== "name" && key !== "length");

/** Whether a method or accessor is defined in the class's own source, and so needs no separate encoding. */
function isInSource(value: unknown, source: Source): boolean {
  return typeof value === "function" && source.methods.includes(Function.prototype.toString.call(value));
}

/** Whether `name` or `length` is unchanged from what evaluating the source produces. */
function isDefault(fn: Function, key: string, source: Source): boolean {
  if (key !== "name" && key !== "length") return false;
  const { value, writable, enumerable } = Object.getOwnPropertyDescriptor(fn, key)!;
  return value === source[key] && writable === false && !enumerable;
}

/** Defines a member on a decoded function. Returns false if the member is invalid. */
export function setMember(fn: Function, flags: number, key: PropertyKey, value: unknown): boolean {
  const holder: unknown = flags & MEMBER.ofPrototype ? fn.prototype : fn;
  if (typeof holder !== "object" && typeof holder !== "function") return false;
  if (flags & MEMBER.inherits) {
    const parent = value === null ? null : typeof value === "function" ? value.prototype : undefined;
    return parent !== undefined && Reflect.setPrototypeOf(holder as object, parent);
  }
  const enumerable = (flags & MEMBER.enumerable) !== 0;
  const accessor = flags & (MEMBER.getter | MEMBER.setter);
  if (accessor !== 0 && typeof value !== "function") return false;
  const descriptor: PropertyDescriptor = { enumerable, configurable: true };
  if (flags & MEMBER.getter) descriptor.get = value as () => unknown;
  else if (flags & MEMBER.setter) descriptor.set = value as (value: unknown) => void;
  else Object.assign(descriptor, { value, writable: isWritable(key, (flags & MEMBER.writable) !== 0) });
  return Reflect.defineProperty(holder as object, key, descriptor);
}
