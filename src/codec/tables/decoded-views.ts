import type { ViewFields } from "../classes/serializers.ts";

/** Records the binary data that a decoder creates, for a store that shares a value or releases its memory. */
export class DecodedViews {
  /** Each typed array, DataView and ArrayBuffer. */
  readonly arrays: (ArrayBufferView | ArrayBuffer)[] = [];
  /** The results of the objects' `VIEW_FIELDS` methods. */
  readonly fields: ViewFields[] = [];
  /** Whether a builder or deserializer of the application has run. It may have done anything with the arrays. */
  ranUserCode = false;

  /** Returns the arrays that the application can reach. */
  visible(): (ArrayBufferView | ArrayBuffer)[] {
    if (this.fields.length === 0) return this.arrays;
    const hidden = new Set<object>(this.fields.flatMap(([, , views]) => views ?? []));
    return this.arrays.filter(array => !hidden.has(array));
  }

  /** Returns the buffers that only collections use. */
  hiddenBuffers(): Set<ArrayBufferLike> {
    const hidden = new Set(this.fields.flatMap(([, , views]) => views?.map(bufferOf) ?? []));
    // Release 0.4 could store a collection beside one of its own arrays, with one buffer for both.
    if (hidden.size > 0) for (const array of this.visible()) hidden.delete(bufferOf(array));
    return hidden;
  }
}

export function bufferOf(array: ArrayBufferView | ArrayBuffer): ArrayBufferLike {
  return ArrayBuffer.isView(array) ? array.buffer : array;
}
