import { isUint8Array } from "node:util/types";
import { asInvalid, checkOptions } from "../base/arguments.ts";
import { checkArrayLike, DECODER_OPTION_NAMES, Decoder, type DecoderOptions } from "./decoder.ts";

/** The options of `decode`. */
export interface DecodeOptions extends DecoderOptions {
  /** The `buffers` filled by `encode`, or copies of them. Decoded typed arrays view this memory. Default: none. */
  buffers?: ArrayLike<ArrayBufferLike | Uint8Array>;
  /** The reference table that the message's indexes point into. Default: none. */
  references?: ArrayLike<unknown>;
}

const OPTION_NAMES = DECODER_OPTION_NAMES.extend<DecodeOptions>("decode", { buffers: 1, references: 1 });

let cachedDecoder: Decoder | null = null;

/**
 * Decodes a message.
 *
 * @throws DecodeError for an invalid message; TypeError if `bytes` is not a Uint8Array; InvalidArgumentError for an
 * invalid option.
 * @example `console.log(decode(encode(new Map([["a", 1n]])))); // Map(1) { "a" => 1n }`
 */
export function decode(bytes: Uint8Array, options?: DecodeOptions): unknown {
  if (!(bytes instanceof Uint8Array || isUint8Array(bytes)))
    throw asInvalid(new TypeError("decode() needs a Uint8Array; wrap other buffers in one"));
  if (options !== undefined && options !== null) {
    checkOptions(options, "{ buffers }", OPTION_NAMES, true);
    checkArrayLike(options.buffers, "buffers");
    checkArrayLike(options.references, "references");
    return new Decoder(options, true).decode(bytes, options.buffers, options.references);
  }
  cachedDecoder ??= new Decoder();
  return cachedDecoder.decode(bytes);
}
