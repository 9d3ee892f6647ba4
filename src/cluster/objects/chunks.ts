import { CHUNK_BYTES } from "../../native/layout.ts";

/** Splits a multi-part payload into chunks. Only chunks that span two or more parts are copied. */
export function* chunksOf(parts: readonly Uint8Array[], from = 0, size = CHUNK_BYTES): Generator<Uint8Array, void> {
  let part = 0;
  let at = from;
  while (part < parts.length && at >= parts[part]!.length) at -= parts[part++]!.length;
  while (part < parts.length) {
    const current = parts[part]!;
    if (current.length - at >= size || part === parts.length - 1) {
      const end = Math.min(current.length, at + size);
      if (end > at) yield current.subarray(at, end);
      at = end;
      if (at === current.length) {
        part++;
        at = 0;
      }
      continue;
    }
    const chunk = new Uint8Array(size);
    let filled = 0;
    while (filled < size && part < parts.length) {
      const piece = parts[part]!.subarray(at, at + size - filled);
      chunk.set(piece, filled);
      filled += piece.length;
      at += piece.length;
      if (at === parts[part]!.length) {
        part++;
        at = 0;
      }
    }
    yield chunk.subarray(0, filled);
  }
}
