/** Up to this size, a loop is faster than creating views for a native copy. */
const MAX_LOOPED_BYTES = 256;

export function copyBytes(source: DataView, from: number, target: DataView, to: number, size: number): void {
  if (size > MAX_LOOPED_BYTES) {
    bytesOf(target, to, size).set(bytesOf(source, from, size));
  } else if (size < 4) {
    for (let i = 0; i < size; i++) target.setUint8(to + i, source.getUint8(from + i));
  } else {
    const last = size - 4;
    for (let i = 0; i < last; i += 4) target.setInt32(to + i, source.getInt32(from + i, true), true);
    target.setInt32(to + last, source.getInt32(from + last, true), true);
  }
}

function bytesOf({ buffer, byteOffset }: DataView, start: number, size: number): Uint8Array {
  return new Uint8Array(buffer, byteOffset + start, size);
}
