// Signs that an instance depends on state which only its own process has. They prove nothing, so they only cause a warning.

import { isProxy } from "node:util/types";
import { isNative } from "../../runtime/values/is-native.ts";
import { search } from "../automatic/load.ts";
import { knownNameOf } from "../automatic/names.ts";
import type { Callable } from "../classes/callable.ts";
import { nameOf } from "../classes/names.ts";
import { ownConstructor, rebuildAdvice } from "../classes/unsupported-reasons.ts";

/** The methods with which a class releases a resource, if they take no argument. */
const RELEASES: readonly (string | symbol)[] = [Symbol.dispose, Symbol.asyncDispose, "dispose", "free"];
/** Other classes often have these too. */
const MAY_RELEASE = ["close", "destroy", "release", "delete", "disconnect", "terminate"];

const LOOKS_ITSELF_UP = /(?<![\w$.])[\w$]+\.get\(this\)/;

/** Returns null if there is no sign. The weaker ones don't count for a registered class, so `register` ends a false alarm. */
export function outsideStateReason(value: object, type: Callable): string | null {
  if (value instanceof Error) return null;
  // A Proxy that was added later, as by Vue's `reactive`, is not something that the class relies on.
  if (isProxy(value) && constructsProxy(type))
    return `its constructor returns a Proxy, whose traps a copy lacks; ${rebuildAdvice(value)}`;
  const members = membersOf(value);
  const releaseAmong = (keys: typeof RELEASES) => keys.find(key => members.get(key)?.value?.length === 0);
  const resource = (key: string | symbol) =>
    `its class has a method ${typeof key === "string" ? key : `[${key.description}]`}(), so it may hold a resource that a copy lacks`;
  const release = releaseAmong(RELEASES);
  if (release !== undefined) return `${resource(release)}; ${rebuildAdvice(value)}`;
  if (nameOf(type) !== undefined) return null;
  const advice = `${rebuildAdvice(value)}; if copies do work, register() its class`;
  const other = releaseAmong(MAY_RELEASE);
  if (other !== undefined) return `${resource(other)}; ${advice}`;
  const methods = [...members.values()].map(({ value, get }) => (get ?? value) as Callable);
  if (methods.some(method => LOOKS_ITSELF_UP.test(Function.prototype.toString.call(method))))
    return `its methods look it up in a WeakMap, which lacks the copy; ${advice}`;
  const sentinel = knownNameOf(type) && search().sentinelOf(type, methods, usesOuter);
  if (sentinel === undefined) return null;
  return `its methods compare with the object ${sentinel} of their module, and don't recognize a copy of that; ${advice}`;
}

function constructsProxy(type: unknown): boolean {
  if (typeof type !== "function" || isNative(type as Callable)) return false;
  const { mayReturnProxy } =
    require("../functions/constructor-result.ts") as typeof import("../functions/constructor-result.ts");
  return mayReturnProxy(type) || constructsProxy(Object.getPrototypeOf(type));
}

function usesOuter(method: Callable, name: string): boolean {
  const { sourceOf } = require("../functions/source.ts") as typeof import("../functions/source.ts");
  return sourceOf(method).free.includes(name);
}

/** Returns the methods and getters that an object inherits from classes that are not built in. */
function membersOf(value: object): Map<string | symbol, PropertyDescriptor> {
  const members = new Map<string | symbol, PropertyDescriptor>();
  for (let at = Object.getPrototypeOf(value); at !== null; at = Object.getPrototypeOf(at)) {
    const type = ownConstructor(at);
    if (type !== undefined && isNative(type)) break;
    for (const key of Reflect.ownKeys(at)) {
      const member = Object.getOwnPropertyDescriptor(at, key)!;
      if (typeof (member.get ?? member.value) === "function" && !members.has(key)) members.set(key, member);
    }
  }
  return members;
}
