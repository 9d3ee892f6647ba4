import { MAX_MESSAGE_BYTES } from "./constants.ts";
import { copyBytes } from "./copy-bytes.ts";
import { EncodeError } from "./errors.ts";

/** Bytes that belong at the offset `at` of the output. */
export interface Gap {
  readonly at: number;
  readonly bytes: Uint8Array;
  readonly size: number;
  /** Bytes in the gaps before. */
  readonly before: number;
}

/**
 * Large parts of a message that are copied only when the message is complete. Each is therefore copied once. Otherwise, growing the output
 * and slicing the message from it would copy it again.
 */
export class DeferredChunks {
  private readonly deferredChunks: Gap[] = [];
  private total = 0;

  /** Leaves out bytes that belong at `at`, behind all that were left out before. */
  add(at: number, bytes: Uint8Array, size = bytes.length): void {
    this.deferredChunks.push({ at, bytes, size, before: this.total });
    this.total += size;
    if (this.total > MAX_MESSAGE_BYTES) failSize();
  }

  /** How many bytes are left out behind `start`. */
  since(start: number): number {
    const first = this.firstBehind(start);
    return first === this.deferredChunks.length ? 0 : this.total - this.deferredChunks[first]!.before;
  }

  /** Removes the parts behind `start`, and returns them. */
  takeSince(start: number): Gap[] {
    this.total -= this.since(start);
    return this.deferredChunks.splice(this.firstBehind(start));
  }

  private firstBehind(start: number): number {
    const { deferredChunks } = this;
    let low = 0;
    for (let high = deferredChunks.length; low < high; ) {
      const middle = (low + high) >> 1;
      if (deferredChunks[middle]!.at > start) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Whether nothing is left out. */
  get isEmpty(): boolean {
    return this.deferredChunks.length === 0;
  }

  clear(): void {
    if (this.deferredChunks.length === 0) return;
    this.deferredChunks.length = 0;
    this.total = 0;
  }

  /** As `fill`, but the parts that were left out stay views. `rest` must not change afterwards. */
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

  /** The message of which `written[0, end)` is the rest; `head` bytes were put before it later on. */
  fill(written: Uint8Array, end: number, head: number): Uint8Array<ArrayBuffer> {
    if (end + this.total > MAX_MESSAGE_BYTES) failSize();
    // Every byte of it is written below.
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
  throw new EncodeError("the message would pass 4 GiB; give `buffers`, so that large buffers stay out of it", "$");
}

export function failResized(): never {
  throw new EncodeError("a getter changed the size of a buffer that was met before; encode a snapshot of it", "$");
}
