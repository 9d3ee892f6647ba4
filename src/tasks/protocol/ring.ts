/**
 * A queue of frames in shared memory, with one writer and one reader. One store publishes a frame, so a writer that is
 * killed leaves no half of one.
 *
 *   frame: [length:i32][kind:i32][count:i32][text length:i32][numbers:f64…][text as UTF-8][bytes], padded to 16 bytes
 */

import { latin1Slice, latin1Write, utf8Length, utf8Slice, utf8Write } from "../../codec/wire/text.ts";

const DATA_BYTES = 128 * 1024;

/** The writer's counter, the reader's counter, and the words of the ring's user each have a cache line. */
const HEADER_BYTES = 192;
const WRITTEN = 0;
const READ = 16;
export const FIRST_FREE_WORD = 32;

export const RING_BYTES = HEADER_BYTES + DATA_BYTES;

const FRAME_HEAD_BYTES = 16;

/** In place of a length: the next frame is at the start, because it did not fit before the end. */
const WRAP = -1;

const padded = (length: number): number => (length + 15) & ~15;

export interface Frame {
  readonly kind: number;
  readonly numbers: readonly number[];
  readonly text: string;
  /** One character for each byte. */
  readonly bytes: string;
}

export class Ring {
  readonly words: Int32Array;
  readonly #numbers: Float64Array;
  readonly #bytes: Buffer;
  /** The bytes that this side has written or read, which wrap around. The shared counter is only for the peer. */
  #position = 0;
  /** For the writer, the reader's counter when it was last loaded. Loading it takes the cache line from the reader. */
  #seenRead = 0;

  constructor(memory: ArrayBufferLike, index: number) {
    const at = index * RING_BYTES;
    this.words = new Int32Array(memory, at, RING_BYTES / 4);
    this.#numbers = new Float64Array(memory, at, RING_BYTES / 8);
    this.#bytes = Buffer.from(memory, at, RING_BYTES);
  }

  get isEmpty(): boolean {
    return Atomics.load(this.words, WRITTEN) === this.#position;
  }

  /** Returns false if the frame does not fit. */
  write({ kind, numbers, text, bytes }: Frame): boolean {
    const { words } = this;
    const textLength = text === "" ? 0 : utf8Length(text);
    const length = FRAME_HEAD_BYTES + 8 * numbers.length + textLength + bytes.length;
    const offset = this.#position & (DATA_BYTES - 1);
    const skipped = offset + length > DATA_BYTES ? DATA_BYTES - offset : 0;
    const end = (this.#position + skipped + padded(length)) | 0;
    if ((end - this.#seenRead) >>> 0 > DATA_BYTES) {
      this.#seenRead = Atomics.load(words, READ);
      if ((end - this.#seenRead) >>> 0 > DATA_BYTES) return false;
    }
    if (skipped > 0) words[(HEADER_BYTES + offset) >> 2] = WRAP;
    const at = HEADER_BYTES + (skipped > 0 ? 0 : offset);
    words[at >> 2] = length;
    words[(at >> 2) + 1] = kind;
    words[(at >> 2) + 2] = numbers.length;
    words[(at >> 2) + 3] = textLength;
    let next = (at + FRAME_HEAD_BYTES) >> 3;
    for (let i = 0; i < numbers.length; i++) this.#numbers[next++] = numbers[i]!;
    if (textLength > 0) utf8Write.call(this.#bytes, text, 8 * next);
    if (bytes !== "") latin1Write.call(this.#bytes, bytes, 8 * next + textLength);
    this.#position = end;
    Atomics.store(words, WRITTEN, end);
    return true;
  }

  /** Removes the next frame of a ring that is not empty. Returns undefined if the memory is damaged. */
  take(): Frame | undefined {
    const { words } = this;
    let offset = this.#position & (DATA_BYTES - 1);
    const skipped = words[(HEADER_BYTES + offset) >> 2] === WRAP ? DATA_BYTES - offset : 0;
    if (skipped > 0) offset = 0;
    const at = HEADER_BYTES + offset;
    const length = words[at >> 2]!;
    const textAt = at + FRAME_HEAD_BYTES + 8 * (words[(at >> 2) + 2]! >>> 0);
    const textEnd = textAt + (words[(at >> 2) + 3]! >>> 0);
    const unread = (Atomics.load(words, WRITTEN) - this.#position) >>> 0;
    if (textEnd > at + length || offset + length > DATA_BYTES || skipped + length > unread || unread > DATA_BYTES)
      return undefined;
    const numbers: number[] = [];
    for (let next = (at + FRAME_HEAD_BYTES) >> 3; next < textAt >> 3; next++) numbers.push(this.#numbers[next]!);
    const frame = {
      kind: words[(at >> 2) + 1]!,
      numbers,
      text: textEnd === textAt ? "" : utf8Slice.call(this.#bytes, textAt, textEnd),
      bytes: textEnd === at + length ? "" : latin1Slice.call(this.#bytes, textEnd, at + length),
    };
    // Otherwise a damaged counter could deliver the frame again.
    words[at >> 2] = 0;
    this.#position = (this.#position + skipped + padded(length)) | 0;
    Atomics.store(words, READ, this.#position);
    return frame;
  }
}
