import type { EncodedValue } from "./item.ts";
import { isRef, type ObjectRef } from "./ref.ts";

/**
 * An encoded value that shares no memory with the original, so the program may change that. Every put accepts it in place of the value.
 * It costs a copy of the large buffers, so it is only for values that have to wait.
 */
export class Snapshot implements EncodedValue {
  readonly inband: Uint8Array;
  readonly buffers: readonly Uint8Array[];
  readonly references: readonly ObjectRef[];

  /** Takes over `inband`, and copies the buffers. */
  constructor({ inband, buffers, references }: EncodedValue) {
    this.inband = inband;
    this.buffers = buffers.length === 0 ? buffers : buffers.map(privateCopy);
    this.references = references;
  }
}

/** Whether a value cannot change, so that it needs no snapshot. */
export function isImmutable(value: unknown): boolean {
  return typeof value === "object" ? value === null || isRef(value) : typeof value !== "function";
}

/** The last copy that was taken from each buffer. */
const lastCopies = new WeakMap<ArrayBufferLike, WeakRef<Uint8Array>>();
const copies = new WeakSet<ArrayBufferLike>();

/**
 * Returns a copy that nobody writes to. Calls with the same bytes share one: otherwise a thousand waiting calls with the same large argument
 * would need a thousand times its memory.
 */
export function privateCopy(bytes: Uint8Array): Uint8Array {
  if (copies.has(bytes.buffer)) return bytes;
  const last = lastCopies.get(bytes.buffer)?.deref();
  if (last?.length === bytes.length && Buffer.compare(last, bytes) === 0) return last;
  const copy = new Uint8Array(bytes);
  copies.add(copy.buffer);
  lastCopies.set(bytes.buffer, new WeakRef(copy));
  return copy;
}
