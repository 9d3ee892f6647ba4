import { isArrayBuffer, isMap, isProxy, isSet } from "node:util/types";
import { isPlainObject } from "../../base/arguments.ts";
import { bufferOf } from "../../codec/tables/decoded-views.ts";

export function isBinary(value: unknown): value is ArrayBufferView | ArrayBuffer {
  return ArrayBuffer.isView(value) || isArrayBuffer(value);
}

/** An instance's properties may lead to the whole application, so only this many objects behind instances are searched. */
const MAX_BEHIND_INSTANCES = 1000;

/** Returns the buffers in the result of a lease's callback; null if it may have more than were found. It calls no getter. */
export function buffersIn(result: unknown): ArrayBufferLike[] | null {
  if (!isInspectable(result) || isWriteResult(result)) return [];
  const buffers: ArrayBufferLike[] = [];
  const isBehindInstance = new Map([[result, false]]);
  let budget = MAX_BEHIND_INSTANCES;
  for (const [container, isBehind] of isBehindInstance) {
    const isData = Array.isArray(container) || isPlainObject(container) || isMap(container) || isSet(container);
    if (isBehind && budget-- === 0) return null;
    for (const child of childrenOf(container)) {
      if (!isInspectable(child)) continue;
      if (isBinary(child)) buffers.push(bufferOf(child));
      else isBehindInstance.getOrInsert(child, isBehind || !isData);
    }
  }
  return buffers;
}

/** The result of `FileHandle.write` repeats its argument, which is no reason to keep the memory. */
function isWriteResult(result: object): boolean {
  return Object.hasOwn(result, "bytesWritten") && /^buffers?,bytesWritten$/.test(Object.keys(result).sort().join());
}

function isInspectable(value: unknown): value is object {
  return typeof value === "object" && value !== null && !isProxy(value);
}

function childrenOf(container: object): Iterable<unknown> {
  if (Array.isArray(container) || isSet(container)) return container;
  if (isMap(container)) return [...container.keys(), ...container.values()];
  if (isBinary(container)) return [];
  return Object.keys(container).map(key => Object.getOwnPropertyDescriptor(container, key)?.value);
}
