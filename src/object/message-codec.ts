import { Decoder, Encoder } from "../codec/index.ts";
import type { EncodedValue } from "./item.ts";
import type { ObjectRef } from "./ref.ts";

/** A pass-through encoder for values that are already an `EncodedValue`. */
export class MessageEncoder extends Encoder {
  override encode(value: unknown): Uint8Array<ArrayBuffer> {
    const { inband, buffers, references } = value as EncodedValue;
    for (const buffer of buffers) this.buffers.push(buffer);
    for (const reference of references) this.references.push(reference);
    return inband as Uint8Array<ArrayBuffer>;
  }

  override encodeIntoOwn(value: unknown): Uint8Array<ArrayBuffer> {
    return this.encode(value);
  }
}

/** A pass-through decoder that returns the `EncodedValue` itself. */
export class MessageDecoder extends Decoder {
  override decodeFrom(
    source: Uint8Array,
    start: number,
    end: number,
    buffers: ArrayLike<ArrayBufferLike | Uint8Array> | null,
    references: ArrayLike<unknown> | null,
  ): EncodedValue {
    return messageOf(source.slice(start, end), buffers ?? [], references ?? []);
  }
}

export function messageOf(
  inband: Uint8Array,
  buffers: ArrayLike<ArrayBufferLike | Uint8Array>,
  references: ArrayLike<unknown>,
): EncodedValue {
  return {
    inband,
    buffers: Array.from(buffers, buffer => (buffer instanceof Uint8Array ? buffer : new Uint8Array(buffer))),
    references: Array.from(references) as ObjectRef[],
  };
}
