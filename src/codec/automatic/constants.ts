// Constants such as `Role.ADMIN`, which programs compare by identity. A message has a copy, as for any instance, and a
// hint. `registry/own-constants.ts` decides whether the reader takes its own constant instead.

import { attempt } from "../../base/attempt.ts";
import type { Name } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { constructorOf } from "../classes/unsupported-reasons.ts";
import { IDENTIFIER, isCapitalized, keysOf, memberOf } from "./members.ts";

export interface Constant {
  /** The static property of its class or a superclass that holds it. */
  readonly key?: string;
  /** Its automatic name, if only a module holds it. */
  readonly name?: Name;
}

/** By prototype. Null for a class that has none. */
const constants = new WeakMap<object, WeakMap<object, Constant> | null>();

export function constantOf(
  value: object,
  prototype: object | null = Object.getPrototypeOf(value),
): Constant | undefined {
  if (prototype === null) return undefined;
  const known = constants.get(prototype);
  return (known === undefined ? findStatics(value, prototype) : known)?.get(value);
}

function findStatics(value: object, prototype: object): WeakMap<object, Constant> | null {
  const type = constructorOf(value);
  // The class may still be found by its export.
  if (type === undefined) return null;
  const keys = new Map<object, string>();
  for (let at: unknown = type; typeof at === "function"; at = Object.getPrototypeOf(at))
    for (const key of keysOf(at).filter(key => IDENTIFIER.test(key))) {
      const member = staticOf(value, key);
      // A variable such as `current` may hold a member too.
      const known = keys.get(member!);
      if (member !== undefined && (known === undefined || (isCapitalized(key) && !isCapitalized(known))))
        keys.set(member, key);
    }
  // A single `static instance` or `static current` is a variable.
  const fixed = [...keys].filter(([member, key]) => keys.size > 1 || isCapitalized(key) || Object.isFrozen(member));
  const found = new WeakMap(fixed.map(([member, key]) => [member, { key }]));
  constants.set(prototype, fixed.length === 0 ? null : found);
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
  constants.set(prototype, (constants.get(prototype) ?? new WeakMap()).set(value, { name }));
}
