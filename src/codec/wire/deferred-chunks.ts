import { partitionPoint } from "../../base/arrays/binary-search.ts";
import { copyBytes } from "../../runtime/core/copy-bytes.ts";
import { MAX_MESSAGE_BYTES } from "./constants.ts";
import { EncodeError } from "./errors.ts";

/** Bytes that belong at the offset `at` of the output. */
export interface Chunk {
  readonly at: number;
  readonly bytes: Uint8Array;
  readonly size: number;
  /** Total size of the preceding chunks. */
  readonly before: number;
}

/**
 * Large parts of a message whose copying is deferred until the message is complete, so that each is copied only once.
 * Written immediately, they would be copied again whenever the output grows, and once more into the result.
 */
export class DeferredChunks {
  private readonly deferredChunks: Chunk[] = [];
  private total = 0;

  /** Defers bytes that belong at offset `at`. Chunks must be added in message order. */
  add(at: number, bytes: Uint8Array, size = bytes.length): void {
    this.deferredChunks.push({ at, bytes, size, before: this.total });
    this.total += size;
    if (this.total > MAX_MESSAGE_BYTES) failSize();
  }

  /** Returns the total size of the chunks after offset `start`. */
  since(start: number): number {
    const first = this.firstAfter(start);
    return first === this.deferredChunks.length ? 0 : this.total - this.deferredChunks[first]!.before;
  }

  /** Removes and returns the chunks after offset `start`. */
  takeSince(start: number): Chunk[] {
    this.total -= this.since(start);
    return this.deferredChunks.splice(this.firstAfter(start));
  }

  private firstAfter(start: number): number {
    return partitionPoint(this.deferredChunks.length, i => this.deferredChunks[i]!.at > start);
  }

  get isEmpty(): boolean {
    return this.deferredChunks.length === 0;
  }

  clear(): void {
    if (this.deferredChunks.length === 0) return;
    this.deferredChunks.length = 0;
    this.total = 0;
  }

  /** Like `fill`, but returns a list of views instead of copying. `rest` must not change afterwards. */
  pieces(rest: Uint8Array, head: number): Uint8Array[] {
    if (rest.length + this.total > MAX_MESSAGE_BYTES) failSize();
    const pieces: Uint8Array[] = [];
    let from = 0;
    for (const { at, bytes, size } of this.deferredChunks) {
      if (bytes.length !== size) failResized();
      pieces.push(rest.subarray(from, at + head), bytes);
      from = at + head;
    }
    return [...pieces, rest.subarray(from)];
  }

  /**
   * Returns the complete message: `written[0, end)` with the chunks inserted. `head` is the size of a header that was
   * prepended after the chunks' offsets were recorded.
   */
  fill(written: Uint8Array, end: number, head: number): Uint8Array<ArrayBuffer> {
    if (end + this.total > MAX_MESSAGE_BYTES) failSize();
    // Uninitialized memory is safe here, because every byte is overwritten below.
    const message = new Uint8Array(Buffer.allocUnsafeSlow(end + this.total).buffer as ArrayBuffer);
    let from = 0;
    let p = 0;
    for (const { at, bytes, size } of this.deferredChunks) {
      if (bytes.length !== size) failResized();
      for (; from < at + head; from++) message[p++] = written[from]!;
      copyBytes(bytes, message, p);
      p += size;
    }
    message.set(written.subarray(from, end), p);
    return message;
  }
}

function failSize(): never {
  throw new EncodeError("the message would exceed 4 GiB; pass `buffers`, so that large buffers stay out of it", "$");
}

export function failResized(): never {
  throw new EncodeError("a getter resized a buffer during encoding; encode a copy of it", "$");
}
