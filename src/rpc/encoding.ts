import { decode, Encoder, encode } from "../codec/index.ts";

/** The greatest size of a message between nodes. */
export const MAX_MESSAGE_BYTES = 64 * 1024 * 1024;

/** A message is data. It never contains code, and its depth is bounded, because a peer may be damaged. */
const LIMITS = { maxDepth: 32, maxElements: 4_000_000, code: false } as const;

const NOTHING = new Uint8Array(0);

/** @throws EncodeError; RangeError if the message is too large */
export function encodeMessage(message: unknown): Uint8Array {
  return message === undefined ? NOTHING : checked(encode(message));
}

const encoder = new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });
const first = new Uint8Array(4096);

/** As `encodeMessage`, but the bytes are only valid until the next call. New memory costs more than the encoding. */
export function encodeToScratch(message: unknown): Uint8Array {
  if (message === undefined) return NOTHING;
  const encoded = encoder.encodeIntoOwn(message, first);
  return checked(typeof encoded === "number" ? first.subarray(0, encoded) : encoded);
}

function checked(bytes: Uint8Array): Uint8Array {
  if (bytes.length > MAX_MESSAGE_BYTES) throw new RangeError(`a message of ${bytes.length} bytes is too large`);
  return bytes;
}

/** @throws DecodeError */
export function decodeMessage(bytes: Uint8Array): unknown {
  return bytes.length === 0 ? undefined : decode(bytes, LIMITS);
}
