// Constants such as `Role.ADMIN`, which programs compare by identity. A message has a copy, as for any instance, and a
// hint. The reader takes its own constant instead only if that has the same state, so no data is lost.

import { attempt } from "../../base/attempt.ts";
import { xxHash32 } from "../../runtime/values/hash.ts";
import type { Name } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { constructorOf } from "../classes/unsupported-reasons.ts";
import { IDENTIFIER, keysOf, memberOf } from "./members.ts";

/** An object with more properties and elements than this, at any depth, is data instead of a constant. */
const MAX_PARTS = 2000;

export interface Constant {
  /** The static property of its class or a superclass that holds it. */
  readonly key?: string;
  /** Its automatic name, if only a module holds it. */
  readonly name?: Name;
  /** Whether its class has other constants too. */
  readonly isEnumMember?: boolean;
}

/** By prototype. Null for a class that has none. */
const constants = new WeakMap<object, Map<object, Constant> | null>();

export function constantOf(
  value: object,
  prototype: object | null = Object.getPrototypeOf(value),
): Constant | undefined {
  if (prototype === null) return undefined;
  const known = constants.get(prototype);
  return (known === undefined ? findStatics(value, prototype) : known)?.get(value);
}

function findStatics(value: object, prototype: object): Map<object, Constant> | null {
  const type = constructorOf(value);
  // The class may still be found by its export.
  if (type === undefined) return null;
  const keys = new Map<object, string>();
  for (let at: unknown = type; typeof at === "function"; at = Object.getPrototypeOf(at))
    for (const key of keysOf(at).filter(key => IDENTIFIER.test(key))) {
      const member = staticOf(value, key);
      if (member !== undefined && !keys.has(member)) keys.set(member, key);
    }
  const found = new Map([...keys].map(([member, key]) => [member, { key, isEnumMember: keys.size > 1 }]));
  constants.set(prototype, found.size === 0 ? null : found);
  return found;
}

/** Returns the static property of an object's class or its superclasses, if that has the same prototype. */
export function staticOf(value: object, key: string): object | undefined {
  for (let at: unknown = constructorOf(value); typeof at === "function"; at = Object.getPrototypeOf(at)) {
    const member = memberOf(at, key);
    if (isSameKind(member, value)) return member;
  }
  return undefined;
}

export function isSameKind(other: unknown, value: object): other is object {
  return isObject(other) && attempt(() => Object.getPrototypeOf(other)) === Object.getPrototypeOf(value);
}

/** Records a constant that a module exports. */
export function addConstant(value: object, name: Name): void {
  if (constantOf(value) !== undefined) return;
  const prototype = Object.getPrototypeOf(value) as object;
  constants.set(prototype, (constants.get(prototype) ?? new Map()).set(value, { name }));
}

/** Hashes the data that is reachable from an object, alike on all runtimes. Returns undefined if there is too much. */
export function fingerprintOf(root: object): string | undefined {
  const numbers = new Map<object, number>([[root, 0]]);
  const parts: string[] = [];
  for (const object of numbers.keys()) {
    const members = attempt(() => membersOf(object, MAX_PARTS - parts.length));
    if (members === undefined) return undefined;
    for (const member of members) {
      if (typeof member === "object" && member !== null && !numbers.has(member)) numbers.set(member, numbers.size);
      parts.push(isObject(member) ? String(numbers.get(member)) : typeof member + String(member));
    }
    parts.push("");
  }
  return xxHash32(JSON.stringify(parts)).toString(36);
}

function membersOf(object: object, limit: number): unknown[] | undefined {
  const sized = object instanceof ArrayBuffer ? new Uint8Array(object) : object;
  const isList = Array.isArray(sized) || ArrayBuffer.isView(sized);
  const isKeyed = object instanceof Map || object instanceof Set;
  if (limit < 0 || (isList && !((sized as unknown[]).length <= limit)) || (isKeyed && object.size > limit))
    return undefined;
  const members: unknown[] = isKeyed ? [...object].flat() : [];
  if (object instanceof Date || object instanceof RegExp || object instanceof URL)
    members.push(object instanceof Date ? object.getTime() : String(object));
  // The engines give errors different hidden properties.
  const keys = object instanceof Error ? ["message", ...Object.keys(object)] : Reflect.ownKeys(sized);
  if (keys.length > limit) return undefined;
  for (const key of keys) members.push(key, Object.getOwnPropertyDescriptor(sized, key)?.value);
  return members;
}
