/** Size of the arena that is kept between calls. Messages that don't fit are allocated separately. */
const ARENA_BYTES = 1 << 24;

/**
 * Holds copies of the messages that one call encodes, because the encoder reuses its output buffer. The memory is kept
 * between calls, because copying into fresh pages takes 10 times as long.
 */
export class MessageMemory {
  #bytes = new Uint8Array(0);
  #used = 0;

  /** Runs `work`, then frees the copies that it made. Reentrant, because a getter in a value may start another call. */
  use<T>(work: () => T): T {
    const start = this.#used;
    try {
      return work();
    } finally {
      // Create the arena the first time it is needed, at full size: pages use no memory until they are written.
      if (start === 0 && this.#used > this.#bytes.length && this.#bytes.length < ARENA_BYTES) {
        this.#bytes = new Uint8Array(ARENA_BYTES);
      }
      this.#used = start;
    }
  }

  /** Copies a message. The copy is valid until the current `use` returns. */
  copy(message: Uint8Array): Uint8Array {
    const start = this.#used;
    const end = start + message.length;
    this.#used = end;
    if (end > this.#bytes.length) return message.slice();
    this.#bytes.set(message, start);
    return this.#bytes.subarray(start, end);
  }
}
