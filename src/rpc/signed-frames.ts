import { timingSafeEqual } from "node:crypto";
import { MAX_MESSAGE_BYTES } from "./encoding.ts";
import { LinkError } from "./link-error.ts";

/** What a frame is. Its signature covers this, so that no frame passes for one of the other direction. */
export const FrameKind = { REQUEST: 1, ANSWER: 2, ERROR: 3 } as const;

export interface Frame {
  readonly kind: number;
  /** An answer has the number of its request. */
  readonly number: number;
  readonly body: Uint8Array;
}

/** The length of the body, the number, the kind, and a reserved word. */
const SIGNED_BYTES = 16;

/** The signature follows them. */
const HEAD_BYTES = SIGNED_BYTES + 32;

function sign(key: string, head: Uint8Array, body: Uint8Array): Uint8Array {
  return new Bun.CryptoHasher("sha256", key).update(head).update(body).digest();
}

/** Returns a signed frame. */
export function frameOf(key: string, { kind, number, body }: Frame): Uint8Array {
  const frame = new Uint8Array(HEAD_BYTES + body.length);
  const head = frame.subarray(0, SIGNED_BYTES);
  new Uint32Array(frame.buffer, 0, 3).set([body.length, number, kind]);
  frame.set(sign(key, head, body), SIGNED_BYTES);
  frame.set(body, HEAD_BYTES);
  return frame;
}

/** Finds the frames in the parts of a stream. */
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

  /** Returns the frames that this part completes. @throws LinkError if one is too long, or not signed by the other node */
  *read({ buffer, byteOffset, length }: Uint8Array): Generator<Frame, void> {
    // Parts of a Buffer would be Buffers, which take longer to make.
    const part = new Uint8Array(buffer, byteOffset, length);
    for (let at = 0; at < part.length; ) {
      if (this.#body === undefined) {
        at += this.#readHead(part.subarray(at));
        if (this.#headBytes < HEAD_BYTES) return;
        const end = at + this.#fields[0]!;
        // Most frames arrive whole, and need no copy.
        if (end > part.length) this.#body = new Uint8Array(end - at);
        else {
          yield this.#take(part.subarray(at, end));
          at = end;
        }
        continue;
      }
      const piece = part.subarray(at, at + this.#body.length - this.#bodyBytes);
      this.#body.set(piece, this.#bodyBytes);
      this.#bodyBytes += piece.length;
      at += piece.length;
      if (this.#bodyBytes === this.#body.length) yield this.#take(this.#body);
    }
  }

  #readHead(part: Uint8Array): number {
    const piece = part.subarray(0, HEAD_BYTES - this.#headBytes);
    this.#head.set(piece, this.#headBytes);
    this.#headBytes += piece.length;
    const length = this.#fields[0]!;
    if (this.#headBytes === HEAD_BYTES && length > MAX_MESSAGE_BYTES)
      throw new LinkError("ERR_PLASMID_LINK", `a frame has ${length} bytes`);
    return piece.length;
  }

  #take(body: Uint8Array): Frame {
    const head = this.#head;
    const signature = sign(this.#key, head.subarray(0, SIGNED_BYTES), body);
    if (!timingSafeEqual(signature, head.subarray(SIGNED_BYTES)))
      throw new LinkError("ERR_PLASMID_LINK", "the signature of a frame is wrong");
    this.#headBytes = 0;
    this.#body = undefined;
    this.#bodyBytes = 0;
    return { kind: this.#fields[2]!, number: this.#fields[1]!, body };
  }
}
