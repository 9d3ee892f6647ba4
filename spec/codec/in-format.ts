import { Encoder, type EncoderOptions } from "../../src/codec/index.ts";
import type { MessageFormat } from "../../src/codec/wire/header.ts";

/** Like `encode`, in `format` at most. The encoder falls back to format 1 for some values, and stored data has it. */
export function encodeIn(format: MessageFormat, value: unknown, options?: EncoderOptions): Uint8Array<ArrayBuffer> {
  const encoder = new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY, ...options });
  encoder.format = format;
  return encoder.encode(value);
}
