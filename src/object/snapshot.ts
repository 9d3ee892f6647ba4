import { isPlainObject } from "../codec/registry/select.ts";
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

  constructor({ inband, buffers, references }: EncodedValue) {
    this.inband = inband.slice();
    this.buffers = buffers.length === 0 ? buffers : buffers.map(privateCopy);
    this.references = references;
  }

  /** Whether another encoding has the same bytes and refs. */
  equals({ inband, buffers, references }: EncodedValue): boolean {
    return (
      Buffer.compare(inband, this.inband) === 0 &&
      buffers.length === this.buffers.length &&
      buffers.every((bytes, i) => Buffer.compare(bytes, this.buffers[i]!) === 0) &&
      references.length === this.references.length &&
      references.every((ref, i) => ref === this.references[i])
    );
  }
}

/** A value that will be encoded as a part of another one. */
export interface Preserved {
  /** The size of its snapshot. */
  readonly bytes: number;
  /**
   * Returns the value itself if it has not changed, and otherwise a clone of its earlier state: see `Cloner`. Always using clones would
   * repeat an object that the parts share once for each part.
   */
  restore(): unknown;
}

/** Whether a value cannot change, so that it needs no snapshot. */
export function isImmutable(value: unknown): boolean {
  return typeof value === "object" ? value === null || isRef(value) : typeof value !== "function";
}

/** Copies a plain object whose properties are all primitives, which is several times faster than encoding it. */
export function flatCopyOf(value: unknown): object | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  if (Object.getPrototypeOf(value) !== Object.prototype || !isPlainObject(value)) return undefined;
  const copy: Record<string, unknown> = { ...value };
  for (const key in copy) if (Object(copy[key]) === copy[key]) return undefined;
  return copy;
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
