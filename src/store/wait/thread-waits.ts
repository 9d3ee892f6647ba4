// What this thread is waiting for, across all of its stores. A task worker gives the slots of waiting tasks to others.

import { now } from "../../base/clock.ts";

/** The number of calls that are waiting asynchronously for an object, space, a lock, a message or a cached value. */
export const threadWaits = { count: 0 };

/** Counts a caller in `threadWaits` that does not wait in a `WaitQueue` itself, but behind another caller. */
export async function countAsWait<T>(work: Promise<T>): Promise<T> {
  threadWaits.count++;
  try {
    return await work;
  } finally {
    threadWaits.count--;
  }
}

export interface BlockingListener {
  /** Calls that block for less than this are not reported. */
  readonly delayMs: number;
  onChange(isBlocked: boolean): void;
}

let listener: BlockingListener | undefined;

/** Sets the listener for synchronous waits of this thread. */
export function watchBlocking(given: BlockingListener): void {
  listener = given;
}

/** One call that blocks this thread, from its creation until it is disposed. */
export class BlockingCall implements Disposable {
  readonly #reportAt = now() + (listener?.delayMs ?? Infinity);
  #isReported = false;

  /** Reports the call if that is due. Returns how long it may sleep before it calls this again, or until `deadline`. */
  nextSleepMs(deadline: number): number {
    if (!this.#isReported && now() >= this.#reportAt) {
      this.#isReported = true;
      listener!.onChange(true);
    }
    return Math.max(0, (this.#isReported ? deadline : Math.min(deadline, this.#reportAt)) - now());
  }

  [Symbol.dispose](): void {
    if (this.#isReported) listener!.onChange(false);
  }
}
