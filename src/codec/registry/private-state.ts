import * as types from "node:util/types";
import { isPlainObject } from "../../base/arguments.ts";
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

/** Members of an instance and its parts after which `holds` gives up. */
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

const privateMembers = (): typeof import("../functions/private-members.ts") =>
  require("../functions/private-members.ts");

/** Whether a class has #private methods, or private members that a compiler has rewritten. */
export const hasPrivateMembers: (type: Callable) => boolean = inheritedTest(
  /#[\p{ID_Start}$_]|(?<!\.(?:assign|apply|bind|call|captureStackTrace))\(_?this\d*,\s*[\w$]+[,)]|\.(?:add|set)\(_?this/u,
  type => privateMembers().declaresPrivateMembers(type),
);

/** Whether a class's methods read a WeakMap by `this`, even if its constructor puts nothing there. */
export function looksItselfUp(type: Callable): boolean {
  return methodsOf(type.prototype).some(
    method => Function.prototype.toString.call(method).includes(".get(this)") && privateMembers().readsState(method),
  );
}

/** Returns the methods and getters of a prototype and its ancestors, up to the first built-in class. */
export function methodsOf(prototype: unknown): Callable[] {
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

export function weakStateReason(value: object): string {
  return `its class has #private members or keeps state in a WeakMap, which a copy would lack; ${rebuildAdvice(value)}`;
}

const constructsProxy = inheritedTest(/\breturn\b/, type =>
  (require("../functions/constructor-result.ts") as typeof import("../functions/constructor-result.ts")).mayReturnProxy(
    type,
  ),
);

/** For an instance that is a Proxy. One that was added later, as by Vue's `reactive`, is nothing that its class relies on. */
export function constructedProxyReason(value: object, type: Callable): string | null {
  if (!constructsProxy(type)) return null;
  return `its constructor returns a Proxy, whose traps a copy would lack; ${rebuildAdvice(value)}`;
}

/** A Mongoose document has a Proxy for each array. */
export function heldProxyReason(value: object): string | null {
  if (!holds(value, types.isProxy)) return null;
  return `it holds a Proxy, which no longer tracks changes in a copy; ${rebuildAdvice(value)}`;
}

/** Whether the getters of an instance's class look its state up elsewhere, as in polyfills of Temporal. */
export function hasLookingGetters(value: object): boolean {
  const members = Object.values(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(value)));
  const looksUp = members.some(({ get }) => /(?<!\b(?:Object|Reflect|JSON)\.\w{1,30})\(this[,)]/.test(String(get)));
  return looksUp && nativeAncestor(value) === null;
}

/** Explains why registering an instance's class would not be enough; null if no reason is known. */
export function unregistrableReason(value: object, type: Callable): string | null {
  const isFunction = (part: object) =>
    typeof part === "function" &&
    part !== type &&
    nameOf(part as Callable) === undefined &&
    !(portableKey(value, "emit") === null && part === Reflect.get(value, "emit"));
  const hasUniqueKey = Object.getOwnPropertySymbols(value).some(
    key =>
      portableKey(value, key) === key &&
      symbolReason(key) !== null &&
      Object.getOwnPropertyDescriptor(value, key)!.enumerable,
  );
  if (hasLookingGetters(value) && Object.keys(value).length === 0) return weakStateReason(value);
  const reason = hiddenStateReason(value, type) ?? (types.isProxy(value) ? null : heldProxyReason(value));
  if (reason !== null || value instanceof Error || !(hasUniqueKey || holds(value, isFunction, true))) return reason;
  return `its class is not registered, and it holds functions or unique symbols; ${conversionAdvice(value)}copy the data that you need to a plain object, or call registerSerializer(${type.name || "value.constructor"}, …) on both sides`;
}

/** Objects with more members than `holds` searches. Many instances may share one, and listing it each time would be slow. */
const wide = new WeakSet<object>();
let unsearched = 0;

/**
 * Whether a member of an instance passes `test`, or one of the first in its plain objects, of arrays only their first
 * element. `isThorough` also searches other instances.
 */
function holds(root: object, test: (part: object) => boolean, isThorough = false): boolean {
  unsearched = MAX_SEARCHED * (isThorough ? 10 : 1);
  try {
    return (
      !ArrayBuffer.isView(root) && anyPasses(Array.isArray(root) ? [root[0]] : Object.values(root), test, isThorough)
    );
  } catch {
    // The encoder reports a getter that throws.
    return false;
  }
}

function anyPasses(members: readonly unknown[], test: (part: object) => boolean, isThorough: boolean): boolean {
  for (let i = 0; i < members.length; i++) if (passes(members[i], test, isThorough)) return true;
  return false;
}

function passes(part: unknown, test: (part: object) => boolean, isThorough: boolean): boolean {
  if (!isObject(part)) return false;
  if (test(part)) return !(REFERENCE_MARK in part) && customOf(part) === null;
  if (--unsearched < 0) return false;
  if (Array.isArray(part)) return passes(part[0], test, isThorough);
  const isEntered = isThorough ? typeof part === "object" && !ArrayBuffer.isView(part) : isPlainObject(part);
  if (!isEntered || wide.has(part) || REFERENCE_MARK in part || customOf(part) !== null) return false;
  const members = Object.values(part);
  if (members.length > MAX_SEARCHED) wide.add(part);
  else unsearched -= members.length;
  return members.length <= MAX_SEARCHED && anyPasses(members, test, isThorough);
}
