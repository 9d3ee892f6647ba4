import { startTimeout, type Timeout } from "../base/clock.ts";
import type { Store } from "../store/store.ts";
import type { StoreEvent } from "../store/wait/events.ts";
import { FEED_LINGER_MS } from "./timeouts.ts";

/** The events that a feed keeps for clients that connect again. */
const KEPT = 16_384;

/** An event, and its id in the feed. */
export interface FeedEvent {
  id: string;
  event: StoreEvent;
}

/** Digits of an event's number in its id. Before them is the time when the feed subscribed. */
const NUMBER_DIGITS = 12;

/** The number of a store's events until now, without evictions from disk. */
function eventsOf(store: Store): number {
  const { sealedTotal, evictedTotal, freedTotal, spilledTotal, restoredTotal, quarantinedTotal, reapedTotal } =
    store.stats();
  return sealedTotal + evictedTotal + freedTotal + spilledTotal + restoredTotal + quarantinedTotal + reapedTotal;
}

/**
 * The events of one store for all clients of the server. The store is only subscribed to while somebody reads, because small puts take the
 * lock meanwhile. The numbers continue those of the store, so a client that comes back learns how many events it has missed, also after
 * another start of the server.
 */
class Feed {
  readonly #store: Store;
  readonly #kept: StoreEvent[] = [];
  readonly #readers = new Set<() => void>();
  #last = -1;
  /** When the feed subscribed, and the number of the last event before. */
  #since = "";
  #before = 0;
  #subscription: AsyncIterableIterator<StoreEvent> | undefined;
  #linger: Timeout | undefined;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Events from `after` on; without it those from now on. A lost part is one `gap`. Ends with the signal, or when the store gives no more events. */
  async *read(after: string | undefined, signal: AbortSignal): AsyncGenerator<FeedEvent, void> {
    let notify = () => {};
    const reader = () => notify();
    this.#start();
    const subscription = this.#subscription;
    this.#readers.add(reader);
    this.#linger?.cancel();
    const onAbort = () => notify();
    signal.addEventListener("abort", onAbort, { once: true });
    let at = after === undefined ? this.#last : this.#numberOf(after);
    try {
      while (!signal.aborted && this.#subscription === subscription) {
        const first = this.#last - this.#kept.length + 1;
        if (at + 1 < first) {
          const missed = first - at - 1;
          at = first - 1;
          yield { id: this.#idOf(at), event: { kind: "gap", missed } };
        } else if (at < this.#last) {
          const event = this.#kept[++at - first]!;
          yield { id: this.#idOf(at), event };
        } else {
          await new Promise<void>(resolve => {
            notify = resolve;
          });
        }
      }
    } finally {
      signal.removeEventListener("abort", onAbort);
      this.#readers.delete(reader);
      if (this.#readers.size === 0) {
        this.#linger = startTimeout(() => this.stop(), FEED_LINGER_MS);
        this.#linger.unref();
      }
    }
  }

  stop(): void {
    this.#linger?.cancel();
    void this.#subscription?.return?.();
    this.#subscription = undefined;
    this.#kept.length = 0;
    for (const notify of this.#readers) notify();
  }

  #idOf(number: number): string {
    return this.#since + String(number).padStart(NUMBER_DIGITS, "0");
  }

  /** The number of an event that a client had last. One of another subscription is smaller than all that are kept. */
  #numberOf(id: string): number {
    const number = Number(id.slice(-NUMBER_DIGITS));
    return Math.min(number, id.slice(0, -NUMBER_DIGITS) === this.#since ? this.#last : this.#before - 1);
  }

  #start(): void {
    if (this.#subscription !== undefined) return;
    const subscription = this.#store.subscribe();
    this.#subscription = subscription;
    this.#since = String(Date.now());
    // Events between two subscriptions are not recorded, so a reader from before gets a gap.
    this.#last = Math.max(this.#last + 1, eventsOf(this.#store));
    this.#before = this.#last;
    void this.#follow(subscription);
  }

  async #follow(subscription: AsyncIterableIterator<StoreEvent>): Promise<void> {
    try {
      for await (const event of subscription) {
        this.#kept.push(event);
        this.#last++;
        if (this.#kept.length > KEPT * 2) this.#kept.splice(0, KEPT);
        for (const notify of this.#readers) notify();
      }
    } catch {
      // The store is destroyed, or its lock was taken for too long. The next reader subscribes again.
    }
    if (this.#subscription === subscription) this.stop();
  }
}

/** The feeds of a server's stores. */
export class EventFeeds {
  readonly #feeds = new Map<string, Feed>();

  read(store: Store, after: string | undefined, signal: AbortSignal): AsyncGenerator<FeedEvent, void> {
    let feed = this.#feeds.get(store.name);
    if (feed === undefined) {
      feed = new Feed(store);
      this.#feeds.set(store.name, feed);
    }
    return feed.read(after, signal);
  }

  stop(): void {
    for (const feed of this.#feeds.values()) feed.stop();
  }
}
