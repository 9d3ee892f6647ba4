import { isUtf8 } from "node:buffer";

/** MessagePack's type byte for a string with a 32-bit length. */
const STR_32 = 0xdb;
const HEAD_BYTES = 5;

/** A long string, left as UTF-8 in the store so that the server can send it without decoding. */
export class LongText {
  readonly bytes: Uint8Array;

  /** `message` must satisfy `isSingleString`. */
  constructor(message: Uint8Array) {
    this.bytes = message.subarray(HEAD_BYTES);
  }

  static isSingleString(message: Uint8Array): boolean {
    if (message[0] !== STR_32 || message.length < HEAD_BYTES) return false;
    const length = new DataView(message.buffer, message.byteOffset).getUint32(1);
    return length === message.length - HEAD_BYTES && isUtf8(message.subarray(HEAD_BYTES));
  }

  toString(): string {
    return new TextDecoder("utf-8", { ignoreBOM: true }).decode(this.bytes);
  }
}

/** Returns at most the first `bytes` of a message that is one long string. */
export function startOfString(message: Uint8Array, bytes: number): string | undefined {
  if (message[0] !== STR_32) return undefined;
  return new TextDecoder().decode(message.subarray(HEAD_BYTES, HEAD_BYTES + bytes), { stream: true });
}

/** Placeholder for a value that would take the server too long to decode. */
export const LONG_MESSAGE: object = Object.freeze({});

/** Decoding and converting this many bytes takes some tens of milliseconds. */
export const LONG_MESSAGE_BYTES = 2 ** 18;

/** False for a value that is nearly all buffers, because the server sends those without copying them. */
export function isLongMessage(inbandBytes: number, buffers: readonly { byteLength: number }[]): boolean {
  return inbandBytes >= LONG_MESSAGE_BYTES && 256 * inbandBytes > bufferBytes(buffers);
}

export function bufferBytes(buffers: readonly { byteLength: number }[]): number {
  return buffers.reduce((sum, { byteLength }) => sum + byteLength, 0);
}
