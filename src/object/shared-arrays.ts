import { isTypedArray } from "node:util/types";
import { deepFreeze, hasOwnClass } from "../codec/registry/freeze.ts";
import { bufferOf, type DecodedViews } from "../codec/tables/decoded-views.ts";
import { retainBytes } from "../native/views.ts";
import { GUARDS_IO } from "../runtime/core/ffi.ts";
import { now } from "../runtime/time/clock.ts";
import { BUFFER_THRESHOLD } from "./object-encoder.ts";

/** V8 keeps arrays up to this size in its heap, and a buffer for each would multiply their memory. */
const MAX_IN_HEAP_BYTES = 64;
/** Bun can retain only leased bytes. */
const MIN_RETAINED_BYTES = GUARDS_IO ? BUFFER_THRESHOLD : MAX_IN_HEAP_BYTES + 1;
/** Checking this many arrays costs about as much as reading the clock. */
const ALWAYS_CHECKED = 16;
/** Ten times the cost of checking one array, which limits the checks to a tenth of the thread's time. */
const PAUSE_MS_PER_ARRAY = 0.00002;
/** Cap on the unused time allowance that accumulates. It allows bursts: only a busy loop over many arrays skips checks. */
const MAX_CREDIT_MS = 200;

/** A decoded value that several callers share. */
export interface SharedValue {
  readonly value: unknown;
  readonly arrays?: SharedArrays | undefined;
  /** Call once `value` will not be read again. */
  release?(): void;
}

/** Freezes the value of a `Current`. Instances are spared, because many libraries write to theirs during a query. */
export function shareValue(value: unknown, views: DecodedViews): SharedValue {
  return { value: deepFreeze(value, hasOwnClass), arrays: SharedArrays.of(views) };
}

/** The arrays in a value that several callers share. Any of them may transfer one, which empties it for all. */
export class SharedArrays {
  readonly #views: readonly Uint8Array[];
  #dueAt = -Infinity;

  private constructor(views: readonly Uint8Array[]) {
    this.#views = views;
  }

  /** Returns undefined if the value exposes no non-empty arrays. */
  static of(decoded: DecodedViews): SharedArrays | undefined {
    const views: Uint8Array[] = [];
    for (const array of decoded.visible()) {
      // A deserializer may have transferred it already, and `byteLength` of such a DataView throws.
      if ((isTypedArray(array) ? array : bufferOf(array)).byteLength === 0) continue;
      // One caller's transfer must not free the bytes that another's I/O or native code is using.
      if (array.byteLength >= MIN_RETAINED_BYTES) retainBytes(bufferOf(array) as ArrayBuffer);
      views.push(isTypedArray(array) ? (array as Uint8Array) : new Uint8Array(bufferOf(array)));
    }
    return views.length === 0 ? undefined : new SharedArrays(views);
  }

  /** Whether any of the arrays was transferred, in which case the value must be decoded again. */
  get isBroken(): boolean {
    const views = this.#views;
    if (views.length > ALWAYS_CHECKED && !this.#isDue()) return false;
    for (let i = 0; i < views.length; i++) if (views[i]!.length === 0) return true;
    return false;
  }

  #isDue(): boolean {
    const time = now();
    if (time < this.#dueAt) return false;
    this.#dueAt = Math.max(this.#dueAt, time - MAX_CREDIT_MS) + this.#views.length * PAUSE_MS_PER_ARRAY;
    return true;
  }
}
