import { isPlainObject } from "../codec/registry/select.ts";
import { type Weak, weakRef } from "../runtime/collector/collector.ts";
import type { EncodedValue } from "./item.ts";
import { isRef, type ObjectRef } from "./ref.ts";

/** A value that is encoded already. Every put accepts it in place of the value. */
export class Encoded implements EncodedValue {
  readonly inband: Uint8Array;
  readonly buffers: readonly Uint8Array[];
  readonly references: readonly ObjectRef[];
  readonly parts?: readonly ObjectRef[];

  constructor({ inband, buffers, references, parts }: EncodedValue) {
    this.inband = inband;
    this.buffers = buffers;
    this.references = references;
    this.parts = parts;
  }
}

/**
 * An encoded value that shares no memory with the original, so the caller may mutate the original. It copies large
 * buffers, so it is used only when a put is deferred. Parts are immutable, so they are not copied.
 */
export class Snapshot extends Encoded {
  constructor({ inband, buffers, references, parts }: EncodedValue) {
    super({
      inband: inband.slice(),
      buffers: buffers.length === 0 ? buffers : buffers.map(privateCopy),
      references,
      parts,
    });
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

/** A value whose state was recorded for a deferred put, in which it is encoded as part of a larger value. */
export interface Preserved {
  /** The size of the recorded state in bytes, or 0 if it was not encoded. */
  readonly bytes: number;
  /**
   * Returns the original value if it is unchanged, and otherwise a clone of its earlier state (see `Cloner`). The
   * original is preferred because cloning would duplicate objects that it shares with the rest of the enclosing value.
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

/** Maps each source buffer to the latest copy that `privateCopy` made of its bytes. */
const lastCopies = new WeakMap<ArrayBufferLike, Weak<Uint8Array>>();
const copies = new WeakSet<ArrayBufferLike>();

/**
 * Returns a copy that must not be modified. Calls with identical bytes share one copy, so that a thousand queued calls
 * with the same large argument don't need a thousand copies.
 */
export function privateCopy(bytes: Uint8Array): Uint8Array {
  if (copies.has(bytes.buffer)) return bytes;
  const last = lastCopies.get(bytes.buffer)?.deref();
  if (last?.length === bytes.length && Buffer.compare(last, bytes) === 0) return last;
  const copy = new Uint8Array(bytes);
  copies.add(copy.buffer);
  lastCopies.set(bytes.buffer, weakRef(copy));
  return copy;
}
