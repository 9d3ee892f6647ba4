import { decode, Encoder } from "../codec/index.ts";

/** Maximum size of a message between nodes. */
export const MAX_MESSAGE_BYTES = 64 * 1024 * 1024;

/** A peer may be faulty, so messages cannot contain code, and their depth and element count are limited. */
const LIMITS = { maxDepth: 32, maxElements: 4_000_000, code: false } as const;

const EMPTY = new Uint8Array(0);

const encoder = new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });
// The login compares releases, so it needs a format that all of them read.
encoder.format = 1;

/** Encodes a message for another node. @throws EncodeError; RangeError if the message is too large */
export function encodeMessage(message: unknown): Uint8Array {
  return message === undefined ? EMPTY : checkSize(encoder.encode(message));
}

const scratch = new Uint8Array(4096);

/** Like `encodeMessage`, but faster because it reuses a buffer. The bytes are valid only until the next call. */
export function encodeToScratch(message: unknown): Uint8Array {
  if (message === undefined) return EMPTY;
  const encoded = encoder.encodeIntoOwn(message, scratch);
  return checkSize(typeof encoded === "number" ? scratch.subarray(0, encoded) : encoded);
}

function checkSize(bytes: Uint8Array): Uint8Array {
  if (bytes.length > MAX_MESSAGE_BYTES) throw new RangeError(`a message of ${bytes.length} bytes is too large`);
  return bytes;
}

/** @throws DecodeError */
export function decodeMessage(bytes: Uint8Array): unknown {
  return bytes.length === 0 ? undefined : decode(bytes, LIMITS);
}
