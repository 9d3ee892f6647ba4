/** A buffer out of band that is part of a larger ArrayBuffer. It can become a view, but not an ArrayBuffer. */
export class BufferPart {
  constructor(readonly bytes: Uint8Array) {}

  get byteLength(): number {
    return this.bytes.byteLength;
  }
}
