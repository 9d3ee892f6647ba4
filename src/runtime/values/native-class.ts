// JavaScript has no general way to ask for an object's internal slots. The codec needs one, so that it does not encode
// a built-in that lost its prototype as a plain object and drop its contents.

import { jscDescribe } from "bun:jsc";

/** JavaScriptCore classes whose instances have no state besides their properties. */
const PLAIN = new Set([
  "Object",
  "Arguments",
  "ImportMeta",
  "ModuleNamespaceObject",
  "NapiPrototype",
  "ProcessEnv",
  "ProxyObject",
]);

/** Extracts the class name and the inline property capacity from the debug output of `jscDescribe`. */
const STRUCTURE = /^Object: \S+ with butterfly \S+ \(Structure \w+:\[[^,]*, ([^,]+), \(\d+\/(\d+),/;

/**
 * Intl objects report the class "Object", and have no inline capacity. Neither have the plain objects of native addons,
 * so that only selects the brand checks.
 */
function classOf(object: object): string | undefined {
  const [, name, inlineCapacity] = STRUCTURE.exec(jscDescribe(object)) ?? [];
  return name === "Object" && inlineCapacity === "0" && isIntl(object) ? "Intl" : name;
}

type Method = (this: object) => unknown;

let intlMethods: Method[] | undefined;

function isIntl(object: object): boolean {
  // A polyfill's method may accept any receiver, and then proves nothing.
  intlMethods ??= listIntlMethods().filter(method => !accepts(method, {}));
  return intlMethods.some(method => accepts(method, object));
}

/** Returns a method of each class. The last one advances its receiver, but a segment iterator has no other. */
function listIntlMethods(): Method[] {
  const prototypes = Object.getOwnPropertyNames(Intl).map(name => Reflect.get(Intl, name)?.prototype);
  const segments = new Intl.Segmenter().segment("");
  const others = [Intl.Locale.prototype.toString, segments.containing, segments[Symbol.iterator]().next];
  return [...prototypes.flatMap(prototype => prototype?.resolvedOptions ?? []), ...others];
}

function accepts(method: Method, receiver: object): boolean {
  try {
    method.call(receiver);
    return true;
  } catch {
    return false;
  }
}

let isFormatKnown: boolean | undefined;

/**
 * Returns the native class of an object that has state besides its properties. Returns null for other objects, and for
 * all objects if the format of `jscDescribe` has changed. Takes 10 µs, or more for an object with many properties.
 */
export function nativeClassOf(object: object): string | null {
  isFormatKnown ??= classOf({ a: 1 }) === "Object" && classOf(new WeakMap()) === "WeakMap";
  const name = isFormatKnown ? classOf(object) : undefined;
  return name === undefined || PLAIN.has(name) ? null : name;
}

/**
 * Builds a cheap test for "certainly not an instance of this method's class". Some of Bun's methods return the receiver
 * or undefined when it has the wrong class, which is 30 times faster than catching a getter's TypeError. If `method`
 * does not behave that way, the test always returns false.
 */
export function wrongReceiverTest(method: unknown): (value: object) => boolean {
  const isWrong = (value: object) => {
    const result = (method as (this: object) => unknown).call(value);
    return result === value || result === undefined;
  };
  try {
    if (isWrong({})) return isWrong;
  } catch {}
  return () => false;
}

/** Whether reading the global `Headers` is so slow that the codec waits until it needs the class. */
export const isHeadersLazy: boolean = false;

/** Whether an own property of a Blob is the runtime's, and not the application's. */
export function isBlobState(_blob: Blob, _key: string | symbol): boolean {
  return false;
}

/** Whether a key holds a detail of the runtime's own objects that no other process could restore. */
export function isRuntimeDetail(_key: symbol): boolean {
  return false;
}
