import { now } from "../../runtime/time/clock.ts";
import { FIRST_REQUEST_TIMEOUT_MS, LOGIN_IDLE_TIMEOUT_MS } from "../timeouts.ts";

/** Number of recent request counters remembered, which limits how far out of order a request may arrive. */
const WINDOW = 1024;

/** Prevents replays: accepts each request counter once, and rejects those more than 1,023 below the highest seen. */
export class CounterWindow {
  readonly #seen = new Uint8Array(WINDOW);
  #highest = 0;

  accept(counter: number): boolean {
    if (!Number.isSafeInteger(counter) || counter < 1 || counter <= this.#highest - WINDOW) return false;
    if (counter > this.#highest) {
      if (counter - this.#highest >= WINDOW) this.#seen.fill(0);
      else for (let skipped = this.#highest + 1; skipped < counter; skipped++) this.#seen[skipped % WINDOW] = 0;
      this.#highest = counter;
    } else if (this.#seen[counter % WINDOW] === 1) {
      return false;
    }
    this.#seen[counter % WINDOW] = 1;
    return true;
  }
}

export interface Login {
  readonly id: string;
  readonly node: string;
  readonly key: string;
  readonly counters: CounterWindow;
}

const MAX_ACTIVE = 4096;
const MAX_NEW = 256;

/** Logins in LRU order. The least recently used is evicted when the limit is exceeded. */
class LoginList {
  readonly #logins = new Map<string, { login: Login; usedMs: number }>();
  readonly #limit: number;
  readonly #timeoutMs: number;

  constructor(limit: number, timeoutMs: number) {
    this.#limit = limit;
    this.#timeoutMs = timeoutMs;
  }

  find(id: string): Login | undefined {
    this.#removeExpired();
    return this.#logins.get(id)?.login;
  }

  use(login: Login): void {
    this.#logins.delete(login.id);
    this.#logins.set(login.id, { login, usedMs: now() });
    if (this.#logins.size > this.#limit) this.#logins.delete(this.#logins.keys().next().value!);
  }

  delete(id: string): void {
    this.#logins.delete(id);
  }

  #removeExpired(): void {
    for (const [id, { usedMs }] of this.#logins) {
      if (now() - usedMs <= this.#timeoutMs) break;
      this.#logins.delete(id);
    }
  }
}

/** A server's logins. They are not persisted, so a captured request cannot be replayed after a restart. */
export class Logins {
  readonly #active = new LoginList(MAX_ACTIVE, LOGIN_IDLE_TIMEOUT_MS);
  /** Logins that have had no request yet. They are kept apart so that they cannot evict active ones. */
  readonly #new = new LoginList(MAX_NEW, FIRST_REQUEST_TIMEOUT_MS);

  begin(id: string, node: string, key: string): void {
    this.#new.use({ id, node, key, counters: new CounterWindow() });
  }

  find(id: string): Login | undefined {
    return this.#active.find(id) ?? this.#new.find(id);
  }

  /** Records that the login has had a valid request. */
  use(login: Login): void {
    this.#new.delete(login.id);
    this.#active.use(login);
  }
}
