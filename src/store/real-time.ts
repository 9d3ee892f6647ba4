import { isNative } from "../codec/classes/unsupported-reasons.ts";
import { areClocksStopped, isMarked, unstoppable } from "../native/clocks.ts";

// The engine's clock and timers, taken when the package loads. Tests replace the global ones by fake timers, which do not move: no wait would
// ever end. If they were replaced before, others of the engine's take their place.

const { clearTimeout, performance, setImmediate, setTimeout } = globalThis;
const readClock = performance.now;
const isReal = !areClocksStopped() && [readClock, setTimeout, clearTimeout].every(one => isNative(one as never));
const isImmediateReal = isNative(setImmediate as never);

/** Returns the milliseconds of a clock that never goes back. */
export const now = unstoppable(isReal ? () => readClock.call(performance) : () => Bun.nanoseconds() / 1e6);

/** Whether the global timers may be fake ones. */
export function areTimersReplaced(): boolean {
  const current = globalThis.setTimeout;
  // Each cache hit asks, so the usual case reads the global only once.
  return isReal ? current !== setTimeout || isMarked(current) : isMarked(current) || !isNative(current as never);
}

/** A timer that has been started. */
export interface Timeout {
  /** Lets the process end before the timer does. */
  unref(): unknown;
  /** Does nothing if the timer has ended. */
  cancel(): void;
}

/** Calls `work` once, after `ms` of real time. For internal timers, which must not fire when a test advances fake timers. */
export function startTimeout(work: () => void, ms: number): Timeout {
  if (areClocksStopped()) return startWaiter(work, ms);
  return isReal ? startTimer(work, ms) : startSignal(work, ms);
}

/** As `startTimeout`, for a time that the user chose: it also fires when fake timers have advanced by `ms`, if that comes first. */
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
  return { unref: () => [real.unref(), fake?.unref?.()], cancel };
}

/** As `Bun.sleep`, but fake timers cannot make it hang. */
export function sleep(ms: number): Promise<void> {
  return new Promise(resolve => startUserTimeout(resolve, ms));
}

/** As `setImmediate`, also under fake timers. */
export function inNextTurn(work: () => void): void {
  if (isImmediateReal) setImmediate(work);
  else startTimeout(work, 0);
}

function startTimer(work: () => void, ms: number): Timeout {
  const timer = setTimeout(work, ms);
  return { unref: () => timer.unref(), cancel: () => clearTimeout(timer) };
}

// Waits for a change that never comes. The engine has no other time that fake timers do not stop.
function startWaiter(work: () => void, ms: number): Timeout {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  // Without a time it would end at once, and a loop of such timers would starve the event loop.
  const waiter = Atomics.waitAsync(cell, 0, 0, Math.max(1, ms));
  let isCancelled = false;
  void Promise.resolve(waiter.value).then(() => isCancelled || work());
  const cancel = () => {
    isCancelled = true;
    Atomics.notify(cell, 0);
  };
  return { unref: () => {}, cancel };
}

/** The engine keeps the signals of these alive. */
const pending = new Set<AbortSignal>();

function startSignal(work: () => void, ms: number): Timeout {
  const signal = AbortSignal.timeout(Math.ceil(ms));
  pending.add(signal);
  const onEnd = () => {
    if (pending.delete(signal)) work();
  };
  signal.addEventListener("abort", onEnd, { once: true });
  return { unref: () => {}, cancel: () => pending.delete(signal) };
}
