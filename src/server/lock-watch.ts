import { type HttpError, httpErrorOf } from "./http/http-error.ts";

const LOCK_TIMEOUT = "ERR_PLASMID_LOCK_TIMEOUT";

/** Knows the stores whose lock a stopped process holds. Each request for one would block the event loop for the whole timeout. */
export class LockWatch {
  readonly #locked = new Map<string, HttpError>();
  readonly #probe: (store: string) => Promise<void>;

  /** @param probe takes the lock of a store on another thread */
  constructor(probe: (store: string) => Promise<void>) {
    this.#probe = probe;
  }

  /** @throws HttpError if the store is still locked */
  check(store: string): void {
    const error = this.#locked.get(store);
    if (error !== undefined) throw error;
  }

  /** Notes the error of a call on a store. After a timeout of the lock, `check` fails until the lock is free. */
  note(store: string, error: unknown): void {
    const answer = httpErrorOf(error);
    if (answer.code !== LOCK_TIMEOUT || this.#locked.has(store)) return;
    this.#locked.set(store, answer);
    void this.#follow(store);
  }

  async #follow(store: string): Promise<void> {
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
