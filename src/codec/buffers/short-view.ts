import { ELEMENT_BYTES, KIND_FLOAT64, KIND_INT32, KIND_UINT8, TYPED_ARRAYS } from "./typed-array.ts";

/** Maximum size for `shortView`. For larger views, copying into a new ArrayBuffer is at least as fast. */
const MAX_BYTES = 64;

type Elements = Record<number, number | bigint> & ArrayBufferView;

const scratch = new Uint8Array(MAX_BYTES);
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
  if (bytes > MAX_BYTES) return null;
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
