import { checkInteger, showValue } from "../../base/arguments.ts";
import { InvalidArgumentError, type PlasmidError } from "../../base/errors.ts";
import { IDENTITY, newIdentity } from "../../base/identity.ts";
import { OptionNames } from "../../base/option-names.ts";
import { Code, EventKind } from "../../native/code.ts";
import { EventRow } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { weakRef } from "../../runtime/collector/collector.ts";
import { eventOf, type StoreEvent } from "./events.ts";
import { signalOf } from "./wait-options.ts";
import { type Listener, type WaitQueue, Waker } from "./wait-queue.ts";

const ROWS = 64;
const DEFAULT_BUFFER = 4096;
const MAX_BUFFER = 2 ** 24;

/** Options for `store.subscribe`. */
export interface SubscribeOptions {
  /** Ends the subscription when aborted. Default: none. */
  signal?: AbortSignal;
  /** All kinds by default. Gaps are always reported. */
  kinds?: readonly Exclude<StoreEvent["kind"], "gap" | "existing">[];
  /** Starts with an `existing` event for each sealed object, so none is missed or reported twice. Default: false. */
  existing?: boolean;
  /** Maximum events buffered in this process, on top of the last 16,384 that the store keeps. Default: 4,096. */
  buffer?: number;
}

export const SUBSCRIBE_OPTION_NAMES = new OptionNames<SubscribeOptions>("subscribe", {
  signal: 1,
  kinds: 1,
  existing: "boolean",
  buffer: 1,
});

// Cleans up after garbage-collected subscriptions. The core unsubscribes when their `#handle` is collected.
const dropped = new FinalizationRegistry<() => void>(forget => forget());

/**
 * An async iterator over a store's events. It starts on creation, not at the first `next`, and ends on `return()`
 * (leaving the loop), when its signal aborts, or when the store closes. `next` then returns any remaining events before
 * `done`. An unreachable subscription with no pending `next` ends when it is collected.
 *
 * @example
 * ```ts
 * store.put(rows);
 * for await (const event of store.subscribe({ existing: true })) {
 *   console.log(event.kind); // "existing"
 *   break; // ends the subscription
 * }
 * ```
 */
export class Subscription implements AsyncIterableIterator<StoreEvent>, AsyncDisposable, Listener {
  /** @internal */
  readonly [IDENTITY] = newIdentity();
  readonly #segment: Segment;
  readonly #waits: WaitQueue;
  /** Wakes this object as a listener, which fills the buffer. */
  readonly #listener = new Waker();
  /** Wakes the calls of `next`. */
  readonly #readers = new Waker();
  readonly #number: number;
  readonly #maxBuffered: number;
  readonly #rows = Buffer.from(new ArrayBuffer(ROWS * EventRow.size));
  readonly #words = new Uint32Array(this.#rows.buffer);
  /** The core ends the subscription when this buffer is collected. */
  readonly #handle: ArrayBuffer;
  readonly #forget: () => void;
  #queue: StoreEvent[] = [];
  #at = 0;
  // True while the core has no more events and will wake this thread for the next one.
  #watched = false;
  #ended = false;
  #error: PlasmidError | undefined;

  /** @internal */
  constructor(segment: Segment, waiting: WaitQueue, options: SubscribeOptions) {
    this.#segment = segment;
    this.#waits = waiting;
    const { buffer = DEFAULT_BUFFER } = options;
    this.#maxBuffered = checkInteger(buffer, "buffer", 1, MAX_BUFFER);
    const signal = signalOf(options, segment.name);
    const kinds = kindsOf(options);
    const { core, at } = segment;
    this.#number = segment.check(core.plasmid_subscribe(at, kinds, options.existing ? 1 : 0));
    this.#handle = segment.handle(segment.check(core.plasmid_subscription_token(at, this.#number)));
    // The store and the signal must not keep the subscription alive.
    const self = weakRef(this);
    const onAbort = () => self.deref()?.onEnd();
    this.#forget = () => {
      signal?.removeEventListener("abort", onAbort);
      waiting.unlisten(self);
    };
    dropped.register(this, this.#forget, this.#handle);
    waiting.listen(self, this.#listener);
    signal?.addEventListener("abort", onAbort, { once: true });
    if (signal?.aborted) this.#end();
    else this.#refill();
  }

  /**
   * Waits for the next event.
   *
   * @throws (rejects) LockTimeoutError, which can be retried; SystemError if this thread can no longer be woken.
   * @example
   * ```ts
   * await using events = store.subscribe({ existing: true });
   * const { value: event } = await events.next();
   * ```
   */
  async next(): Promise<IteratorResult<StoreEvent, undefined>> {
    while (this.#left === 0 && !this.#ended)
      await this.#waits.until(() => this.#poll(), undefined, undefined, this.#readers);
    if (this.#left > 0) return { done: false, value: this.#take() };
    if (this.#error !== undefined) throw this.#error;
    return { done: true, value: undefined };
  }

  /**
   * Ends the subscription and discards unread events. A second call is a no-op.
   *
   * @example
   * ```ts
   * const events = store.subscribe();
   * await events.return();
   * ```
   */
  async return(): Promise<IteratorResult<StoreEvent, undefined>> {
    this.#end();
    this.#queue = [];
    this.#at = 0;
    return { done: true, value: undefined };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** @internal */
  onWake(): void {
    this.#watched = false;
    const code = this.#fill();
    if (this.#left > 0) this.#waits.wake(this.#readers);
    this.#segment.checkLock(code);
  }

  /** @internal */
  onEnd(error?: PlasmidError): void {
    this.#error = error;
    this.#end();
  }

  get #left(): number {
    return this.#queue.length - this.#at;
  }

  #poll(): boolean {
    if (this.#left === 0 && !this.#watched) this.#segment.checkLock(this.#refill());
    return this.#left > 0 || this.#ended;
  }

  #take(): StoreEvent {
    const event = this.#queue[this.#at++]!;
    if (this.#at === this.#queue.length || this.#at >= ROWS * 16) {
      this.#queue = this.#queue.slice(this.#at);
      this.#at = 0;
    }
    // Refill the buffer once it is half empty, because the store overwrites events that are fetched too late.
    if (!this.#watched && this.#left <= this.#maxBuffered / 2) this.#refill();
    return event;
  }

  // Like `#fill`, outside of `onWake`. The core does not know then that the wake-up is for the listener.
  #refill(): number {
    this.#waits.watchAnything(this.#listener);
    return this.#fill();
  }

  // Fetches the available events, up to the buffer's limit. Returns 0, or the code of a failed call.
  #fill(): number {
    const { core, at } = this.#segment;
    while (!this.#ended && !this.#watched && this.#left < this.#maxBuffered) {
      const count = core.plasmid_next_events(
        at,
        this.#number,
        this.#rows,
        Math.min(ROWS, this.#maxBuffered - this.#left),
      );
      if (count < 0) {
        if (count !== Code.LOCK_TIMEOUT) this.#end();
        return count;
      }
      this.#watched = count === 0;
      for (let i = 0; i < count; i++) this.#queue.push(eventOf(this.#rows, this.#words, i * EventRow.size));
    }
    return 0;
  }

  #end(): void {
    if (this.#ended) return;
    this.#ended = true;
    dropped.unregister(this.#handle);
    this.#segment.core.plasmid_unsubscribe(this.#segment.at, this.#number);
    this.#forget();
    this.#waits.wake(this.#readers);
  }
}

function kindsOf({ kinds }: SubscribeOptions): number {
  const requested: readonly unknown[] = kinds ?? EventKind.slice(2);
  if (!Array.isArray(requested))
    throw new InvalidArgumentError(`kinds is ${showValue(kinds)}`, {}, "pass an array of event kinds");
  let bits = 0;
  for (const kind of requested) {
    const bit = EventKind.indexOf(kind);
    if (bit < 2) {
      const all = EventKind.slice(2).join(", ");
      throw new InvalidArgumentError(`unknown event kind ${showValue(kind)}`, {}, `use one of ${all}`);
    }
    bits |= 1 << bit;
  }
  return bits;
}
