import { withBriefLockWaits } from "../../native/lock-waits.ts";
import type { Segment } from "../../native/segment.ts";
import type { LockGate } from "./lock-gate.ts";

let count = 0;

/** Work that is repeated whenever something that it has asked the core about may have changed. */
export abstract class Watcher {
  /** Watchers that are due together are polled in the order of their creation. */
  readonly order = ++count;
  /** Its number as a waiter of the core, or 0. */
  waiter = 0;
  state: "idle" | "due" | "ended" = "idle";
  isPolling = false;

  /** Returns true when the work is done. Must be repeatable after a LockTimeoutError. */
  abstract poll(): boolean;
  /** Called after a wake-up's poll has returned true, or has thrown. */
  abstract finish(error?: unknown): void;
}

const byOrder = (a: Watcher, b: Watcher): number => a.order - b.order;

/**
 * Polls the watchers of a Store that a wake-up concerns, and no others. The core notes what each poll requests a wake-up
 * for: see csrc/api/wait/watches.h. A watcher that requests none is polled only by `wake`.
 */
export class Watchers {
  readonly #segment: Segment;
  readonly #lock: LockGate;
  /** By their numbers in the core. */
  readonly #waiters: (Watcher | undefined)[] = [];
  /** The watchers that the core cannot filter, such as those that wait for space. */
  readonly #unfiltered = new Set<Watcher>();
  #due: Watcher[] = [];
  #current: Watcher | undefined;
  #isRunning = false;
  #awaitsLock = false;

  constructor(segment: Segment, lock: LockGate) {
    this.#segment = segment;
    this.#lock = lock;
  }

  /** Polls a watcher now, and ends it if it is done. If it throws, the caller must end it or poll it again. */
  poll(watcher: Watcher): boolean {
    const { core, at } = this.#segment;
    const outer = this.#current;
    if (this.#unfiltered.size > 0) this.#unfiltered.delete(watcher);
    const waiter = core.plasmid_waiter_begin(at, watcher.waiter);
    watcher.waiter = waiter;
    // Filling the gap keeps the array dense.
    while (this.#waiters.length < waiter) this.#waiters.push(undefined);
    if (waiter !== 0) this.#waiters[waiter] = watcher;
    watcher.isPolling = true;
    this.#current = watcher;
    let isDone = false;
    try {
      isDone = watcher.poll();
      return isDone;
    } finally {
      this.#current = outer;
      watcher.isPolling = false;
      if (isDone || watcher.state === "ended") this.end(watcher);
      else if (core.plasmid_waiter_end(at, waiter, 0) === 1) this.#unfiltered.add(watcher);
    }
  }

  /** Like `poll`, but if the lock is stuck, returns false and polls the watcher again when it is free. */
  pollOutlasting(watcher: Watcher): boolean {
    try {
      return this.poll(watcher);
    } catch (error) {
      if (!this.#lock.catches(error)) throw error;
      // It may not have requested a wake-up.
      this.watchAnything(watcher);
      if (!this.#awaitsLock) this.#lock.run(this.#resume);
      this.#awaitsLock = true;
      return false;
    }
  }

  readonly #resume = (): void => {
    this.#awaitsLock = false;
    this.check();
  };

  end(watcher: Watcher): void {
    watcher.state = "ended";
    if (watcher.isPolling) return;
    if (this.#unfiltered.size > 0) this.#unfiltered.delete(watcher);
    if (watcher.waiter === 0) return;
    this.#segment.core.plasmid_waiter_end(this.#segment.at, watcher.waiter, 1);
    this.#waiters[watcher.waiter] = undefined;
    watcher.waiter = 0;
  }

  /** Polls the watchers whose objects have changed. See `plasmid_waiters_check` for `isPeriodic`. */
  check(isPeriodic = false): void {
    const { core, at } = this.#segment;
    const from = this.#due.length;
    let waiter = core.plasmid_waiters_check(at, +isPeriodic);
    // Each finds out for itself why the store cannot be used.
    if (waiter < 0) for (const watcher of this.#waiters) this.#add(watcher);
    for (; waiter > 0; waiter = core.plasmid_waiters_next(at)) this.#add(this.#waiters[waiter]);
    if (this.#unfiltered.size > 0) for (const watcher of this.#unfiltered) this.#add(watcher);
    if (from === 0 && this.#due.length > 1) this.#due.sort(byOrder);
    this.#run();
  }

  /** Polls watchers now, or after the poll that is running. */
  wake(watchers: readonly Watcher[]): void {
    for (const watcher of watchers) this.#add(watcher);
    this.#run();
  }

  /** Has a watcher, by default the running one, polled at the next check, whatever has changed. */
  watchAnything(watcher = this.#current): void {
    if (watcher !== undefined && watcher.state !== "ended") this.#unfiltered.add(watcher);
  }

  #add(watcher: Watcher | undefined): void {
    if (watcher?.state !== "idle") return;
    watcher.state = "due";
    this.#due.push(watcher);
  }

  #run(): void {
    if (this.#isRunning || this.#due.length === 0) return;
    // The first poll of a new wait is running.
    if (this.#current !== undefined) return void queueMicrotask(() => this.#run());
    this.#isRunning = true;
    try {
      withBriefLockWaits(this.#pollDue);
    } finally {
      this.#isRunning = false;
    }
  }

  readonly #pollDue = (): void => {
    // A poll may add more.
    for (const watcher of this.#due) {
      if (watcher.state !== "due") continue;
      watcher.state = "idle";
      try {
        if (this.pollOutlasting(watcher)) watcher.finish();
      } catch (error) {
        watcher.finish(error);
      }
    }
    this.#due = [];
  };
}
