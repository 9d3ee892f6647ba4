import { AUTOMATIC_PREFIX } from "../codec/automatic/name.ts";
import { Decoder } from "../codec/index.ts";
import { SharedList, SharedMap } from "../collections/index.ts";

/** As bytes, because a search for a string in UTF-16 finds it only at even offsets. */
const PREFIXES = [Buffer.from(AUTOMATIC_PREFIX), Buffer.from(AUTOMATIC_PREFIX, "utf16le")];

/** The bytes of a nested collection count once for each level. Collections that share theirs could be exponential. */
const MAX_EXPANSION = 32;

/**
 * Decodes a message from outside, to store its value. Instances stay opaque, because this process lacks the application's
 * classes. With a `refusal`, which advises how to allow them, the message can't choose classes by automatic names.
 *
 * @throws DecodeError
 */
export function readEncoded(body: Uint8Array, refusal?: string): unknown {
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length);
  const mayHaveNames = refusal !== undefined && PREFIXES.some(prefix => bytes.includes(prefix));
  let bytesLeft = MAX_EXPANSION * body.length;
  // Passes the entries of a collection through the decoder. They would otherwise be stored as they are.
  const rebuild = (value: object): object => {
    if (!(value instanceof SharedMap || value instanceof SharedList)) return value;
    bytesLeft -= value.byteLength;
    if (bytesLeft < 0) throw new Error(`its collections repeat their bytes over ${MAX_EXPANSION} times; ${refusal}`);
    return value instanceof SharedMap ? SharedMap.from(value, { sorted: value.sorted }) : SharedList.from(value);
  };
  return new Decoder({ unknown: "keep", refusal, rebuild: mayHaveNames ? rebuild : undefined }, true).decode(body);
}
