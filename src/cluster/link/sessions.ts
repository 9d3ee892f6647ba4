import { now } from "../../base/clock.ts";
import { FIRST_REQUEST_TIMEOUT_MS, SESSION_IDLE_TIMEOUT_MS } from "../timeouts.ts";
import { CounterWindow } from "./counter-window.ts";

/** Server-side state of a client that has logged in. */
export interface Session {
  readonly id: string;
  readonly node: string;
  readonly key: string;
  readonly counters: CounterWindow;
}

const MAX_ACTIVE = 4096;
const MAX_NEW = 256;

/** Sessions in LRU order. The least recently used is evicted when the limit is exceeded. */
class SessionList {
  readonly #sessions = new Map<string, { session: Session; usedMs: number }>();
  readonly #limit: number;
  readonly #timeoutMs: number;

  constructor(limit: number, timeoutMs: number) {
    this.#limit = limit;
    this.#timeoutMs = timeoutMs;
  }

  find(id: string, nowMs: number): Session | undefined {
    this.#removeExpired(nowMs);
    return this.#sessions.get(id)?.session;
  }

  use(session: Session, nowMs: number): void {
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, { session, usedMs: nowMs });
    if (this.#sessions.size > this.#limit) this.#sessions.delete(this.#sessions.keys().next().value!);
  }

  delete(id: string): void {
    this.#sessions.delete(id);
  }

  #removeExpired(nowMs: number): void {
    for (const [id, { usedMs }] of this.#sessions) {
      if (nowMs - usedMs <= this.#timeoutMs) break;
      this.#sessions.delete(id);
    }
  }
}

/** A server's sessions. They are not persisted, so a captured request cannot be replayed after a restart. */
export class Sessions {
  readonly #active = new SessionList(MAX_ACTIVE, SESSION_IDLE_TIMEOUT_MS);
  /** Sessions that have had no request yet. They are kept apart so that they cannot evict active ones. */
  readonly #new = new SessionList(MAX_NEW, FIRST_REQUEST_TIMEOUT_MS);
  readonly #now: () => number;

  /** `readClock` returns monotonic time in milliseconds. */
  constructor(readClock = () => now()) {
    this.#now = readClock;
  }

  begin(id: string, node: string, key: string): void {
    this.#new.use({ id, node, key, counters: new CounterWindow() }, this.#now());
  }

  find(id: string): Session | undefined {
    const now = this.#now();
    return this.#active.find(id, now) ?? this.#new.find(id, now);
  }

  /** Records that the session has had a valid request. */
  use(session: Session): void {
    this.#new.delete(session.id);
    this.#active.use(session, this.#now());
  }
}
