// What this thread is waiting for, across all of its stores. A task worker gives the slots of waiting tasks to others.

import type { AsyncLocalStorage } from "node:async_hooks";
import { now } from "../../runtime/time/clock.ts";

/** Receives 1 when a wait begins, and -1 when it ends. */
type WaitListener = (change: 1 | -1) => void;

/** Created on first use, because only task workers need it, and loading its module takes milliseconds. */
let waitListeners: AsyncLocalStorage<WaitListener> | undefined;

/** Reports the waits of `work`, and of everything that it starts, for an object, space, a lock, a message or a cached value. */
export function watchWaitsOf<T>(work: () => T, onChange: WaitListener): T {
  waitListeners ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)();
  return waitListeners.run(onChange, work);
}

/** Counts a wait until the returned function is called. */
export function beginWait(): () => void {
  const onChange = waitListeners?.getStore();
  onChange?.(1);
  return () => onChange?.(-1);
}

/** Counts a caller that does not wait in a `WaitQueue` itself, but behind another caller. */
export async function countAsWait<T>(work: Promise<T>): Promise<T> {
  const endWait = beginWait();
  try {
    return await work;
  } finally {
    endWait();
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
