import { BufferList } from "./buffers/buffer-list.ts";
import type { Name } from "./classes/callable.ts";
import { OpaqueName, type OpaqueValue } from "./classes/opaque.ts";
import { Decoder } from "./decoder.ts";
import { Encoder } from "./encoder.ts";
import type { Composite } from "./extension.ts";
import { keepFields } from "./types/instance.ts";
import { opaqueValueOf } from "./types/opaque.ts";
import * as c from "./wire/constants.ts";
import { EncodeError } from "./wire/errors.ts";

/** The composites that only hold other values. Creating them runs no code and loses nothing. */
const CONTAINERS: ReadonlySet<number> = new Set([
  c.EXT_MAP,
  c.EXT_SET,
  c.EXT_NULL_OBJECT,
  c.EXT_SPARSE_ARRAY,
  c.EXT_WITH_EXTRAS,
]);

/** The factor by which the output's memory exceeds the input, and by which it grows if that is not enough. */
const GROWTH = 16;

/** By default, a result may have this size, or `GROWTH` times that of its input. */
const MAX_BYTES = 2 ** 30;

/** A message with the tables that it refers to. Only the number of references matters. */
export interface StoredMessage {
  readonly inband: Uint8Array;
  readonly buffers: readonly Uint8Array[];
  readonly references: { readonly length: number };
}

/** Leaves everything but containers and binary data opaque, so it needs no classes and evaluates no code. */
export class InertDecoder extends Decoder {
  constructor() {
    super({ code: true, unknown: "keep", maxResizable: Number.POSITIVE_INFINITY });
  }

  override resolve({ name, module }: Name): unknown {
    return new OpaqueName(name, module);
  }

  override create(type: Composite, fields: readonly unknown[], slot: number, at: number): object {
    if (CONTAINERS.has(type.code)) return super.create(type, fields, slot, at);
    const value = opaqueValueOf(type);
    if (slot >= 0) this.settle(slot, value);
    return value;
  }

  override fill(type: Composite, object: object, fields: readonly unknown[], at: number): object {
    if (CONTAINERS.has(type.code)) return super.fill(type, object, fields, at);
    keepFields(object as OpaqueValue, fields);
    return object;
  }
}

/**
 * Rewrites a message in format 1, for readers that know no other. The result refers to the same buffers and references
 * by the same indexes, and is the same on every machine.
 *
 * @throws DecodeError if the message is invalid; EncodeError if the result would exceed `maxBytes`
 */
export function toFormat1(
  { inband, buffers, references }: StoredMessage,
  maxBytes = Math.max(MAX_BYTES, GROWTH * inband.length),
): Uint8Array<ArrayBuffer> {
  const placeholders = Array.from({ length: references.length }, (_, index) => ({ [c.REFERENCE_MARK]: true, index }));
  const value = new InertDecoder().decode(inband, buffers, placeholders);
  const outOfBand = new Set(buffers.map(({ buffer }) => buffer));
  const encoder = new Encoder({
    format: 1,
    bufferThreshold: buffers.reduce((min, { length }) => Math.min(min, length), Number.POSITIVE_INFINITY),
    bufferFilter: ({ buffer }) => outOfBand.has(buffer),
    references: { index: placeholder => (placeholder as { index: number }).index },
  });
  encoder.before = BufferList.of(buffers);
  const limit = Math.min(maxBytes, c.MAX_MESSAGE_BYTES);
  // Format 1 repeats keys and strings, so its size is not proportional to the input. A fixed target bounds it.
  for (let size = inband.length; size < limit; ) {
    size = Math.min(size * GROWTH, limit);
    const target = new Uint8Array(size);
    const length = encoder.encodeInto(value, target);
    if (encoder.buffers.length > 0) throw new EncodeError("format 1 would need other out-of-band buffers", "$");
    if (length >= 0) return target.slice(0, length);
  }
  throw new EncodeError(`the value takes more than ${limit} bytes in format 1; upgrade its reader, or split it`, "$");
}
