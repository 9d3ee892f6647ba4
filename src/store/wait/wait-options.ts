import { checkOptions, showValue, warnIgnoredOptions, warnOnce } from "../../base/arguments.ts";
import { now } from "../../base/clock.ts";
import { AbortedError, InvalidArgumentError, TimedOutError } from "../../base/errors.ts";
import type { OptionNames } from "../../base/option-names.ts";
import { race } from "../../base/race.ts";

/**
 * Timeout and cancellation for a call that waits.
 *
 * @example `await store.get("features", { timeoutMs: 5000, signal: AbortSignal.timeout(1000) });`
 */
export interface WaitOptions {
  /** Timeout in milliseconds; 0 means don't wait. Default: no limit. */
  timeoutMs?: number;
  /** Aborting it rejects the call with AbortedError. Default: none. */
  signal?: AbortSignal;
}

/** @throws InvalidArgumentError if `timeoutMs` is not a non-negative number. */
export function timeoutOf(options: { timeoutMs?: number } | undefined, fallback = Infinity): number {
  const timeoutMs = options?.timeoutMs ?? fallback;
  if (isTimeout(timeoutMs)) return timeoutMs;
  throw new InvalidArgumentError(
    `timeoutMs is ${showValue(timeoutMs)}`,
    {},
    "use a non-negative number of milliseconds",
  );
}

function isTimeout(timeoutMs: unknown): boolean {
  return typeof timeoutMs === "number" && timeoutMs >= 0;
}

/** Warns about an invalid `timeoutMs` up front; otherwise it would only surface when the call has to wait. */
export function checkTimeout(options: WaitOptions | null): void {
  const timeoutMs = options?.timeoutMs ?? 0;
  if (isTimeout(timeoutMs)) return;
  const advice = "A get that has to wait will fail. Use a non-negative number of milliseconds.";
  warnOnce("timeoutMs", () => `timeoutMs is ${showValue(timeoutMs)}. ${advice}`);
}

/**
 * Like `checkOptions`, but warns if the options are a number. The exception is `targets.map(store.get, store)`, which
 * passes an index as the options; it is recognized by its third argument, `list`.
 */
export function checkWaitOptions(options: unknown, list: unknown, names: OptionNames): void {
  if (typeof options === "number" && list === undefined) warnIgnoredOptions(options, "{ timeoutMs: 5000 }");
  else checkOptions(options, "{ timeoutMs: 5000 }", names);
}

/** @throws InvalidArgumentError if `signal` is not an AbortSignal. */
export function signalOf(options: { signal?: AbortSignal } | undefined, store: string): AbortSignal | undefined {
  const signal = options?.signal ?? undefined;
  if (signal === undefined || signal instanceof AbortSignal) return signal;
  throw new InvalidArgumentError(`signal is ${showValue(signal)}`, { store }, "pass an AbortSignal");
}

/** Like `signalOf`, but throws AbortedError if the signal is already aborted. */
export function checkSignal(options: { signal?: AbortSignal } | undefined, store: string): AbortSignal | undefined {
  const signal = signalOf(options, store);
  if (signal?.aborted) throw aborted(signal, store);
  return signal;
}

export function aborted(signal: AbortSignal, store: string): AbortedError {
  return new AbortedError("the wait was aborted by its signal", { store, cause: signal.reason });
}

/** Awaits `work`, but rejects at `deadline` (a `now()` time) or on abort. `what` describes the work in errors. */
export function within<T>(
  work: Promise<T>,
  what: string,
  { signal }: WaitOptions,
  deadline: number,
  store: string,
): Promise<T> {
  return race(work, {
    timeoutMs: Math.ceil(deadline - now()),
    onTimeout: (): never => {
      throw new TimedOutError(`${what} took longer than timeoutMs`, { store });
    },
    signal,
    onAbort: (signal): never => {
      throw aborted(signal, store);
    },
  });
}
