/** A timer for a process whose global timers were already fake when this package was loaded. */

export interface SpareTimer {
  cancel(): void;
  /** Missing if the timer never keeps the process alive. */
  unref?(): void;
}

/** Signals of the timers that have neither fired nor been cancelled. */
const pending = new Set<AbortSignal>();

export function startSpareTimer(work: () => void, ms: number): SpareTimer {
  const signal = AbortSignal.timeout(Math.ceil(ms));
  pending.add(signal);
  const onEnd = () => {
    if (pending.delete(signal)) work();
  };
  signal.addEventListener("abort", onEnd, { once: true });
  return { cancel: () => void pending.delete(signal) };
}
