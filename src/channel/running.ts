// What a receiver keeps for a message while its job is running. The public API calls such a message "leased".

import { TimedOutError } from "../base/errors.ts";
import { ExportFlag } from "../native/code.ts";
import type { ObjectRef } from "../object/ref.ts";
import { startUserTimeout, type Timeout } from "../runtime/time/clock.ts";
import { startStopwatch } from "../runtime/time/fake-time.ts";
import { structuresOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";

/** The time limit and the signal of one running message, within the thread that holds it. */
export class JobTimer {
  readonly #ms: number;
  readonly #onTimeout: () => void;
  readonly #controller = new AbortController();
  #elapsed!: () => number;
  #timer: Timeout | undefined;

  constructor(ms: number, onTimeout: () => void) {
    this.#ms = ms;
    this.#onTimeout = onTimeout;
    this.restart();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** True once the time is up, even if a busy event loop has not run the timer yet. */
  get isOverdue(): boolean {
    return this.#elapsed() >= this.#ms;
  }

  restart(): void {
    this.cancel();
    this.#elapsed = startStopwatch();
    if (this.#ms !== Infinity) this.#timer = startUserTimeout(this.#onTimeout, this.#ms);
  }

  cancel(): void {
    this.#timer?.cancel();
  }

  unref(): void {
    this.#timer?.unref();
  }

  abort(reason: Error): void {
    this.cancel();
    this.#controller.abort(reason);
  }

  expire(channel: string, store: string): void {
    const what = `a message of the channel ${JSON.stringify(channel)} took longer than leaseTimeout (${this.#ms} ms)`;
    this.abort(new TimedOutError(what, { store }, "Use a longer leaseTimeout, or call job.extend()."));
  }
}

/**
 * A running message of a fanout channel, as it was sent. A retry decodes it again from here, because the message has
 * left the channel and the failed attempt may have modified the first decoded value.
 */
export interface Original {
  /** @throws the errors of `Store.peek` */
  decode(): unknown;
  /** Called when no further attempt can follow. */
  release?(): void;
}

/** Keeps a copy of a small message's encoded bytes, so that a retry can decode it again. */
export function smallOriginal(store: Store, bytes: Uint8Array, inband: number, buffers: number): Original {
  const { segment, codec } = structuresOf(store);
  const copy = bytes.slice();
  return {
    decode() {
      segment.data.set(copy);
      return codec.decoder.copied(0, inband, buffers);
    },
  };
}

/**
 * Pins a large message's object instead of copying it. Call it while the channel still holds the message. `value` is
 * the decoded value.
 */
export function largeOriginal(store: Store, ref: ObjectRef, value: unknown): Original {
  const { segment, codec } = structuresOf(store);
  const { byRef, words } = segment;
  // The channel frees a delivered message even if refs to it exist, so pin it. The pin ends if this process dies.
  if (byRef.export(ref, ExportFlag.OWNED, 0) < 0) {
    // No room for a pin, so copy the value. Waiting for room could deadlock: this receiver may be the one to free it.
    const copy = codec.encoder.encodeCopy(value);
    return { decode: () => codec.decoder.decodeCopy(copy), release: () => copy[Symbol.dispose]() };
  }
  const pin = [words[0]!, words[1]!, words[2]!] as const;
  return {
    decode: () => store.peek(ref),
    // The channel did not free the message because it was pinned, so the last receiver to unpin it must do so.
    release: () => void byRef.discard(ref, pin),
  };
}
