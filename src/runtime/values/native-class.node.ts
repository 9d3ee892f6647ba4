import { Blob as NodeBlob, File as NodeFile } from "node:buffer";
import * as types from "node:util/types";

const TESTS = Object.entries({
  Map: types.isMap,
  Set: types.isSet,
  Date: types.isDate,
  RegExp: types.isRegExp,
  Error: Error.isError,
  ArrayBuffer: types.isAnyArrayBuffer,
  ArrayBufferView: ArrayBuffer.isView,
  "boxed primitive": types.isBoxedPrimitive,
  WeakMap: types.isWeakMap,
  WeakSet: types.isWeakSet,
  Promise: types.isPromise,
  Generator: types.isGeneratorObject,
  "Map Iterator": types.isMapIterator,
  "Set Iterator": types.isSetIterator,
  External: types.isExternal,
});

/** Recognizes only the classes that node:util can test for. */
export function nativeClassOf(object: object): string | null {
  return TESTS.find(([, test]) => test(object))?.[0] ?? null;
}

export function wrongReceiverTest(_method: unknown): (value: object) => boolean {
  return () => false;
}

/** Reading the global `Headers` loads the HTTP client, which takes longer than loading this package. */
export const isHeadersLazy: boolean = true;

let blobKeys: readonly symbol[] | undefined;

/** Slices and Blobs of files also have an own `constructor`. */
export function isBlobState(blob: Blob, key: string | symbol): boolean {
  if (typeof key === "string") return key === "constructor" && blob.constructor === NodeBlob;
  blobKeys ??= Object.getOwnPropertySymbols(new NodeFile([], ""));
  // Only the Blob of a file has the last one, and there may be no file to open.
  return blobKeys.includes(key) || (Symbol.keyFor(key) === undefined && key.description === "kNotCloneable");
}

let statsKeys: readonly symbol[] | undefined;

/**
 * Unique symbols hold the nanoseconds of `fs.Stats` in Node.js 26, and the names of never-indexed HTTP/2 headers. The
 * description only selects what to load, because the application's symbols may have the same.
 */
export function isRuntimeDetail(key: symbol): boolean {
  if (key.description === "sensitiveHeaders") return key === process.getBuiltinModule("node:http2").sensitiveHeaders;
  if (key.description?.endsWith("timeNs") !== true) return false;
  statsKeys ??= Object.getOwnPropertySymbols(process.getBuiltinModule("node:fs").statSync("/"));
  return statsKeys.includes(key);
}
