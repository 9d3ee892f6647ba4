import { checkOptions } from "../base/arguments.ts";
import { Decoder, type DecoderOptions } from "./decoder.ts";

/**
 * The options of `decode`.
 *
 * @example `decode(bytes, { maxDepth: 100, maxElements: 1_000_000 });`
 */
export interface DecodeOptions extends DecoderOptions {
  /**
   * The `buffers` of `encode`, or copies of them, as ArrayBuffers or Uint8Arrays. The decoded typed arrays are views of them. Default: none.
   */
  buffers?: ArrayLike<ArrayBufferLike | Uint8Array>;
  /** The references, by the indexes in the message. Default: none. */
  references?: ArrayLike<unknown>;
  /** The `shared` list of `encode`. Default: none. */
  shared?: ArrayLike<SharedArrayBuffer>;
}

let spare: Decoder | null = null;

/**
 * Decodes a message.
 *
 * @throws DecodeError if the bytes are not a valid message; TypeError if they are not a Uint8Array; InvalidArgumentError for a wrong option.
 * @example `console.log(decode(encode(new Map([["a", 1n]])))); // Map(1) { "a" => 1n }`
 */
export function decode(bytes: Uint8Array, options?: DecodeOptions): unknown {
  if (!(bytes instanceof Uint8Array)) throw new TypeError("decode() needs a Uint8Array: wrap other memory in one");
  if (options !== undefined && options !== null) {
    checkOptions(options, "{ buffers }");
    return new Decoder(options).decode(bytes, options.buffers, options.references);
  }
  const decoder = spare ?? new Decoder();
  spare = null;
  try {
    return decoder.decode(bytes);
  } finally {
    spare = decoder;
  }
}
