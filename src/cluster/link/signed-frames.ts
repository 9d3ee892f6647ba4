import { timingSafeEqual } from "node:crypto";
import { MAX_MESSAGE_BYTES } from "../../rpc/encoding.ts";
import { LinkError } from "../../rpc/link-error.ts";

/** Frame types. The type is signed, so an attacker cannot send a request back to its sender as a reply. */
export const FrameKind = { REQUEST: 1, ANSWER: 2, ERROR: 3 } as const;

export interface Frame {
  readonly kind: number;
  /** Sequence number. A reply carries the number of its request. */
  readonly number: number;
  readonly body: Uint8Array;
}

/** The signed header fields, 32 bits each: body length, number, kind, and a reserved word. */
const SIGNED_BYTES = 16;

/** The whole header: the signed fields, then an HMAC-SHA256 of those fields and the body. */
const HEAD_BYTES = SIGNED_BYTES + 32;

function sign(key: string, head: Uint8Array, body: Uint8Array): Uint8Array {
  return new Bun.CryptoHasher("sha256", key).update(head).update(body).digest();
}

export function frameOf(key: string, { kind, number, body }: Frame): Uint8Array {
  const frame = new Uint8Array(HEAD_BYTES + body.length);
  const head = frame.subarray(0, SIGNED_BYTES);
  new Uint32Array(frame.buffer, 0, 3).set([body.length, number, kind]);
  frame.set(sign(key, head, body), SIGNED_BYTES);
  frame.set(body, HEAD_BYTES);
  return frame;
}

/** Reassembles and verifies frames from the chunks of a stream. */
export class FrameReader {
  readonly #key: string;
  readonly #head = new Uint8Array(HEAD_BYTES);
  readonly #fields = new Uint32Array(this.#head.buffer);
  #headBytes = 0;
  #body: Uint8Array | undefined;
  #bodyBytes = 0;

  constructor(key: string) {
    this.#key = key;
  }

  /** Yields the frames that this chunk completes. @throws LinkError if a frame is too long or its signature is invalid */
  *read({ buffer, byteOffset, length }: Uint8Array): Generator<Frame, void> {
    // `subarray` is slower on a Buffer than on a plain Uint8Array.
    const chunk = new Uint8Array(buffer, byteOffset, length);
    for (let at = 0; at < chunk.length;) {
      if (this.#body === undefined) {
        at += this.#readHead(chunk.subarray(at));
        if (this.#headBytes < HEAD_BYTES) return;
        const end = at + this.#fields[0]!;
        // Most frames arrive whole, and need no copy.
        if (end > chunk.length) this.#body = new Uint8Array(end - at);
        else {
          yield this.#finishFrame(chunk.subarray(at, end));
          at = end;
        }
        continue;
      }
      const piece = chunk.subarray(at, at + this.#body.length - this.#bodyBytes);
      this.#body.set(piece, this.#bodyBytes);
      this.#bodyBytes += piece.length;
      at += piece.length;
      if (this.#bodyBytes === this.#body.length) yield this.#finishFrame(this.#body);
    }
  }

  #readHead(chunk: Uint8Array): number {
    const piece = chunk.subarray(0, HEAD_BYTES - this.#headBytes);
    this.#head.set(piece, this.#headBytes);
    this.#headBytes += piece.length;
    const length = this.#fields[0]!;
    if (this.#headBytes === HEAD_BYTES && length > MAX_MESSAGE_BYTES)
      throw new LinkError("ERR_PLASMID_LINK", `a frame of ${length} bytes is too large`);
    return piece.length;
  }

  #finishFrame(body: Uint8Array): Frame {
    const head = this.#head;
    const signature = sign(this.#key, head.subarray(0, SIGNED_BYTES), body);
    if (!timingSafeEqual(signature, head.subarray(SIGNED_BYTES)))
      throw new LinkError("ERR_PLASMID_LINK", "a frame has an invalid signature");
    this.#headBytes = 0;
    this.#body = undefined;
    this.#bodyBytes = 0;
    return { kind: this.#fields[2]!, number: this.#fields[1]!, body };
  }
}
