import { AUTOMATIC_PREFIX } from "../codec/automatic/name.ts";
import { Decoder } from "../codec/index.ts";
import { SharedList, SharedMap } from "../collections/index.ts";

/**
 * Decodes a message from outside, to store its value. Instances stay opaque, because this process lacks the application's
 * classes. With a `refusal`, which advises how to allow them, the message can't choose classes by automatic names.
 *
 * @throws DecodeError
 */
export function readEncoded(body: Uint8Array, refusal?: string): unknown {
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length);
  const mayHaveNames =
    refusal !== undefined && (bytes.includes(AUTOMATIC_PREFIX) || bytes.includes(AUTOMATIC_PREFIX, 0, "utf16le"));
  return new Decoder({ unknown: "keep", refusal, rebuild: mayHaveNames ? rebuild : undefined }, true).decode(body);
}

/** Passes the entries of a collection through the decoder. They would otherwise be stored as they are. */
function rebuild(value: object): object {
  if (value instanceof SharedMap) return SharedMap.from(value, { sorted: value.sorted });
  return value instanceof SharedList ? SharedList.from(value) : value;
}
