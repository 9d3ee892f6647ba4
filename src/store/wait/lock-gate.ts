import { race } from "../../base/async/race.ts";
import { LockTimeoutError, StoreClosedError, StoreDestroyedError } from "../../base/errors.ts";
import { warn } from "../../base/warnings.ts";
import { Code } from "../../native/code.ts";
import { withBriefLockWaits } from "../../native/lock-waits.ts";
import type { Segment } from "../../native/segment.ts";
import { MAX_TIMER_MS, now, startInterval, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { STUCK_LOCK_POLL_MS } from "../timeouts.ts";

export interface LockListener {
  stuck?(error: LockTimeoutError): void;
  resumed?(stuckMs: number): void;
  /** Postponed work has thrown. */
  failed(error: unknown): void;
}

interface RetryLimit {
  timeoutMs?: number;
  /** Like `timeoutMs`, but starts again whenever the lock's holder makes progress with a recovery. */
  stalledMs?: number;
  signal?: AbortSignal;
}

/** Rules out a promise: the gate would not see the LockTimeoutError that rejects it. */
export type Synchronous<R> = R extends PromiseLike<unknown> ? never : R;

const WARNS: LockListener = {
  failed(error) {
    if (!(error instanceof StoreClosedError || error instanceof StoreDestroyedError))
      warn("PLASMID_BACKGROUND_FAILURE", `Work that had waited for a store's lock failed: ${String(error)}`);
  },
};

/**
 * Postpones work while a stopped process holds the store's lock. It is for work that has no caller to report a
 * LockTimeoutError to: that of servers, pools and pending waits. The gate lends its store, of type `S`, to that work,
 * in one of three ways: `tryNow` gives up, `run` postpones, and `retry` lets its caller await the result.
 */
export class LockGate<S = unknown> {
  readonly #segment: Segment;
  readonly #store: S;
  /** In order of arrival. */
  #postponed = new Set<() => unknown>();
  #listener = WARNS;
  #error: LockTimeoutError | undefined;
  #nextPoll: Timeout | undefined;
  #since = 0;
  /** The holder's progress counter, and when it was seen to change. */
  #progress = 0;
  #progressedAt = 0;

  constructor(segment: Segment, store: S) {
    this.#segment = segment;
    this.#store = store;
  }

  /** Call it only on the event loop of the store's server. There, the core never waits for a stuck lock. */
  enable(listener: LockListener): void {
    this.#listener = listener;
  }

  get isServer(): boolean {
    return this.#listener !== WARNS;
  }

  /** The store's `lockTimeout`. */
  get timeoutMs(): number {
    return this.#segment.core.plasmid_lock_timeout(this.#segment.at);
  }

  /** The error that names the holder, while the lock is known to be stuck. */
  get error(): LockTimeoutError | undefined {
    return this.#error;
  }

  /** How long the lock has been known to be stuck, or 0. */
  get stuckMs(): number {
    return this.#error === undefined ? 0 : now() - this.#since;
  }

  /** Tries the lock, and returns `error`. If a stuck lock has become free, the postponed work runs first. */
  probe(): LockTimeoutError | undefined {
    if (this.#error === undefined) this.catches(this.#tryLock());
    else this.#poll();
    return this.#error;
  }

  /** Whether `error` says that the lock is stuck. If so, work is postponed from now on until the lock is free. */
  catches(error: unknown): boolean {
    if (!(error instanceof LockTimeoutError)) return false;
    if (this.#error !== undefined) return true;
    this.#error = error;
    this.#since = now();
    this.#noteProgress();
    this.#listener.stuck?.(error);
    this.#pollLater();
    return true;
  }

  /**
   * Runs `work` now, or after earlier postponed work once the lock is free. If it runs into the stuck lock, it is run
   * again from its start, so it must be repeatable up to its last use of the lock. `onError` gets any other error,
   * so `work` needs no `catch` of its own, which would hide the stuck lock from the gate.
   */
  run<R>(work: (store: S) => Synchronous<R>, onError?: (error: unknown) => void): void {
    const job = () => {
      try {
        work(this.#store);
      } catch (error) {
        if (onError === undefined || error instanceof LockTimeoutError) throw error;
        onError(error);
      }
    };
    if (this.#error !== undefined || !this.#attempt(job)) this.#postponed.add(job);
  }

  /**
   * Runs `work` now, or returns undefined as soon as the lock is found stuck, without blocking the application. For
   * polls, and for results that are optional.
   */
  tryNow<R>(work: (store: S) => Synchronous<R>): R | undefined {
    try {
      return this.#error === undefined ? withBriefLockWaits(() => work(this.#store) as R) : undefined;
    } catch (error) {
      if (this.catches(error)) return undefined;
      throw error;
    }
  }

  /**
   * Like `run`, for work with a result. With a timeout of 0, `work` runs exactly once.
   *
   * @throws (rejects) LockTimeoutError at the limit
   */
  async retry<T>(work: (store: S) => T | Promise<T>, limit: RetryLimit = {}): Promise<T> {
    const { timeoutMs = Infinity, stalledMs = Infinity, signal } = limit;
    const begin = now();
    const end = () => Math.min(begin + timeoutMs, Math.max(begin, this.#progressedAt) + stalledMs);
    for (;;) {
      try {
        return await work(this.#store);
      } catch (error) {
        if (!this.catches(error) || timeoutMs <= 0) throw error;
        const { promise, resolve } = Promise.withResolvers<void>();
        const giveUp = () => {
          this.#postponed.delete(resolve);
          throw error;
        };
        const wait = (): Promise<void> =>
          race(promise, { timeoutMs: end() - now(), signal, onTimeout, onAbort: giveUp });
        const onTimeout = () => {
          const time = now();
          this.#noteProgress();
          return time < end() ? wait() : giveUp();
        };
        this.#postponed.add(resolve);
        const keepAlive = startInterval(() => undefined, MAX_TIMER_MS);
        try {
          await wait();
        } finally {
          keepAlive.cancel();
        }
      }
    }
  }

  #noteProgress(): void {
    const progress = this.#segment.core.plasmid_lock_progress(this.#segment.at);
    if (progress !== this.#progress) this.#progressedAt = now();
    this.#progress = progress;
  }

  #attempt(work: () => unknown): boolean {
    try {
      work();
      return true;
    } catch (error) {
      if (this.catches(error)) return false;
      throw error;
    }
  }

  #tryLock(): LockTimeoutError | undefined {
    const code = withBriefLockWaits(() => this.#segment.core.plasmid_drain(this.#segment.at));
    return code === Code.LOCK_TIMEOUT ? (this.#segment.failure(code) as LockTimeoutError) : undefined;
  }

  // A stopped process must not keep this one from exiting, unless something awaits `retry`.
  #pollLater(): void {
    this.#nextPoll = startTimeout(this.#poll, STUCK_LOCK_POLL_MS);
    if (!this.isServer) this.#nextPoll.unref();
  }

  readonly #poll = (): void => {
    this.#nextPoll?.cancel();
    const { stuckMs } = this;
    this.#error = this.#tryLock();
    this.#noteProgress();
    if (this.#error !== undefined) return void this.#pollLater();
    this.#listener.resumed?.(stuckMs);
    for (const work of this.#postponed) {
      this.#postponed.delete(work);
      try {
        if (!this.#attempt(work)) this.#postponed = new Set([work, ...this.#postponed]);
      } catch (error) {
        this.#listener.failed(error);
      }
      if (this.#error !== undefined) return;
    }
  };
}
