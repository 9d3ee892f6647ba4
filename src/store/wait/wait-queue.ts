import { whenAborted } from "../../base/async/race.ts";
import type { PlasmidError } from "../../base/errors.ts";
import { withBriefLockWaits } from "../../native/lock-waits.ts";
import type { Weak } from "../../runtime/collector/collector.ts";
import { MAX_TIMER_MS, startUserTimeout, type Timeout } from "../../runtime/time/clock.ts";
import type { LockGate } from "./lock-gate.ts";
import { poller } from "./poller.ts";
import { beginWait } from "./thread-waits.ts";
import { aborted, checkSignal, timeoutOf, type WaitOptions } from "./wait-options.ts";
import type { WakeHandler, WakeLoop } from "./wake-loop.ts";

/** While at most this many objects are awaited, each wake-up checks the pending waits without delay. */
const MAX_UNTHROTTLED = 256;

/** Above MAX_UNTHROTTLED, polls pause 1 ms per this many awaited objects, which keeps polling to 20% of the time. */
const OBJECTS_PER_MS = 500;

const one = () => 1;
const nothing = () => undefined;

/** Bit mask of all wake-up groups. Names and ids are hashed into 32 groups. */
export const ALL_GROUPS = -1;

/** Selects the wake-ups that concern a wait: names and ids are hashed into 32 groups, one bit each in `groups`. */
export interface Interest {
  groups: number;
}

const EVERYTHING: Interest = { groups: ALL_GROUPS };

interface PendingWait {
  poll(): boolean;
  /** The number of objects being awaited. */
  count(): number;
  readonly interest: Interest;
  finish(error?: unknown): void;
}

/** Receives every wake-up, whether or not a wait is pending. The queue holds it weakly. */
export interface Listener {
  /** @throws LockTimeoutError, in order to be called again when the lock is free */
  onWake(): void;
  /** Called when the store is closed or destroyed, or with an error if this thread can no longer be woken. */
  onEnd(error?: PlasmidError): void;
}

/** A store's pending waits. Each settles once: on success, error, timeout, abort, or when the store closes. */
export class WaitQueue implements WakeHandler {
  readonly lock: LockGate;
  readonly pollingOption: boolean;
  readonly #pending = new Set<PendingWait>();
  readonly #listeners = new Set<Weak<Listener>>();
  readonly #store: string;
  #wakeLoop!: WakeLoop;
  #pauseMs = 0;
  readonly #ended: (closed: boolean) => PlasmidError;

  /** `ended` creates the error for waits still pending when the store is closed (true) or destroyed (false). */
  constructor(store: string, lock: LockGate, pollingOption: boolean, ended: (closed: boolean) => PlasmidError) {
    this.lock = lock;
    this.pollingOption = pollingOption;
    this.#store = store;
    this.#ended = ended;
  }

  attach(loop: WakeLoop): void {
    this.#wakeLoop = loop;
  }

  /** Whether this thread uses the poller. A server has other work, and leaves the cores to its clients and workers. */
  get usesPoller(): boolean {
    return this.pollingOption && !this.lock.isServer && this.#wakeLoop.isPollable;
  }

  /** Delay between polls. Each poll checks every awaited object, so constant polling could starve the application. */
  get pauseMs(): number {
    return this.#pauseMs;
  }

  /**
   * Resolves when `poll` returns true, and rejects if it throws. `poll` runs now and on each wake-up that matches
   * `interest`, and must request the next wake-up from the core before it returns false. `onTimeout` returns or throws
   * the error to reject with, or returns undefined to resolve. `count` returns the number of awaited objects.
   *
   * Once it is pending, a wait outlasts a stuck lock, so `poll` must be repeatable after a LockTimeoutError.
   */
  until(
    poll: () => boolean,
    options?: WaitOptions,
    onTimeout: () => unknown = nothing,
    count: () => number = one,
    interest = EVERYTHING,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const timeoutMs = timeoutOf(options);
      const signal = checkSignal(options, this.#store);
      if (this.lock.isServer ? this.#outlasting(poll) : poll()) {
        this.#wakeLoop.rest();
        resolve();
        return;
      }
      this.#wakeLoop.hold();
      const endWait = beginWait();
      let timer: Timeout | undefined;
      let forgetSignal: (() => void) | undefined;
      const pending: PendingWait = {
        poll,
        count,
        interest,
        finish: error => {
          if (!this.#pending.delete(pending)) return;
          endWait();
          timer?.cancel();
          forgetSignal?.();
          this.#wakeLoop.release();
          if (error === undefined) resolve();
          else reject(error);
        },
      };
      if (this.#pending.add(pending).size === 1 && this.usesPoller && count() === 1) poller.expect(this.#wakeLoop);
      if (signal) forgetSignal = whenAborted(signal, () => pending.finish(aborted(signal, this.#store)));
      if (timeoutMs <= MAX_TIMER_MS)
        timer = startUserTimeout(() => pending.finish(withBriefLockWaits(() => outcome(onTimeout))), timeoutMs);
    });
  }

  /** Notifies the listener of every wake-up from now on. @throws SystemError if this thread can't be woken. */
  listen(listener: Weak<Listener>): void {
    this.#wakeLoop.listen();
    this.#listeners.add(listener);
  }

  /** Removes a listener, and polls the pending waits because one may depend on it. */
  unlisten(listener: Weak<Listener>): void {
    if (!this.#listeners.delete(listener)) return;
    this.#wakeLoop.unlisten();
    this.poll();
  }

  poll(groups = ALL_GROUPS): void {
    withBriefLockWaits(() => this.#poll(groups));
  }

  #poll(groups: number): void {
    for (const listener of [...this.#listeners]) this.#outlasting(() => listener.deref()?.onWake());
    let count = 0;
    for (const pending of this.#pending) {
      if (groups !== ALL_GROUPS && (pending.interest.groups & groups) === 0) continue;
      try {
        if (this.#outlasting(pending.poll)) {
          poller.arrived();
          pending.finish();
        } else count += pending.count();
      } catch (error) {
        pending.finish(error);
      }
    }
    this.#pauseMs = count > MAX_UNTHROTTLED ? count / OBJECTS_PER_MS : 0;
  }

  // A poll that finds the lock stuck may not have requested a wake-up, so it is repeated afterwards.
  #outlasting<T>(poll: () => T): T | false {
    try {
      return poll();
    } catch (error) {
      if (!this.lock.catches(error)) throw error;
      this.lock.run(this.#pollAll);
      return false;
    }
  }

  readonly #pollAll = (): void => this.poll();

  /** Stops all listeners before the store closes. */
  stopListeners(): void {
    for (const listener of [...this.#listeners]) listener.deref()?.onEnd();
  }

  destroyed(): void {
    this.#end(false);
  }

  closed(): void {
    this.#end(true);
  }

  failed(error: PlasmidError): void {
    for (const listener of [...this.#listeners]) listener.deref()?.onEnd(error);
    for (const pending of [...this.#pending]) pending.finish(error);
  }

  #end(closed: boolean): void {
    this.stopListeners();
    for (const pending of [...this.#pending]) pending.finish(this.#ended(closed));
  }
}

// Returns what `onTimeout` returns or throws. An error thrown from the timer would leave the promise pending.
function outcome(onTimeout: () => unknown): unknown {
  try {
    return onTimeout();
  } catch (error) {
    return error;
  }
}
