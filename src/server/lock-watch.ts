import { type HttpError, httpErrorOf } from "./http/http-error.ts";

const LOCK_TIMEOUT = "ERR_PLASMID_LOCK_TIMEOUT";

/**
 * Tracks stores whose lock is held by a stopped process, so that requests fail fast instead of each blocking the event
 * loop until the lock times out.
 */
export class LockWatch {
  readonly #locked = new Map<string, HttpError>();
  readonly #probe: (store: string) => Promise<void>;

  /** @param probe acquires and releases a store's lock on another thread */
  constructor(probe: (store: string) => Promise<void>) {
    this.#probe = probe;
  }

  /** @throws HttpError if the store is still locked */
  check(store: string): void {
    const error = this.#locked.get(store);
    if (error !== undefined) throw error;
  }

  /** Records an error from a store call. After a lock timeout, `check` throws until the lock is free again. */
  recordError(store: string, error: unknown): void {
    const httpError = httpErrorOf(error);
    if (httpError.code !== LOCK_TIMEOUT || this.#locked.has(store)) return;
    this.#locked.set(store, httpError);
    void this.#waitForUnlock(store);
  }

  async #waitForUnlock(store: string): Promise<void> {
    for (;;) {
      try {
        await this.#probe(store);
        break;
      } catch (error) {
        if (httpErrorOf(error).code !== LOCK_TIMEOUT) break;
      }
    }
    this.#locked.delete(store);
  }
}
