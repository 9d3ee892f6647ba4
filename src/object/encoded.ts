import { isPlainObject } from "../codec/registry/select.ts";
import { type Weak, weakRef } from "../runtime/collector/collector.ts";
import type { EncodedValue, ValueHome } from "./item.ts";
import type { ObjectRef } from "./ref.ts";

const NONE: never[] = [];

/** A value that is encoded already. Every put accepts it in place of the value. */
export class Encoded implements EncodedValue {
  readonly inband: Uint8Array;
  readonly buffers: readonly Uint8Array[];
  readonly references: readonly ObjectRef[];
  readonly parts?: readonly ObjectRef[];
  readonly home: ValueHome | undefined;

  constructor({ inband, buffers, references, parts, home }: EncodedValue) {
    this.inband = inband;
    this.buffers = buffers;
    this.references = references;
    this.parts = parts;
    this.home = home;
  }
}

/**
 * An encoded value that owns its bytes, refs and parts, so the caller may mutate the original, dispose of its refs and
 * end its leases. It copies large buffers, so it is used only when a put is deferred.
 */
export class EncodedCopy extends Encoded implements Disposable {
  /** Keeps the objects that the value refers to alive. */
  readonly retained: readonly ObjectRef[];

  constructor({ inband, buffers, references, parts, home }: EncodedValue) {
    const copies = buffers.length === 0 ? buffers : buffers.map(privateCopy);
    const value = { inband: inband.slice(), buffers: copies, references, parts, home };
    const retained = home?.own(value) ?? NONE;
    super(value);
    this.retained = retained;
  }

  [Symbol.dispose](): void {
    for (const ref of this.retained) ref[Symbol.dispose]();
  }
}

/** Whether two encodings have the same bytes and refs. */
export function isSameEncoding(a: EncodedValue, b: EncodedValue): boolean {
  return (
    Buffer.compare(a.inband, b.inband) === 0 &&
    a.buffers.length === b.buffers.length &&
    a.buffers.every((bytes, i) => Buffer.compare(bytes, b.buffers[i]!) === 0) &&
    a.references.length === b.references.length &&
    a.references.every((ref, i) => ref === b.references[i])
  );
}

/** A value whose state was recorded for a deferred put, in which it is encoded as part of a larger value. */
export interface Preserved {
  /** The size of the recorded state in bytes, or 0 if it was not encoded. */
  readonly bytes: number;
  /**
   * Returns the original value if it is unchanged, and otherwise a clone of its earlier state (see `Cloner`). The
   * original is preferred because cloning would duplicate objects that it shares with the rest of the enclosing value.
   * Encode the result at once: its refs and parts are retained only until the next microtask.
   */
  restore(): unknown;
}

/** Whether a value can neither change nor be released, so that it needs no copy. */
export function isImmutable(value: unknown): boolean {
  return typeof value === "object" ? value === null : typeof value !== "function";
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
