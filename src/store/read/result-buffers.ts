import { isArrayBuffer, isMap, isProxy, isSet } from "node:util/types";
import { isPlainObject } from "../../base/arguments.ts";
import { bufferOf } from "../../codec/tables/decoded-views.ts";

export function isBinary(value: unknown): value is ArrayBufferView | ArrayBuffer {
  return ArrayBuffer.isView(value) || isArrayBuffer(value);
}

/**
 * Adds the buffers in the result of a lease's callback to `found`. It calls no getter. Of a class instance, such as a
 * Tensor, only the own arrays count, because its other properties may lead to the whole application.
 */
export function buffersIn(result: unknown, found?: Set<ArrayBufferLike>): Set<ArrayBufferLike> | undefined {
  // The result of `FileHandle.write` repeats its argument, which is no reason to keep the memory.
  if (!isInspectable(result) || Object.hasOwn(result, "bytesWritten")) return found;
  const buffers = found ?? new Set();
  const containers = new Set([result]);
  for (const container of containers) {
    const isData = Array.isArray(container) || isPlainObject(container) || isMap(container) || isSet(container);
    for (const child of childrenOf(container)) {
      if (!isInspectable(child)) continue;
      if (isBinary(child)) buffers.add(bufferOf(child));
      else if (isData) containers.add(child);
    }
  }
  return buffers;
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
