import { checkInteger, shown } from "../../base/arguments.ts";
import { InvalidArgumentError, type PlasmidError } from "../../base/errors.ts";
import { Code, EventKind } from "../../native/code.ts";
import { EventRow } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { eventOf, type StoreEvent } from "./events.ts";
import { signalOf } from "./wait-options.ts";
import type { Listener, WaitQueue } from "./wait-queue.ts";

const ROWS = 64;
const BUFFER = 4096;
const LARGEST_BUFFER = 2 ** 24;

/**
 * The events that a subscriber asks for.
 *
 * @example `const options: SubscribeOptions = { kinds: ["seal"], existing: true };`
 */
export interface SubscribeOptions {
  /** Ends the subscription when aborted. Default: none. */
  signal?: AbortSignal;
  /** All kinds by default. Gaps are always reported. */
  kinds?: readonly Exclude<StoreEvent["kind"], "gap" | "existing">[];
  /** Begins with an event `existing` for each sealed object, so that none is missed or reported twice. False by default. */
  existing?: boolean;
  /** The events that are kept for a slow subscriber, beside the 16,384 that the store keeps. 4,096 by default. */
  buffer?: number;
}

// Cleans up after dropped subscriptions. In the core they end with their handles.
const dropped = new FinalizationRegistry<() => void>(forget => forget());

/**
 * The events of a store, for `for await`. It begins when it is made, not at the first `next`. It ends with `return()` (at the end of the
 * loop), with its signal, or with the store. Then `next` gives the remaining events, and `done`. A dropped subscription without a pending
 * `next` ends with the next garbage collection.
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
  readonly #segment: Segment;
  readonly #waits: WaitQueue;
  readonly #number: number;
  readonly #most: number;
  readonly #rows = Buffer.from(new ArrayBuffer(ROWS * EventRow.size));
  readonly #words = new Uint32Array(this.#rows.buffer);
  /** The collection of this buffer ends the subscription. */
  readonly #handle: ArrayBuffer;
  readonly #forget: () => void;
  #queue: StoreEvent[] = [];
  #at = 0;
  // The core has no more events, and wakes this thread's loop when it has.
  #watched = false;
  #ended = false;
  #error: PlasmidError | undefined;

  /** @internal Made by `store.subscribe`. */
  constructor(segment: Segment, waiting: WaitQueue, options: SubscribeOptions) {
    this.#segment = segment;
    this.#waits = waiting;
    this.#most = bufferOf(options);
    const signal = signalOf(options, segment.name);
    const kinds = kindsOf(options);
    const { core, at } = segment;
    this.#number = segment.check(core.plasmid_subscribe(at, kinds, options.existing ? 1 : 0));
    this.#handle = segment.handle(segment.check(core.plasmid_subscription_token(at, this.#number)));
    // The store and the signal must not keep the subscription alive.
    const self = new WeakRef(this);
    const onAbort = () => self.deref()?.over();
    this.#forget = () => {
      signal?.removeEventListener("abort", onAbort);
      waiting.unlisten(self);
    };
    dropped.register(this, this.#forget, this.#handle);
    waiting.listen(self);
    signal?.addEventListener("abort", onAbort, { once: true });
    if (signal?.aborted) this.#end();
    else this.#fill();
  }

  /**
   * The next event, when there is one.
   *
   * @throws (rejects) LockTimeoutError: ask again; SystemError: nothing wakes this thread.
   * @example
   * ```ts
   * await using events = store.subscribe({ existing: true });
   * const { value: event } = await events.next();
   * ```
   */
  async next(): Promise<IteratorResult<StoreEvent, undefined>> {
    while (this.#left === 0 && !this.#ended) {
      await this.#waits.until(
        () => this.#look(),
        undefined,
        () => undefined,
      );
    }
    if (this.#left > 0) return { done: false, value: this.#take() };
    if (this.#error !== undefined) throw this.#error;
    return { done: true, value: undefined };
  }

  /**
   * Ends the subscription, and drops unread events. A second call does nothing.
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

  /** @internal This thread's loop was woken. */
  woken(): void {
    this.#watched = false;
    this.#fill();
  }

  /** @internal The signal or the store has ended it. With an error: this thread can no longer be woken. */
  over(error?: PlasmidError): void {
    this.#error = error;
    this.#end();
  }

  get #left(): number {
    return this.#queue.length - this.#at;
  }

  #look(): boolean {
    // A stopped process has the lock. The pending `next` fails, and the program may call it again.
    if (this.#left === 0 && this.#fill() === Code.LOCK_TIMEOUT) throw this.#segment.failure(Code.LOCK_TIMEOUT);
    return this.#left > 0 || this.#ended;
  }

  #take(): StoreEvent {
    const event = this.#queue[this.#at++]!;
    if (this.#at === this.#queue.length || this.#at >= ROWS * 16) {
      this.#queue = this.#queue.slice(this.#at);
      this.#at = 0;
    }
    // Events in the store may be overwritten, so fetch them early.
    if (!this.#watched && this.#left <= this.#most / 2) this.#fill();
    return event;
  }

  // Fetches the available events, up to the buffer's limit. Returns 0, or the code of a failed call.
  #fill(): number {
    const { core, at } = this.#segment;
    while (!this.#ended && !this.#watched && this.#left < this.#most) {
      const count = core.plasmid_next_events(at, this.#number, this.#rows, Math.min(ROWS, this.#most - this.#left));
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
  }
}

function bufferOf({ buffer = BUFFER }: SubscribeOptions): number {
  return checkInteger(buffer, "buffer", 1, LARGEST_BUFFER);
}

function kindsOf({ kinds }: SubscribeOptions): number {
  const asked: readonly unknown[] = kinds ?? EventKind.slice(2);
  if (!Array.isArray(asked)) throw new InvalidArgumentError(`kinds is ${shown(kinds)}`, {}, "give a list of kinds");
  let bits = 0;
  for (const kind of asked) {
    const bit = EventKind.indexOf(kind);
    if (bit < 2) {
      const all = EventKind.slice(2).join(", ");
      throw new InvalidArgumentError(`there is no kind of event ${shown(kind)}`, {}, `there are ${all}`);
    }
    bits |= 1 << bit;
  }
  return bits;
}
