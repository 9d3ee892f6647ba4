import { whenAborted } from "../../base/async/race.ts";
import type { PlasmidError } from "../../base/errors.ts";
import { withBriefLockWaits } from "../../native/lock-waits.ts";
import type { Segment } from "../../native/segment.ts";
import type { Weak } from "../../runtime/collector/collector.ts";
import { coalesced, MAX_TIMER_MS, startUserTimeout, type Timeout } from "../../runtime/time/clock.ts";
import type { LockGate } from "./lock-gate.ts";
import { poller } from "./poller.ts";
import { beginWait } from "./thread-waits.ts";
import { aborted, checkSignal, timeoutOf, type WaitOptions } from "./wait-options.ts";
import type { WakeHandler, WakeLoop } from "./wake-loop.ts";
import { Watcher, Watchers } from "./watchers.ts";

const nothing = () => undefined;

/** Lets code in this thread have certain waits and listeners polled, for a change that the core does not know about. */
export class Waker {
  /** For the WaitQueue only. */
  readonly watchers: Watcher[] = [];
}

/** A pending wait, as its poll sees it. */
export interface Wait {
  /**
   * Polls a part of the wait, such as one target of a list, and returns its result. Until that is true, the part is polled
   * again whenever something that it watches changes, each time followed by the wait. An error ends the wait.
   */
  addPart(poll: () => boolean): boolean;
}

/** Is notified of changes, whether or not a wait is pending. The queue holds it weakly. */
export interface Listener {
  /**
   * Called like the poll of a wait, but not before its waker is woken for the first time.
   *
   * @throws LockTimeoutError, in order to be called again when the lock is free
   */
  onWake(): void;
  /** Called when the store is closed or destroyed, or with an error if this thread can no longer be woken. */
  onEnd(error?: PlasmidError): void;
}

class CallbackWatcher extends Watcher {
  readonly poll: () => boolean;
  readonly finish: (error?: unknown) => void;

  constructor(poll: () => boolean, finish: (error?: unknown) => void) {
    super();
    this.poll = poll;
    this.finish = finish;
  }
}

class PendingWait extends Watcher implements Wait {
  parts: Set<Watcher> | undefined;
  finish: (error?: unknown) => void = nothing;
  readonly #poll: (wait: Wait) => boolean;
  readonly #watchers: Watchers;

  constructor(poll: (wait: Wait) => boolean, watchers: Watchers) {
    super();
    this.#poll = poll;
    this.#watchers = watchers;
  }

  poll(): boolean {
    return this.#poll(this);
  }

  addPart(poll: () => boolean): boolean {
    const pollPart = () => {
      if (this.parts?.has(part)) this.#watchers.wake([this]);
      return poll();
    };
    const part: Watcher = new CallbackWatcher(pollPart, error =>
      error === undefined ? this.parts!.delete(part) : this.finish(error),
    );
    try {
      if (this.#watchers.poll(part)) return true;
    } catch (error) {
      this.#watchers.end(part);
      throw error;
    }
    this.parts ??= new Set();
    this.parts.add(part);
    return false;
  }

  end(): void {
    this.#watchers.end(this);
    if (this.parts !== undefined) for (const part of this.parts) this.#watchers.end(part);
  }
}

/** A store's pending waits. Each settles once: on success, error, timeout, abort, or when the store closes. */
export class WaitQueue implements WakeHandler {
  readonly lock: LockGate;
  readonly pollingOption: boolean;
  readonly #watchers: Watchers;
  readonly #pending = new Set<PendingWait>();
  readonly #listeners = new Map<Weak<Listener>, { watcher: Watcher; waker: Waker }>();
  readonly #store: string;
  #wakeLoop!: WakeLoop;
  /** How many waits have succeeded since the last one began. */
  #arrivals = 0;
  readonly #ended: (closed: boolean) => PlasmidError;

  /** `ended` creates the error for waits still pending when the store is closed (true) or destroyed (false). */
  constructor(segment: Segment, lock: LockGate, pollingOption: boolean, ended: (closed: boolean) => PlasmidError) {
    this.lock = lock;
    this.pollingOption = pollingOption;
    this.#watchers = new Watchers(segment, lock);
    this.#store = segment.name;
    this.#ended = ended;
  }

  attach(loop: WakeLoop): void {
    this.#wakeLoop = loop;
  }

  /** Whether this thread uses the poller. A server has other work, and leaves the cores to its clients and workers. */
  get usesPoller(): boolean {
    return this.pollingOption && !this.lock.isServer && this.#wakeLoop.isPollable;
  }

  /**
   * Resolves when `poll` returns true, and rejects if it throws. `poll` runs now, and again when something changes for
   * which its last run has requested a wake-up from the core, or when `waker` is woken. `onTimeout` returns or throws the
   * error to reject with, or returns undefined to resolve.
   *
   * Once it is pending, a wait outlasts a stuck lock, so `poll` must be repeatable after a LockTimeoutError.
   */
  until(
    poll: (wait: Wait) => boolean,
    options?: WaitOptions,
    onTimeout: () => unknown = nothing,
    waker?: Waker,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const timeoutMs = timeoutOf(options);
      const signal = checkSignal(options, this.#store);
      const wait = new PendingWait(poll, this.#watchers);
      if (!this.#begin(wait)) return resolve();
      const endWait = beginWait();
      let timer: Timeout | undefined;
      let forgetSignal: (() => void) | undefined;
      const settle = (error: unknown, isTimeout = false) => {
        if (!this.#pending.delete(wait)) return;
        if (error === undefined && !isTimeout) this.#countArrival();
        wait.end();
        if (waker !== undefined) remove(waker, wait);
        endWait();
        timer?.cancel();
        forgetSignal?.();
        this.#wakeLoop.release();
        if (error === undefined) resolve();
        else reject(error);
      };
      // Don't assign a function literal here. V8 allocates those in the old generation, where one would retain the wait's
      // result until a full garbage collection.
      wait.finish = settle;
      waker?.watchers.push(wait);
      this.#pending.add(wait);
      this.#expectReply(wait);
      if (signal) forgetSignal = whenAborted(signal, () => settle(aborted(signal, this.#store)));
      if (timeoutMs <= MAX_TIMER_MS)
        timer = startUserTimeout(
          () =>
            settle(
              withBriefLockWaits(() => outcome(onTimeout)),
              true,
            ),
          timeoutMs,
        );
    });
  }

  // Polls a new wait, and returns whether it is pending.
  #begin(wait: PendingWait): boolean {
    let isPending = false;
    try {
      if (this.lock.isServer ? this.#watchers.pollOutlasting(wait) : this.#watchers.poll(wait)) {
        this.#wakeLoop.rest();
      } else {
        this.#wakeLoop.hold();
        isPending = true;
      }
      return isPending;
    } finally {
      if (!isPending) wait.end();
    }
  }

  #countArrival(): void {
    this.#arrivals++;
    poller.arrived();
  }

  // In an exchange of requests and replies, one wait ends and one begins, however many others are idle.
  #expectReply({ parts }: PendingWait): void {
    const isLone = (this.#pending.size === 1 || this.#arrivals === 1) && (parts?.size ?? 1) === 1;
    this.#arrivals = 0;
    if (isLone && this.usesPoller) poller.expect(this.#wakeLoop);
  }

  /** Notifies the listener until `unlisten`. @throws SystemError if this thread can't be woken. */
  listen(listener: Weak<Listener>, waker: Waker): void {
    this.#wakeLoop.listen();
    const poll = () => {
      listener.deref()?.onWake();
      return false;
    };
    const watcher = new CallbackWatcher(poll, error => listener.deref()?.onEnd(error as PlasmidError));
    this.#listeners.set(listener, { watcher, waker });
    waker.watchers.push(watcher);
  }

  unlisten(listener: Weak<Listener>): void {
    const listening = this.#listeners.get(listener);
    if (listening === undefined) return;
    this.#listeners.delete(listener);
    this.#watchers.end(listening.watcher);
    remove(listening.waker, listening.watcher);
    this.#wakeLoop.unlisten();
  }

  /** Polls the waits and listeners of `waker`. */
  wake({ watchers }: Waker): void {
    if (watchers.length > 0) this.#watchers.wake(watchers);
  }

  /** Handles the changes that the core has reported so far. See `plasmid_waiters_check` for `isPeriodic`. */
  poll(isPeriodic = false): void {
    this.#watchers.check(isPeriodic);
  }

  /** Calls `poll` from a timer, where the current stack no longer keeps garbage alive. */
  readonly pollSoon = coalesced(() => this.poll(), 0);

  /** Has the next `poll` include the waits of `waker`, or by default the wait or listener that is calling this. */
  watchAnything(waker?: Waker): void {
    if (waker === undefined) this.#watchers.watchAnything();
    else for (const watcher of waker.watchers) this.#watchers.watchAnything(watcher);
  }

  /** Stops all listeners before the store closes. */
  stopListeners(): void {
    for (const listener of [...this.#listeners.keys()]) listener.deref()?.onEnd();
  }

  destroyed(): void {
    this.#end(false);
  }

  closed(): void {
    this.#end(true);
  }

  failed(error: PlasmidError): void {
    for (const listener of [...this.#listeners.keys()]) listener.deref()?.onEnd(error);
    for (const pending of [...this.#pending]) pending.finish(error);
  }

  #end(closed: boolean): void {
    this.stopListeners();
    for (const pending of [...this.#pending]) pending.finish(this.#ended(closed));
  }
}

function remove({ watchers }: Waker, watcher: Watcher): void {
  watchers.splice(watchers.indexOf(watcher), 1);
}

// Returns what `onTimeout` returns or throws. An error thrown from the timer would leave the promise pending.
function outcome(onTimeout: () => unknown): unknown {
  try {
    return onTimeout();
  } catch (error) {
    return error;
  }
}
