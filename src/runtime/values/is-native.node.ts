// Node.js implements many of its classes and functions in JavaScript, so their source does not show that they are
// built in. Neither does a global's value, which a polyfill may have replaced.

const { toString: sourceOf } = Function.prototype;

const MODULE_EXPORTS: Readonly<Record<string, string>> = {
  assert: "AssertionError",
  buffer: "Blob Buffer File atob btoa",
  crypto: "KeyObject X509Certificate",
  fs: "Dirent",
  timers: "clearImmediate clearInterval clearTimeout setImmediate setInterval setTimeout",
  url: "URL URLSearchParams",
  util: "MIMEParams MIMEType",
};

/** Built-ins that exist only as globals. A polyfill that replaces one is therefore mistaken for the built-in. */
const GLOBALS =
  "Crypto CustomEvent Navigator Performance QuotaExceededError SubtleCrypto fetch queueMicrotask structuredClone";

/** Finds the built-in function of each name, on first use. */
const finders = new Map<unknown, () => unknown>([
  ...GLOBALS.split(" ").map(name => [name, () => Reflect.get(globalThis, name)] as const),
  ...Object.entries(MODULE_EXPORTS).flatMap(([module, names]) =>
    names.split(" ").map(name => [name, () => Reflect.get(process.getBuiltinModule(module)!, name)] as const),
  ),
  ["now", () => Object.getPrototypeOf(process.getBuiltinModule("node:perf_hooks").performance).now],
  ["DOMException", thrownDomException],
]);

function thrownDomException(): unknown {
  try {
    return process.getBuiltinModule("node:buffer").atob("!");
  } catch (error) {
    return (error as Error).constructor;
  }
}

const INSPECT = Symbol.for("nodejs.util.inspect.custom");

const ownValue = (object: object, key: PropertyKey): unknown => Object.getOwnPropertyDescriptor(object, key)?.value;

/**
 * Recognizes classes such as URL and Headers. Unlike their polyfills, they have both a tag and an inspect method.
 * So do decimal.js and others that an application may make global, but their tag is an ordinary, writable property.
 */
function isWebClass(type: object, name: unknown): boolean {
  if (typeof name !== "string" || !(name in globalThis)) return false;
  const prototype = Object(ownValue(type, "prototype")) as object;
  const tag = Object.getOwnPropertyDescriptor(prototype, Symbol.toStringTag);
  return tag?.value === name && !tag.writable && Object.hasOwn(prototype, INSPECT);
}

export function isNative(callable: object): boolean {
  if (/\{\s*\[native code\]\s*\}\s*$/.test(sourceOf.call(callable).slice(-40))) return true;
  const name = ownValue(callable, "name");
  // Fake timers also replace the exports of node:timers, but have the property `clock`.
  return isWebClass(callable, name) || (finders.get(name)?.() === callable && !Object.hasOwn(callable, "clock"));
}
