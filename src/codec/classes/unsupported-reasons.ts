import * as types from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import { isNative } from "../../runtime/values/is-native.ts";
import type { Callable } from "./callable.ts";
import { engineClassName, isDirentClass } from "./engine-classes.ts";
import { adoptedClasses, hasNamesake, nameOf, registeredClass } from "./names.ts";

/** The reason why a value can't be encoded. The encoder adds the path, and throws an EncodeError. */
export class UnsupportedValue extends Error {}

export const REVOKED = "it can no longer be read; leave it out";

export function isRevoked(value: unknown): boolean {
  try {
    Array.isArray(value);
    return false;
  } catch {
    return true;
  }
}

const SEND_CODE = "send its code: encode(value, { code: true }), Store.open(name, { code: true })";

/** Why a function or class can't be encoded. */
export function functionReason(callable: Callable, advice = SEND_CODE, unexported = ""): string {
  if (isNative(callable))
    return "it is a native or bound function; leave it out, or register() your own function that calls it";
  const name = callable.name === "" ? "name" : callable.name;
  return `functions and classes are not data${unexported}; leave it out, call register(${JSON.stringify(name)}, …) on both sides, or ${advice}`;
}

/** Explains why a built-in class's prototype object can't be encoded (its getters throw); null for other values. */
export function prototypeReason(value: object): string | null {
  const ctor = ownConstructor(value);
  if (ctor?.prototype !== value || !isNative(ctor)) return null;
  return `it is the prototype of the built-in class ${ctor.name}, not an instance; leave it out`;
}

const NO_CLASS =
  "call register() or registerSerializer() for a function that has this prototype, or copy its data to a plain object";

const ARROW_TABLE =
  'it is an Arrow table, and no Arrow library is configured; pass the library to useArrow() of "plasmid-store/arrow"';

const PLAIN_ERROR = "copy it to a plain Error, as encode() does with { plainErrors: true }";

/** Advises the methods that convert an object to data, as the first of several remedies. Empty if it has none. */
export function conversionAdvice(value: object): string {
  const has = (name: string) => attempt(() => typeof Reflect.get(value, name)) === "function";
  // Without these options, the result of a Mongoose document still contains instances.
  const calls = has("$toObject")
    ? ["toObject({ flattenObjectIds: true, flattenMaps: true })"]
    : ["toJS", "toJSON", "toObject"].filter(has).map(name => `${name}()`);
  return calls.length === 0 ? "" : `store the result of its ${calls.join(" or ")}; otherwise, `;
}

/** Advice for an instance that can't be restored from its properties. */
export function rebuildAdvice(value: object): string {
  const type = constructorOf(value)?.name || "value.constructor";
  return `${conversionAdvice(value)}call registerSerializer(${type}, …) on both sides, or give it a method Symbol.for("plasmid.reduce")`;
}

/**
 * Explains why an object can't be encoded. `isKnown` means that it extends a built-in type the codec supports.
 * `obstacleOf` explains why registering its class would not help, and `unexported` why it has no automatic name.
 */
export function objectReason(
  value: object,
  isKnown: boolean,
  obstacleOf: (value: object, type: Callable) => string | null,
  unexported: string,
): string {
  if (value instanceof Promise || types.isPromise(value)) return "promises are not data; await it first";
  if (value instanceof WeakMap || value instanceof WeakSet || value instanceof WeakRef) {
    return "its contents can't be listed; use a Map, a Set or the target object instead";
  }
  if (value instanceof SharedArrayBuffer) return "its memory is shared with this process only; encode a copy: .slice()";
  const prototype = prototypeReason(value);
  if (prototype !== null) return prototype;
  const convert = conversionAdvice(value);
  const native = isKnown ? null : nativeAncestor(value);
  if (native !== null) {
    return `it holds native state (${native}), which cannot leave this process; ${convert}leave it out, or call registerSerializer() for its class`;
  }
  const type = constructorOf(value);
  if (type === undefined) return `its prototype does not belong to a class; ${convert}${NO_CLASS}`;
  if (type.name === "Table" && "schema" in value && "numRows" in value) return ARROW_TABLE;
  const isError = value instanceof Error || types.isNativeError(value);
  if (isError && isNative(type)) {
    return `its class ${type.name} is not available to decoders; ${PLAIN_ERROR}`;
  }
  const shown = type.name === "" ? "Class" : type.name;
  if (hasNamesake(type)) {
    return (
      `its class is not the ${shown} that is registered, but another with the same name, perhaps from a second copy of its package; ` +
      `${convert}call register("Another${shown}", value.constructor) on both sides, or copy its data to a plain object`
    );
  }
  const obstacle = attempt(() => obstacleOf(value, type));
  if (obstacle) return obstacle.replace("its class is not registered", known => known + unexported);
  const remedy = isError ? PLAIN_ERROR : "copy its data to a plain object";
  return (
    `its class is not registered${unexported}; ${convert}call register("${shown}", ${shown}) on both sides (pass value.constructor if it is not exported) ` +
    `or registerSerializer(${shown}, …), give it a method Symbol.for("plasmid.reduce"), or ${remedy}`
  );
}

/** Returns the name of the nearest native class other than Object that `value` inherits from, or null. */
export function nativeAncestor(value: object): string | null {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null) return null;
  return ancestors.get(prototype) === null ? null : ancestors.getOrInsertComputed(prototype, findNativeAncestor);
}

/** In Node.js, `process.env` has an empty prototype of its own. */
const ENVIRONMENT_PROTOTYPE: unknown = Object.getPrototypeOf(process.env);

const ancestors = new WeakMap<object, string | null>();

function findNativeAncestor(first: object): string | null {
  for (let at: object | null = first; at !== null && !isObjectPrototype(at); at = Object.getPrototypeOf(at)) {
    const { value: tag, writable } = Object.getOwnPropertyDescriptor(at, Symbol.toStringTag) ?? {};
    const ctor = ownConstructor(at);
    if (ctor !== undefined && isNative(ctor) && !isPlainClass(ctor)) {
      // A Proxy of any class looks native, and any prototype can claim a built-in as its constructor.
      if ((ctor.prototype === at && !types.isProxy(ctor)) || hasNativeMethod(at)) return ctor.name || String(tag);
    }
    // Iterators have a read-only `Symbol.toStringTag` and native methods, but no constructor.
    if (ctor === undefined && typeof tag === "string" && !writable && hasNativeMethod(at)) return tag;
  }
  return null;
}

/** Whether instances of a native class have no state besides their properties. */
function isPlainClass(ctor: Callable): boolean {
  return engineClassName(ctor) !== undefined && !isDirentClass(ctor);
}

function hasNativeMethod(prototype: object): boolean {
  return Reflect.ownKeys(prototype).some(key => {
    const method: unknown = Object.getOwnPropertyDescriptor(prototype, key)?.value;
    return key !== "constructor" && typeof method === "function" && isNative(method as Callable);
  });
}

/** Spares each instance the descriptor of `ownConstructor`. */
const ownClasses = new WeakMap<object, Callable & { prototype?: unknown }>();

/**
 * Returns the class that `value` is a direct instance of. If the class's prototype was replaced by an object literal,
 * it has no `constructor`, and the class is found only if it is registered or exported.
 */
export function constructorOf(value: object): Callable | undefined {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null) return undefined;
  const known = ownClasses.get(prototype);
  const ctor = known !== undefined && known === prototype.constructor ? known : ownConstructor(prototype);
  const own = ctor?.prototype === prototype ? ctor : undefined;
  if (own !== known && own !== undefined) ownClasses.set(prototype, own);
  if (own !== undefined && nameOf(own) !== undefined) return own;
  return registeredClass(prototype) ?? adoptedClasses.get(prototype) ?? own;
}

/**
 * Returns an object's prototype, or the end of its chain (null or `Object.prototype`) if those before are empty. Parsers
 * of query strings and cookies use an empty prototype, because that is faster than `Object.create(null)`.
 */
export function effectivePrototypeOf(value: object): object | null {
  const first = Object.getPrototypeOf(value) as object | null;
  if (first === Object.prototype) return first;
  let at = first;
  for (; at !== null && !Object.hasOwn(at, "constructor"); at = Object.getPrototypeOf(at) as object | null) {
    if (types.isProxy(at) || registeredClass(at) !== undefined) return first;
    if (Reflect.ownKeys(at).some(key => key !== Symbol.toStringTag)) return first;
  }
  return at === first || at === null || isObjectPrototype(at) ? at : first;
}

/** Whether a prototype is `Object.prototype` of this or another realm (`node:vm`). */
export function isObjectPrototype(prototype: object): boolean {
  if (prototype === Object.prototype || prototype === ENVIRONMENT_PROTOTYPE) return true;
  if (Object.getPrototypeOf(prototype) !== null) return false;
  const ctor = ownConstructor(prototype);
  return ctor !== undefined && ctor.name === "Object" && isNative(ctor);
}

/** Returns the `constructor` property of a prototype itself, not an inherited one. */
export function ownConstructor(prototype: object): (Callable & { prototype?: unknown }) | undefined {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, "constructor");
  // `node --frozen-intrinsics` replaces the property with a getter, and attaches the value to that.
  const ctor: unknown = descriptor?.value ?? (descriptor?.get as { value?: unknown } | undefined)?.value;
  return typeof ctor === "function" ? (ctor as Callable) : undefined;
}
