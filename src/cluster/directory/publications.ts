import { SUBSCRIPTION_IDLE_TIMEOUT_MS } from "../timeouts.ts";
import type { Connection } from "./connection.ts";
import type { Connector } from "./connector.ts";

/** Notifies waiters when a name is published. Connects on first use, and may miss notifications. */
export class Publications {
  readonly #connector: Connector;
  readonly #topic: string;
  readonly #waiting = new Map<string, Set<() => void>>();
  #connection: Promise<Connection | undefined> | undefined;
  #isClosed = false;

  constructor(connector: Connector, topic: string) {
    this.#connector = connector;
    this.#topic = topic;
  }

  /** Calls `wake` whenever the name may have been published. Returns a function that stops watching. */
  watch(name: string, wake: () => void): () => void {
    if (!this.#isClosed) this.#connection ??= this.#subscribe();
    const others = this.#waiting.getOrInsert(name, new Set()).add(wake);
    return () => {
      others.delete(wake);
      if (others.size === 0 && this.#waiting.get(name) === others) this.#waiting.delete(name);
    };
  }

  close(): void {
    this.#isClosed = true;
    void this.#connection?.then(connection => connection?.close());
    this.#wakeAll();
  }

  #wakeAll(): void {
    for (const waiting of this.#waiting.values()) for (const wake of waiting) wake();
  }

  /** Subscribes to published names. Returns undefined if the directory is unreachable; the next waiter retries. */
  async #subscribe(): Promise<Connection | undefined> {
    let connection: Connection | undefined;
    const forget = () => {
      this.#connection = undefined;
    };
    try {
      connection = await this.#connector.open(SUBSCRIPTION_IDLE_TIMEOUT_MS);
      await connection.subscribe(this.#topic, name => {
        for (const wake of this.#waiting.get(name) ?? []) wake();
      });
    } catch {
      connection?.close();
      forget();
      return undefined;
    }
    void connection.ended.then(forget);
    // Wake all waiters to recheck, because their names may have been published before the subscription began.
    this.#wakeAll();
    return connection;
  }
}
