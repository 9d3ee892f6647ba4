// Format 3: the envelope around a stored message that has parts, is a part, or contains collections of version 2.
// docs/internals/format.md specifies it.

import * as c from "./constants.ts";
import { DecodeError } from "./errors.ts";
import { versionOffset } from "./header.ts";

const IS_PART = 1;
/** The extension's header, the version, the flags and the number of parts. */
const FIXED_BYTES = 12;

export interface Envelope {
  /** The indexes of the references that a reader must replace with the values of their objects. */
  readonly parts: readonly number[];
  /** The offset of the enclosed message, which has format 1 or 2. */
  readonly start: number;
}

/** Returns a copy of a message in an envelope. */
export function enclose(message: Uint8Array, parts: readonly number[], asPart = false): Uint8Array<ArrayBuffer> {
  const start = FIXED_BYTES + 4 * parts.length;
  const bytes = new Uint8Array(start + message.length);
  const view = new DataView(bytes.buffer);
  bytes.set([c.EXT32, 0, 0, 0, 0, c.EXT_GRAPH, c.ENVELOPE_FORMAT, asPart ? IS_PART : 0]);
  view.setUint32(1, bytes.length - 6);
  view.setUint32(8, parts.length);
  for (const [i, index] of parts.entries()) view.setUint32(FIXED_BYTES + 4 * i, index);
  bytes.set(message, start);
  return bytes;
}

/** Whether a message's envelope marks it as a part. Safe to call on a message that has not been validated. */
export function isPart(message: Uint8Array): boolean {
  return versionOffset(message, 0, message.length) === 6 && message[6] === c.ENVELOPE_FORMAT && message[7] === IS_PART;
}

/** Reads the envelope of the message in `bytes[start, end)`, if it has one. @throws DecodeError */
export function envelopeOf(bytes: Uint8Array, start = 0, end = bytes.length): Envelope | undefined {
  const at = versionOffset(bytes, start, end);
  if (at < 0 || bytes[at] !== c.ENVELOPE_FORMAT) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + start, end - start);
  const isWhole = at === start + 6 && view.byteLength > FIXED_BYTES && view.getUint32(1) === view.byteLength - 6;
  const count = isWhole ? view.getUint32(8) : 0;
  if (!isWhole || FIXED_BYTES + 4 * count >= view.byteLength)
    throw new DecodeError("the envelope of format 3 is truncated or has the wrong size", 0, "$");
  const flags = bytes[at + 1]!;
  if (flags > IS_PART) throw new DecodeError(`unknown envelope flags ${flags}`, 7, "$");
  const parts = Array.from({ length: count }, (_, i) => view.getUint32(FIXED_BYTES + 4 * i));
  return { parts, start: start + FIXED_BYTES + 4 * count };
}
