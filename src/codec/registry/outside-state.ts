// Signs that an instance depends on something which only its own process has.

import { isNative } from "../../runtime/values/is-native.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { ownConstructor, rebuildAdvice } from "../classes/unsupported-reasons.ts";
import type { Sentinel } from "./sentinels.ts";

const DISPOSALS = [Symbol.dispose, Symbol.asyncDispose] as const;
const OR_REGISTER = "if copies do work, register() its class on both sides";

/** Explains that an instance has a method that releases a resource, such as a descriptor or WebAssembly's memory. */
export function disposalReason(value: object): string | null {
  if (!("dispose" in value || "free" in value || Symbol.dispose in value || Symbol.asyncDispose in value)) return null;
  // An allocator's `free` takes what it frees.
  const key =
    [...DISPOSALS, "dispose"].find(key => methodOf(value, key) !== undefined) ??
    (methodOf(value, "free")?.length === 0 ? "free" : undefined);
  return key === undefined ? null : `${handleReason(key)}; ${rebuildAdvice(value)}; ${OR_REGISTER}`;
}

/** Like `disposalReason`, for an object without a class. */
export function ownDisposalReason(value: object): string | null {
  if (!Object.hasOwn(value, Symbol.dispose) && !Object.hasOwn(value, Symbol.asyncDispose)) return null;
  const key = DISPOSALS.find(key => methodOf(value, key) !== undefined);
  return key === undefined
    ? null
    : `${handleReason(key)}; leave it out, or give it a method Symbol.for("plasmid.reduce")`;
}

function handleReason(key: string | symbol): string {
  const name = typeof key === "string" ? key : `[${key.description}]`;
  return `it has a method ${name}(), so it may be a handle, and a copy would use whatever resource its reader has under that handle`;
}

/** Returns an object's own method, or one of a class that is not built in. Calls no getter. */
function methodOf(value: object, key: string | symbol): Callable | undefined {
  for (let at: object | null = value; at !== null; at = Object.getPrototypeOf(at)) {
    const type = at === value ? undefined : ownConstructor(at);
    if (type !== undefined && isNative(type)) break;
    const member = Object.getOwnPropertyDescriptor(at, key);
    if (member !== undefined) return typeof member.value === "function" ? member.value : undefined;
  }
  return undefined;
}

export function sentinelReason(value: object, sentinels: readonly Sentinel[]): string | null {
  const partAt = (key: string): unknown => Object.getOwnPropertyDescriptor(value, key)?.value;
  const held = sentinels.find(({ key, resembles }) => isObject(partAt(key)) && resembles(partAt(key) as object));
  if (held === undefined) return null;
  return `its property ${held.key} seems to be the object ${held.name} of its module, and its methods would not recognize a copy of that; ${rebuildAdvice(value)}; ${OR_REGISTER}`;
}
