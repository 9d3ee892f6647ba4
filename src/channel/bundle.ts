/** Small messages that are sent together share one object: a MessagePack byte array (bin 16). Failures use it too. */
import type { EncodedValue } from "../object/item.ts";

/** The size of the array's header, which the offsets of messages include. */
export const BUNDLE_HEAD_BYTES = 3;

/** Encodes the concatenation of `chunks`, which must be shorter than 64 KiB. */
export function bundleOf(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  return Buffer.concat([Uint8Array.of(0xc5, bytes >> 8, bytes), ...chunks]);
}

/** Returns the array of a bundle that was read from a store, which may have been opened with `openMessages`. */
export function contentsOf(bundle: unknown): Uint8Array {
  return bundle instanceof Uint8Array ? bundle : (bundle as EncodedValue).inband.subarray(BUNDLE_HEAD_BYTES);
}
