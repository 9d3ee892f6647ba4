import { MAX_TIMER_MS, startUserTimeout } from "../../runtime/time/clock.ts";

/** The timeout and signal that make `race` stop waiting. Their handlers return a substitute result, or throw. */
export interface RaceOptions<Fallback> {
  /** No limit if omitted or above `MAX_TIMER_MS`. */
  readonly timeoutMs?: number;
  /** Default: resolves to undefined. */
  readonly onTimeout?: () => Fallback | PromiseLike<Fallback>;
  /** Whether the process may exit while the timeout is pending. */
  readonly unref?: boolean;
  readonly signal?: AbortSignal | undefined;
  /** Default: rejects with the signal's reason. */
  readonly onAbort?: (signal: AbortSignal) => Fallback;
}

/** Waits for `work` until a timeout or an abort. The work itself continues, and a late rejection is ignored. */
export function race<T>(work: T | PromiseLike<T>, options: RaceOptions<never> & { timeoutMs?: never }): Promise<T>;
export function race<T, F = undefined>(work: T | PromiseLike<T>, options: RaceOptions<F>): Promise<T | NoInfer<F>>;
export function race(work: unknown, options: RaceOptions<unknown>): Promise<unknown> {
  const { timeoutMs = Infinity, onTimeout = () => {}, unref, signal, onAbort = throwReason } = options;
  return new Promise((resolve, reject) => {
    const cleanUp = () => {
      timer?.cancel();
      unsubscribe?.();
    };
    const giveUp = (fallback: () => unknown) => {
      cleanUp();
      try {
        resolve(fallback());
      } catch (error) {
        reject(error);
      }
    };
    const abort = () => giveUp(() => onAbort(signal!));
    const timer =
      timeoutMs > MAX_TIMER_MS ? undefined : startUserTimeout(() => giveUp(onTimeout), Math.max(0, timeoutMs));
    if (unref) timer?.unref();
    const unsubscribe = signal && whenAborted(signal, abort);
    Promise.resolve(work).then(
      value => {
        cleanUp();
        resolve(value);
      },
      error => {
        cleanUp();
        reject(error);
      },
    );
    if (signal?.aborted) abort();
  });
}

/** Resolves after `ms`, or as soon as the signal is aborted. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return race(new Promise<void>(() => {}), { timeoutMs: ms, signal, onAbort: () => {} });
}

function throwReason(signal: AbortSignal): never {
  throw signal.reason;
}

interface Subscribers {
  readonly callbacks: Set<() => void>;
  readonly listener: () => void;
}

const subscribers = new WeakMap<AbortSignal, Subscribers>();

/**
 * Calls `onAbort` when the signal is aborted. Returns a function that unsubscribes. All callbacks of a signal share one
 * listener, because adding or removing a listener takes time linear in their number.
 */
export function whenAborted(signal: AbortSignal, onAbort: () => void): () => void {
  const { callbacks, listener } = subscribers.getOrInsertComputed(signal, newSubscribers);
  if (callbacks.size === 0) signal.addEventListener("abort", listener, { once: true });
  callbacks.add(onAbort);
  return () => {
    // Remove the listener with the last callback, because it would keep the signal from being garbage-collected.
    if (callbacks.delete(onAbort) && callbacks.size === 0) signal.removeEventListener("abort", listener);
  };
}

// Not inlined into `whenAborted`, because closures in one function share their variables. There, the listener would
// keep the first `onAbort` callback alive for as long as the signal lives.
function newSubscribers(): Subscribers {
  const callbacks = new Set<() => void>();
  const listener = () => {
    for (const callback of callbacks) callback();
  };
  return { callbacks, listener };
}

export function isThenable<V>(value: V | PromiseLike<V>): value is PromiseLike<V> {
  return typeof (value as PromiseLike<V> | undefined)?.then === "function";
}
