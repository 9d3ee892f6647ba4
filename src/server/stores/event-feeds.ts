import { startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import type { Store } from "../../store/store.ts";
import type { StoreEvent } from "../../store/wait/events.ts";
import { FEED_LINGER_MS } from "../timeouts.ts";

/** Minimum number of events buffered for clients that reconnect. */
const BUFFERED_EVENTS = 16_384;

export interface FeedEvent {
  id: string;
  event: StoreEvent;
}

/** An event id is the subscription's timestamp followed by a sequence number of this many digits. */
const NUMBER_DIGITS = 12;

/** Total number of events in the store so far, excluding evictions from disk. */
function eventCount(store: Store): number {
  const { sealedTotal, evictedTotal, freedTotal, spilledTotal, restoredTotal, quarantinedTotal, reapedTotal } =
    store.stats();
  return sealedTotal + evictedTotal + freedTotal + spilledTotal + restoredTotal + quarantinedTotal + reapedTotal;
}

/**
 * Fans out one store's events to the server's clients. The feed subscribes only while it has readers, because a
 * subscription forces small puts to take the lock. Sequence numbers continue from the store's counters, so a
 * reconnecting client learns how many events it missed, even across a server restart.
 */
class Feed {
  readonly #store: Store;
  readonly #buffer: StoreEvent[] = [];
  readonly #readers = new Set<() => void>();
  #last = -1;
  /** The time at which the current subscription began. It is the prefix of every event id. */
  #subscribedAt = "";
  #startNumber = 0;
  #subscription: AsyncIterableIterator<StoreEvent> | undefined;
  #linger: Timeout | undefined;

  constructor(store: Store) {
    this.#store = store;
  }

  /**
   * Yields the events after the id `after`, or new events if it is undefined. Missed events are reported as one `gap`.
   * Stops when the signal aborts or the subscription ends.
   */
  async *read(after: string | undefined, signal: AbortSignal): AsyncGenerator<FeedEvent, void> {
    let notify = () => {};
    const reader = () => notify();
    this.#start();
    const subscription = this.#subscription;
    this.#readers.add(reader);
    this.#linger?.cancel();
    signal.addEventListener("abort", reader, { once: true });
    let at = after === undefined ? this.#last : this.#numberOf(after);
    try {
      while (!signal.aborted && this.#subscription === subscription) {
        const first = this.#last - this.#buffer.length + 1;
        if (at + 1 < first) {
          const missed = first - at - 1;
          at = first - 1;
          yield { id: this.#idOf(at), event: { kind: "gap", missed } };
        } else if (at < this.#last) {
          const event = this.#buffer[++at - first]!;
          yield { id: this.#idOf(at), event };
        } else {
          await new Promise<void>(resolve => {
            notify = resolve;
          });
        }
      }
    } finally {
      signal.removeEventListener("abort", reader);
      this.#readers.delete(reader);
      if (this.#readers.size === 0) this.#linger = startTimeout(() => this.stop(), FEED_LINGER_MS).unref();
    }
  }

  stop(): void {
    this.#linger?.cancel();
    void this.#subscription?.return?.();
    this.#subscription = undefined;
    this.#buffer.length = 0;
    for (const notify of this.#readers) notify();
  }

  #idOf(number: number): string {
    return this.#subscribedAt + String(number).padStart(NUMBER_DIGITS, "0");
  }

  /** Returns an event id's sequence number. For an id of an earlier subscription, it is low enough to report a gap. */
  #numberOf(id: string): number {
    const number = Number(id.slice(-NUMBER_DIGITS));
    return Math.min(number, id.slice(0, -NUMBER_DIGITS) === this.#subscribedAt ? this.#last : this.#startNumber - 1);
  }

  #start(): void {
    if (this.#subscription !== undefined) return;
    const subscription = this.#store.subscribe();
    const count = eventCount(this.#store);
    this.#subscription = subscription;
    this.#subscribedAt = String(Date.now());
    // Events since the previous subscription were not recorded. Skip a number, so that returning readers see a gap.
    this.#last = Math.max(this.#last + 1, count);
    this.#startNumber = this.#last;
    void this.#follow(subscription);
  }

  async #follow(subscription: AsyncIterableIterator<StoreEvent>): Promise<void> {
    try {
      for await (const event of subscription) {
        this.#buffer.push(event);
        this.#last++;
        if (this.#buffer.length > BUFFERED_EVENTS * 2) this.#buffer.splice(0, BUFFERED_EVENTS);
        for (const notify of this.#readers) notify();
      }
    } catch {
      // The store was destroyed. The next reader subscribes again.
    }
    if (this.#subscription === subscription) this.stop();
  }
}

/** One event feed per store, created on demand. */
export class EventFeeds {
  readonly #feeds = new Map<string, Feed>();

  read(store: Store, after: string | undefined, signal: AbortSignal): AsyncGenerator<FeedEvent, void> {
    return this.#feeds.getOrInsertComputed(store.name, () => new Feed(store)).read(after, signal);
  }

  stop(): void {
    for (const feed of this.#feeds.values()) feed.stop();
  }
}
