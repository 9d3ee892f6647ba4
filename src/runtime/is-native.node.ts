// Node.js implements many of its classes and functions in JavaScript, so their source does not show that they are
// built in. They are recognized as the exports of its modules, which stay the same when a polyfill replaces a global.

const { toString: sourceOf } = Function.prototype;

const MODULE_EXPORTS: Readonly<Record<string, string>> = {
  buffer: "Blob Buffer File atob btoa",
  fs: "Dirent",
  assert: "AssertionError",
  url: "URL URLSearchParams URLPattern",
  util: "TextDecoder TextEncoder",
  timers: "clearImmediate clearInterval clearTimeout setImmediate setInterval setTimeout",
  worker_threads: "BroadcastChannel",
  "stream/web":
    "CompressionStream DecompressionStream ReadableStream TextDecoderStream TextEncoderStream TransformStream WritableStream",
};

/** No module exports these, so a polyfill that has replaced the global passes for them. */
const GLOBALS =
  "AbortController AbortSignal Crypto CryptoKey CustomEvent DOMException Event EventTarget FormData Headers MessageEvent Performance Request Response SubtleCrypto WebSocket fetch queueMicrotask structuredClone";

/** Finds the built-in function of each name, on first use. */
const finders = new Map<unknown, () => unknown>([
  ...GLOBALS.split(" ").map(name => [name, () => Reflect.get(globalThis, name)] as const),
  ...Object.entries(MODULE_EXPORTS).flatMap(([module, names]) =>
    names.split(" ").map(name => [name, () => Reflect.get(process.getBuiltinModule(module)!, name)] as const),
  ),
  ["now", () => process.getBuiltinModule("node:perf_hooks").Performance.prototype.now],
]);

export function isNative(callable: object): boolean {
  if (/\{\s*\[native code\]\s*\}\s*$/.test(sourceOf.call(callable).slice(-40))) return true;
  const find = finders.get(Object.getOwnPropertyDescriptor(callable, "name")?.value);
  // Fake timers also replace the exports of node:timers, but have the property `clock`.
  return find?.() === callable && !Object.hasOwn(callable, "clock");
}
