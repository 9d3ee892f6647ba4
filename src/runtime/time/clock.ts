import { areTimersReplaced, type Clock, createTimeout, realClock, type Timeout } from "./real-clock.ts";

// All timers and monotonic clock reads of the package go through this module. A lint rule enforces that.

export type { Clock, Timeout };

/** The maximum delay of a timer. With a longer one, `setTimeout` fires immediately. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

let clock = realClock;

/** Returns monotonic time in milliseconds. */
export function now(): number {
  return clock.now();
}

/** Replaces this thread's clock until the result is disposed. Running timers stay on the clock that started them. */
export function useClock(replacement: Clock): Disposable {
  const previous = clock;
  clock = replacement;
  return {
    [Symbol.dispose]() {
      clock = previous;
    },
  };
}

/** Calls `work` once after `ms`. For internal timers, which must not fire when a test advances fake timers. */
export function startTimeout(work: () => void, ms: number): Timeout {
  return clock.startTimeout(work, ms);
}

/** Like `startTimeout`, for a duration that the user chose: it also fires once fake timers have advanced by `ms`. */
export function startUserTimeout(work: () => void, ms: number): Timeout {
  if (!areTimersReplaced()) return startTimeout(work, ms);
  const clearFake = globalThis.clearTimeout;
  const cancel = () => {
    real.cancel();
    clearFake(fake);
  };
  const fire = () => {
    cancel();
    work();
  };
  const real = startTimeout(fire, ms);
  const fake = globalThis.setTimeout(fire, ms);
  // Some fake timers are plain numbers.
  return createTimeout(cancel, () => [real.unref(), fake?.unref?.()]);
}

/** Calls `work` every `ms` until cancelled. */
export function startInterval(work: () => void, ms: number): Timeout {
  let isUnreferenced = false;
  const tick = () => {
    // Restart the timer first, so that `work` can cancel the interval, and an error in `work` doesn't stop it.
    timer = startTimeout(tick, ms);
    if (isUnreferenced) timer.unref();
    work();
  };
  let timer = startTimeout(tick, ms);
  const unref = () => {
    isUnreferenced = true;
    timer.unref();
  };
  return createTimeout(() => timer.cancel(), unref);
}

/**
 * Returns a function that schedules `work` to run after `ms`, unless it is already scheduled. The timer keeps the
 * process alive only if `ms` is 0.
 */
export function coalesced(work: () => void, ms: number): () => void {
  let isScheduled = false;
  const run = () => {
    isScheduled = false;
    work();
  };
  return () => {
    if (isScheduled) return;
    isScheduled = true;
    const timer = startTimeout(run, ms);
    if (ms > 0) timer.unref();
  };
}

/** Like `Bun.sleep`, but fake timers cannot make it hang. */
export function sleep(ms: number): Promise<void> {
  return new Promise(resolve => startUserTimeout(resolve, ms));
}

/** Like `AbortSignal.timeout`, but runs on the clock that `useClock` installed, if any. */
export function timeoutSignal(ms: number): AbortSignal {
  if (clock === realClock) return AbortSignal.timeout(ms);
  const controller = new AbortController();
  startTimeout(() => controller.abort(new DOMException("The operation timed out.", "TimeoutError")), ms).unref();
  return controller.signal;
}

/** Like `setImmediate`, but also works under fake timers. */
export function inNextTurn(work: () => void): void {
  clock.inNextTurn(work);
}

/** Yields to the event loop. */
export function nextTurn(): Promise<void> {
  return new Promise(inNextTurn);
}
