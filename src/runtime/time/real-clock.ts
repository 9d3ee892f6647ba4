import { unixMs, uptimeMs } from "../process/process.ts";
import { isNative } from "../values/is-native.ts";
import { startSpareTimer } from "./spare-timer.ts";

// The runtime's clock and timers, captured when the package loads. An application's tests may replace the globals with
// fake timers that stand still, so that no wait would ever end. If they were already fake when the package loaded, this
// module uses `uptimeMs` and `startSpareTimer` instead.

const { clearTimeout, performance, setImmediate, setTimeout } = globalThis;
const readClock = performance.now;
const isReal = !areClocksStopped() && [readClock, setTimeout, clearTimeout].every(isOriginal);
const isImmediateReal = isOriginal(setImmediate);

// The fake timers of node:test are bound private methods, which look native, so check the name too.
function isOriginal(callable: { readonly name: string }): boolean {
  return isNative(callable) && !callable.name.startsWith("bound #");
}

/** A running timer. */
export interface Timeout {
  /** Lets the process exit while the timer is pending. */
  unref(): this;
  /** No-op if the timer has already fired. */
  cancel(): void;
}

/** A source of time and timers. */
export interface Clock {
  /** Monotonic time in milliseconds. */
  readonly now: () => number;
  /** Calls `work` once after `ms`. */
  startTimeout(work: () => void, ms: number): Timeout;
  /** Calls `work` in the next iteration of the event loop. */
  inNextTurn(work: () => void): void;
}

/** Real time, which keeps running under fake timers. */
export const realClock: Clock = {
  now: unstoppable(isReal ? () => readClock.call(performance) : uptimeMs),
  startTimeout(work, ms) {
    if (areClocksStopped()) return startWaiter(work, ms);
    if (isReal) return startTimer(work, ms);
    const { cancel, unref } = startSpareTimer(work, ms);
    return createTimeout(cancel, unref);
  },
  inNextTurn(work) {
    if (isImmediateReal) setImmediate(work);
    else realClock.startTimeout(work, 0);
  },
};

/** Whether the global timers may be fake. */
export function areTimersReplaced(): boolean {
  const current = globalThis.setTimeout;
  // This runs on every cache hit, so the common case reads the global only once.
  return isReal ? current !== setTimeout : areClocksStopped() || !isOriginal(current);
}

/** Builds a `Timeout` from its two operations. */
export function createTimeout(cancel: () => void, unref?: () => void): Timeout {
  return {
    cancel,
    unref() {
      unref?.();
      return this;
    },
  };
}

function startTimer(work: () => void, ms: number): Timeout {
  const timer = setTimeout(work, ms);
  return createTimeout(
    () => clearTimeout(timer),
    () => timer.unref(),
  );
}

// Starts a timer using `Atomics.waitAsync`, whose timeout is the only one that bun:test's fake timers don't stop.
function startWaiter(work: () => void, ms: number): Timeout {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  // A zero timeout would resolve immediately, and a loop of such timers would starve the event loop.
  const waiter = Atomics.waitAsync(cell, 0, 0, Math.max(1, ms));
  let isCancelled = false;
  void Promise.resolve(waiter.value).then(() => isCancelled || work());
  const cancel = () => {
    isCancelled = true;
    Atomics.notify(cell, 0);
  };
  return createTimeout(cancel);
}

/**
 * Whether bun:test's `jest.useFakeTimers()` is on, which stops even clocks and timers that were captured earlier. Bun
 * then replaces the global `setTimeout` with a function that has `clock: true`.
 */
export function areClocksStopped(): boolean {
  return (globalThis.setTimeout as { clock?: unknown } | undefined)?.clock === true;
}

/** Wraps the millisecond clock `read` so that it keeps running while fake timers have stopped it. */
export function unstoppable(read: () => number): () => number {
  const origin = unixMs() - read();
  // If fake timers are on now, `read` will jump when they are removed. The first call after that computes `shift`.
  let shift = areClocksStopped() ? undefined : 0;
  return () => {
    if (areClocksStopped()) return unixMs() - origin;
    shift ??= unixMs() - origin - read();
    return read() + shift;
  };
}
