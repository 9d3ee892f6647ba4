import { MAX_TIMER_MS, startUserTimeout, type Timeout } from "../../base/clock.ts";
import type { PlasmidError } from "../../base/errors.ts";
import { whenAborted } from "../../base/race.ts";
import { aborted, checkSignal, timeoutOf, type WaitOptions } from "./wait-options.ts";
import type { WakeHandler, WakeLoop } from "./wake-loop.ts";

/** So many awaited objects need no pause between two looks. */
const FEW = 256;

/** With more, the pause has a millisecond for each so many. Looks then take a fifth of the thread's time. */
const OBJECTS_PER_MS = 500;

const one = () => 1;

/** The groups of names and ids whose waiters are to look. */
export const ALL_GROUPS = -1;

/** The groups of the objects that a wait is for, as bits: see plasmid_woken. */
export interface Interest {
  groups: number;
}

const EVERYTHING: Interest = { groups: ALL_GROUPS };

interface PendingWait {
  look(): boolean;
  /** The number of objects that it waits for. */
  count(): number;
  readonly interest: Interest;
  finish(error?: unknown): void;
}

/** Gets every wake-up, whether or not a wait is pending. The queue does not keep it alive. */
export interface Listener {
  woken(): void;
  /** The store was closed or destroyed. With an error: this thread can no longer be woken. */
  over(error?: PlasmidError): void;
}

/** The pending waits of one store. Each ends once: with success, an error, its timeout, its signal, or the store. */
export class WaitQueue implements WakeHandler {
  readonly #pending = new Set<PendingWait>();
  readonly #listeners = new Set<WeakRef<Listener>>();
  readonly #store: string;
  #wakeLoop!: WakeLoop;
  #pauseMs = 0;
  readonly #ended: (closed: boolean) => PlasmidError;

  /** `ended` makes the error of the waits that end with the store, which was closed (true) or destroyed. */
  constructor(store: string, ended: (closed: boolean) => PlasmidError) {
    this.#store = store;
    this.#ended = ended;
  }

  attach(loop: WakeLoop): void {
    this.#wakeLoop = loop;
  }

  /** A look takes time for each awaited object. With many of them, the program would do little else without a pause. */
  get pauseMs(): number {
    return this.#pauseMs;
  }

  /** The number of pending waits. */
  get size(): number {
    return this.#pending.size;
  }

  /**
   * Resolves when `look` returns true, and rejects with the error that it throws. `look` is called now and at each wake-up; before it returns
   * false, it must ask the core for the next one. At the timeout `late` throws or returns the error to reject with, or returns undefined to
   * resolve. `count`: the number of awaited objects. At a wake-up for groups without `interest`, `look` is not called.
   */
  until(
    look: () => boolean,
    options: WaitOptions | undefined,
    late: () => unknown,
    count: () => number = one,
    interest = EVERYTHING,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const timeoutMs = timeoutOf(options);
      const signal = checkSignal(options, this.#store);
      if (look()) {
        this.#wakeLoop.rest();
        resolve();
        return;
      }
      this.#wakeLoop.hold();
      let timer: Timeout | undefined;
      let forgetSignal: (() => void) | undefined;
      const pending: PendingWait = {
        look,
        count,
        interest,
        finish: error => {
          if (!this.#pending.delete(pending)) return;
          timer?.cancel();
          forgetSignal?.();
          this.#wakeLoop.release();
          if (error === undefined) resolve();
          else reject(error);
        },
      };
      this.#pending.add(pending);
      if (signal) forgetSignal = whenAborted(signal, () => pending.finish(aborted(signal, this.#store)));
      if (timeoutMs <= MAX_TIMER_MS) timer = startUserTimeout(() => pending.finish(outcome(late)), timeoutMs);
    });
  }

  /** Tells the listener of every wake-up from now on. @throws SystemError if this thread can't be woken. */
  listen(listener: WeakRef<Listener>): void {
    this.#wakeLoop.listen();
    this.#listeners.add(listener);
  }

  /** Ends `listen`. Pending waits look again, because one may wait for the listener. */
  unlisten(listener: WeakRef<Listener>): void {
    if (!this.#listeners.delete(listener)) return;
    this.#wakeLoop.unlisten();
    this.look();
  }

  look(groups = ALL_GROUPS): void {
    for (const listener of [...this.#listeners]) listener.deref()?.woken();
    let count = 0;
    for (const pending of this.#pending) {
      if (groups !== ALL_GROUPS && (pending.interest.groups & groups) === 0) continue;
      try {
        if (pending.look()) pending.finish();
        else count += pending.count();
      } catch (error) {
        pending.finish(error);
      }
    }
    this.#pauseMs = count > FEW ? count / OBJECTS_PER_MS : 0;
  }

  /** Ends all listeners before the store closes. */
  silence(): void {
    for (const listener of [...this.#listeners]) listener.deref()?.over();
  }

  destroyed(): void {
    this.#end(false);
  }

  closed(): void {
    this.#end(true);
  }

  failed(error: PlasmidError): void {
    for (const listener of [...this.#listeners]) listener.deref()?.over(error);
    for (const pending of [...this.#pending]) pending.finish(error);
  }

  #end(closed: boolean): void {
    this.silence();
    for (const pending of [...this.#pending]) pending.finish(this.#ended(closed));
  }
}

// An error that a timer throws is not caught, and the promise would never settle.
function outcome(late: () => unknown): unknown {
  try {
    return late();
  } catch (error) {
    return error;
  }
}
