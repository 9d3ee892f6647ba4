import * as types from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import { portableKey } from "../../runtime/values/emitters.ts";
import { isNative } from "../../runtime/values/is-native.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { nameOf } from "../classes/names.ts";
import { customOf } from "../classes/serializers.ts";
import { conversionAdvice, nativeAncestor, ownConstructor, rebuildAdvice } from "../classes/unsupported-reasons.ts";
import { symbolReason } from "../types/scalars.ts";
import { REFERENCE_MARK } from "../wire/constants.ts";

/** Objects of an instance that `holds` searches. */
const MAX_SEARCHED = 200;

/**
 * Returns a cached test of a class and its superclasses. `declares` loads the parser, so it runs only for source text
 * that matches `hint`.
 */
function inheritedTest(hint: RegExp, declares: (type: Callable) => boolean): (type: Callable) => boolean {
  const results = new WeakMap<Callable, boolean>();
  const compute = (type: Callable): boolean => {
    if (!isNative(type) && hint.test(Function.prototype.toString.call(type)) && declares(type)) return true;
    const parent: unknown = Object.getPrototypeOf(type);
    return typeof parent === "function" && test(parent as Callable);
  };
  const test = (type: Callable): boolean => results.getOrInsertComputed(type, compute);
  return test;
}

/** Whether a class has #private or `accessor` fields, which the encoder can't read. */
export const hasPrivateState: (type: Callable) => boolean = inheritedTest(
  /#[\p{ID_Start}$_]|\b__privateAdd/u,
  type => (require("../functions/source.ts") as typeof import("../functions/source.ts")).sourceOf(type).hasPrivateState,
);

/** Whether a class has #private methods, or private members that a compiler has rewritten. */
export const hasPrivateMembers: (type: Callable) => boolean = inheritedTest(
  /#[\p{ID_Start}$_]|(?<!\.(?:assign|apply|bind|call|captureStackTrace))\(_?this\d*,\s*[\w$]+[,)]|\.(?:add|set)\(_?this/u,
  type =>
    (
      require("../functions/private-members.ts") as typeof import("../functions/private-members.ts")
    ).declaresPrivateMembers(type),
);

/** Whether a class's methods read a WeakMap by `this`, even if its constructor puts nothing there. */
export function looksItselfUp(type: Callable): boolean {
  return methodsOf(type.prototype).some(
    method =>
      Function.prototype.toString.call(method).includes(".get(this)") &&
      (require("../functions/private-members.ts") as typeof import("../functions/private-members.ts")).readsState(
        method,
      ),
  );
}

/** Returns the methods and getters of a prototype and its ancestors, up to the first built-in class. */
function methodsOf(prototype: unknown): Callable[] {
  if (!isObject(prototype)) return [];
  const type = ownConstructor(prototype);
  if (type !== undefined && isNative(type)) return [];
  return [...ownMethodsOf(prototype), ...methodsOf(Object.getPrototypeOf(prototype))];
}

export function ownMethodsOf(prototype: object): Callable[] {
  return Reflect.ownKeys(prototype).flatMap(key => {
    const { value, get = value } = Object.getOwnPropertyDescriptor(prototype, key)!;
    return key !== "constructor" && typeof get === "function" ? [get] : [];
  });
}

const checkedClasses = new WeakSet<object>();

/**
 * Explains that the class of a decoded object has private members, or returns null. Writers refuse those, so it has
 * gained them since.
 */
export function gainedMembersReason(type: unknown, code: boolean): string | null {
  if (checkedClasses.has(type as object) || typeof type !== "function") return null;
  const known = type as Callable;
  // Stored data may have instances with private methods, if their class was registered or sent as code.
  const hasGained = () => hasPrivateState(known) || (!code && nameOf(known) === undefined && hasPrivateMembers(known));
  if (!attempt(hasGained)) {
    checkedClasses.add(type);
    return null;
  }
  return `the class ${type.name} has private members that it lacked when the value was stored, and a read runs no constructor; store a new instance, or read the value with a class that has only properties`;
}

export function privateStateReason(value: object): string {
  return `its class has #private fields or accessors, which the encoder cannot read; ${rebuildAdvice(value)}`;
}

/** Explains why no instance of a class works if it is restored from its properties; null if no reason is known. */
export function hiddenStateReason(value: object, type: Callable): string | null {
  if (hasPrivateState(type)) return privateStateReason(value);
  return hasPrivateMembers(type) || looksItselfUp(type) ? weakStateReason(value) : null;
}

function weakStateReason(value: object): string {
  return `its class has #private members or keeps state in a WeakMap, which a copy would lack; ${rebuildAdvice(value)}`;
}

/** Like `hiddenStateReason`, for what only an instance shows. */
export function instanceStateReason(value: object): string | null {
  if (isHandle(value)) return weakStateReason(value);
  // A Mongoose document has one for each array. If the instance is itself a Proxy, its class does not rely on them.
  if (types.isProxy(value) || !holds(value, types.isProxy)) return null;
  return `it holds a Proxy, which no longer tracks changes in a copy; ${rebuildAdvice(value)}`;
}

/** Whether an instance has no properties, and getters that look its state up elsewhere, as in polyfills of Temporal. */
function isHandle(value: object): boolean {
  const members = Object.values(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(value)));
  const looksUp = members.some(({ get }) => /(?<!\b(?:Object|Reflect|JSON)\.\w{1,30})\(this[,)]/.test(String(get)));
  return looksUp && nativeAncestor(value) === null && Object.keys(value).length === 0;
}

/** Explains why registering an instance's class would not be enough; null if no reason is known. */
export function unregistrableReason(value: object, type: Callable): string | null {
  const isFunction = (part: object) =>
    typeof part === "function" && part !== type && nameOf(part as Callable) === undefined;
  const hasUniqueKey = Object.getOwnPropertySymbols(value).some(
    key =>
      portableKey(value, key) === key &&
      symbolReason(key) !== null &&
      Object.getOwnPropertyDescriptor(value, key)!.enumerable,
  );
  const reason = hiddenStateReason(value, type) ?? instanceStateReason(value);
  if (reason !== null || value instanceof Error || !(hasUniqueKey || holds(value, isFunction))) return reason;
  return `its class is not registered, and it holds functions or unique symbols; ${conversionAdvice(value)}copy the data that you need to a plain object, or call registerSerializer(${type.name || "value.constructor"}, …) on both sides`;
}

/** Whether one of the objects or functions nearest to `root` passes `test`. Calls no getters. */
function holds(root: object, test: (part: object) => boolean): boolean {
  const reached = new Set([root]);
  for (const object of reached) {
    if (ArrayBuffer.isView(object) || REFERENCE_MARK in object || customOf(object) !== null) continue;
    if (test(object)) return true;
    // Listing the keys of a long array would take longer than encoding it.
    const keys = typeof object === "function" || Array.isArray(object) ? ["0"] : Object.keys(object);
    for (const key of keys.slice(0, MAX_SEARCHED - reached.size)) {
      const member: unknown = Object.getOwnPropertyDescriptor(object, key)?.value;
      if (isObject(member) && portableKey(object, key) !== null) reached.add(member);
    }
  }
  return false;
}
