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
