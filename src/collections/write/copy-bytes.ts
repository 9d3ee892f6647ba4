/** Bytes, and a view of the same range. */
export interface Memory {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/** Up to this size, a loop is faster than creating a view for a native copy. */
const MAX_LOOPED_BYTES = 256;

export function copyBytes(source: Memory, from: number, target: Memory, to: number, size: number): void {
  if (size > MAX_LOOPED_BYTES) {
    target.bytes.set(source.bytes.subarray(from, from + size), to);
    return;
  }
  let i = 0;
  for (; i + 4 <= size; i += 4) target.view.setInt32(to + i, source.view.getInt32(from + i, true), true);
  for (; i < size; i++) target.bytes[to + i] = source.bytes[from + i]!;
}
