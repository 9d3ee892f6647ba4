import * as types from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import { engineClass, getterOf } from "../classes/intrinsics.ts";
import { canGrow, lengthOfAnyBuffer, lengthOfBuffer, maxLengthOfBuffer } from "./buffer-fields.ts";

interface ViewConstructor {
  readonly name: string;
  readonly prototype: object;
  new (buffer: ArrayBuffer, byteOffset: number, length?: number): ArrayBufferView;
}

const NAMES = "Int8 Uint8 Uint8Clamped Int16 Uint16 Int32 Uint32 Float16 Float32 Float64 BigInt64 BigUint64"
  .split(" ")
  .map(element => `${element}Array`);

export const TYPED_ARRAYS: readonly ViewConstructor[] = NAMES.map(engineClass<ViewConstructor>);

/** The view classes. A class's index is its "kind", which is part of the wire format, so only append. */
const CONSTRUCTORS: readonly ViewConstructor[] = [...TYPED_ARRAYS, engineClass<ViewConstructor>("DataView")];

export const KIND_INT8 = 0;
export const KIND_UINT8 = 1;
export const KIND_INT16 = 3;
export const KIND_UINT16 = 4;
export const KIND_INT32 = 5;
export const KIND_UINT32 = 6;
const KIND_FLOAT32 = 8;
export const KIND_FLOAT64 = 9;
const KIND_BUFFER = 13;

/** Element size in bytes for each kind of view. */
export const ELEMENT_BYTES: readonly number[] = [1, 1, 1, 2, 2, 4, 4, 2, 4, 8, 8, 8, 1, 1];

const kinds = new Map<object, number>(CONSTRUCTORS.map((type, kind) => [type.prototype, kind]));
kinds.set(Buffer.prototype, KIND_BUFFER);

export const VIEW_PROTOTYPES: readonly object[] = [...kinds.keys()];

/** Returns the view kind for a prototype, or -1. */
export function kindOfPrototype(prototype: object): number {
  return kinds.get(prototype) ?? -1;
}

/** For each kind of view, a type check that ignores the prototype. */
const IS_KIND: readonly ((value: unknown) => boolean)[] = [
  ...NAMES.map(name => Reflect.get(types, `is${name}`)),
  types.isDataView,
  types.isUint8Array,
];

/**
 * Returns the kind of a view, which may be a subclass instance.
 *
 * @throws TypeError if it is not a view, or its prototype belongs to a different kind.
 */
export function viewKind(view: object): number {
  const kind = kindOfClass(view);
  if (!IS_KIND[kind]!(view)) throw new TypeError("the view's prototype doesn't match its type");
  return kind;
}

function kindOfClass(view: object): number {
  for (let at = Object.getPrototypeOf(view); at !== null; at = Object.getPrototypeOf(at)) {
    const kind = kinds.get(at);
    if (kind !== undefined) return kind;
  }
  // No known prototype is in the chain, as for a view from another realm, so test its internal slots.
  const kind = IS_KIND.findIndex(is => is(view));
  if (kind < 0) throw new TypeError("not a view");
  return kind;
}

/** Checks a view's kind by its internal slots, ignoring its prototype. */
export function isOfKind(view: object, kind: number): boolean {
  return IS_KIND[kind]!(view);
}

/** Returns the class name of a kind, for error messages. */
export function viewName(kind: number): string {
  return kind === KIND_BUFFER ? "Buffer" : (CONSTRUCTORS[kind]?.name ?? `view of kind ${kind}`);
}

/**
 * Creates a view of `length` elements. The `switch` lets the JIT inline the most common constructors.
 *
 * @throws RangeError if it does not fit the buffer; the decoder checks that first.
 */
export function makeView(kind: number, buffer: ArrayBuffer, byteOffset: number, length: number): ArrayBufferView {
  switch (kind) {
    case KIND_UINT8:
      return new Uint8Array(buffer, byteOffset, length);
    case KIND_FLOAT64:
      return new Float64Array(buffer, byteOffset, length);
    case KIND_FLOAT32:
      return new Float32Array(buffer, byteOffset, length);
    case KIND_INT32:
      return new Int32Array(buffer, byteOffset, length);
    case KIND_BUFFER:
      return Buffer.from(buffer, byteOffset, length);
    default:
      return new (CONSTRUCTORS[kind] as ViewConstructor)(buffer, byteOffset, length);
  }
}

/** Creates a view that starts at `byteOffset` and tracks the buffer's length. */
export function makeTrackingView(kind: number, buffer: ArrayBuffer, byteOffset: number): ArrayBufferView {
  if (kind !== KIND_BUFFER) return new (CONSTRUCTORS[kind] as ViewConstructor)(buffer, byteOffset);
  return Object.setPrototypeOf(new Uint8Array(buffer, byteOffset), Buffer.prototype) as Buffer;
}

type Field<Value> = (this: ArrayBufferView) => Value;

const FIELDS = [Uint8Array.prototype, DataView.prototype].map(prototype => ({
  buffer: getterOf(prototype, "buffer") as Field<ArrayBufferLike>,
  byteOffset: getterOf(prototype, "byteOffset") as Field<number>,
  byteLength: getterOf(prototype, "byteLength") as Field<number>,
}));

/** Returns a view's buffer and byte range, bypassing any overridden getters. */
export function viewRange(view: ArrayBufferView): { buffer: ArrayBufferLike; byteOffset: number; byteLength: number } {
  const { buffer, byteOffset, byteLength } = FIELDS[types.isDataView(view) ? 1 : 0]!;
  return { buffer: buffer.call(view), byteOffset: byteOffset.call(view), byteLength: byteLength.call(view) };
}

// Helpers for views on resizable buffers. No API reports whether a view tracks its buffer's length.

const keysOf = Uint8Array.prototype.keys as (this: ArrayBufferView) => unknown;

/** Whether a view's buffer has shrunk below the view's range. */
export function isOutOfBounds(view: ArrayBufferView): boolean {
  return attempt(() => (types.isDataView(view) ? viewRange(view) : keysOf.call(view))) === undefined;
}

/**
 * Whether a view's length follows its buffer's. If the view reaches the end of the buffer, this resizes a copy to find
 * out. A growable SharedArrayBuffer can't be copied, so a view that reaches its end is assumed to follow it.
 */
export function tracksLength(view: ArrayBufferView): boolean {
  const { buffer, byteOffset, byteLength } = viewRange(view);
  const elementBytes = ELEMENT_BYTES[viewKind(view)]!;
  if (!canGrow(buffer) || byteOffset + byteLength + elementBytes <= lengthOfAnyBuffer(buffer)) return false;
  if (!types.isArrayBuffer(buffer)) return true;
  const copy = structuredClone(view);
  const copied = viewRange(copy).buffer as ArrayBuffer;
  const longer = lengthOfBuffer(copied) + elementBytes;
  if (longer <= maxLengthOfBuffer(copied)) {
    copied.resize(longer);
    return viewRange(copy).byteLength > byteLength;
  }
  // The copy can't grow, so shrink it to the view's start. Only a length-tracking view stays in bounds.
  copied.resize(byteOffset);
  return !isOutOfBounds(copy) && byteLength > 0;
}

/** Returns an equivalent view of the same memory, without a subclass or own properties. */
export function bareView(view: ArrayBufferView): ArrayBufferView {
  const { buffer, byteOffset, byteLength } = viewRange(view);
  const kind = viewKind(view);
  if (canGrow(buffer) && tracksLength(view)) return makeTrackingView(kind, buffer as ArrayBuffer, byteOffset);
  return makeView(kind, buffer as ArrayBuffer, byteOffset, byteLength / ELEMENT_BYTES[kind]!);
}

/** Maximum size for `shortView`. For larger views, copying into a new ArrayBuffer is at least as fast. */
const MAX_SHORT_BYTES = 64;

type Elements = Record<number, number | bigint> & ArrayBufferView;

const scratch = new Uint8Array(MAX_SHORT_BYTES);
/** A view of `scratch` for each typed array kind. */
const SCRATCH_VIEWS = TYPED_ARRAYS.map(type => new type(scratch.buffer, 0) as unknown as Elements);
const float64 = new Float64Array(scratch.buffer);
const int32 = new Int32Array(scratch.buffer);

/**
 * Copies a few bytes of `source` into a new typed array. Returns null if the caller must copy them itself. Setting the
 * elements one by one avoids creating an ArrayBuffer, which is 10 times slower.
 */
export function shortView(kind: number, source: Uint8Array, start: number, length: number): ArrayBufferView | null {
  if (kind >= TYPED_ARRAYS.length) return null;
  const bytes = length * ELEMENT_BYTES[kind]!;
  if (bytes > MAX_SHORT_BYTES) return null;
  if (kind === KIND_UINT8) return copyInto(new Uint8Array(length), source, start);
  for (let i = 0; i < bytes; i++) scratch[i] = source[start + i]!;
  if (kind === KIND_FLOAT64) return fillFloats(new Float64Array(length));
  if (kind === KIND_INT32) return fillIntegers(new Int32Array(length));
  const type = TYPED_ARRAYS[kind] as unknown as new (length: number) => Elements;
  return fill(new type(length), SCRATCH_VIEWS[kind]!, length);
}

function copyInto(view: Uint8Array, source: Uint8Array, start: number): Uint8Array {
  for (let i = 0; i < view.length; i++) view[i] = source[start + i]!;
  return view;
}

// Fills `view` from the scratch buffer. Returns null on a NaN, because assigning a NaN may change its bits.
function fillFloats(view: Float64Array): Float64Array | null {
  for (let i = 0; i < view.length; i++) {
    const element = float64[i]!;
    if (Number.isNaN(element)) return null;
    view[i] = element;
  }
  return view;
}

function fillIntegers(view: Int32Array): Int32Array {
  for (let i = 0; i < view.length; i++) view[i] = int32[i]!;
  return view;
}

function fill(view: Elements, elements: Elements, length: number): ArrayBufferView | null {
  for (let i = 0; i < length; i++) {
    const element = elements[i]!;
    if (Number.isNaN(element)) return null;
    view[i] = element;
  }
  return view;
}
