import { checkOptions, shown, warnOfOptions, warnOnce } from "../../base/arguments.ts";
import { now } from "../../base/clock.ts";
import { AbortedError, InvalidArgumentError, TimedOutError } from "../../base/errors.ts";
import type { OptionNames } from "../../base/option-names.ts";
import { race } from "../../base/race.ts";

/**
 * How long a call waits.
 *
 * @example `await store.get("features", { timeoutMs: 5000, signal: AbortSignal.timeout(1000) });`
 */
export interface WaitOptions {
  /** Milliseconds; no limit by default. 0: don't wait. */
  timeoutMs?: number;
  /** Ends the wait with an AbortedError when aborted. Default: none. */
  signal?: AbortSignal;
}

/**
 * The `timeoutMs` of options.
 *
 * @throws InvalidArgumentError if it is not a number of at least 0.
 */
export function timeoutOf(options: { timeoutMs?: number } | undefined, otherwise = Infinity): number {
  const timeoutMs = options?.timeoutMs ?? otherwise;
  if (isTimeout(timeoutMs)) return timeoutMs;
  throw new InvalidArgumentError(`timeoutMs is ${shown(timeoutMs)}`, {}, "give milliseconds, 0 or more");
}

function isTimeout(timeoutMs: unknown): boolean {
  return typeof timeoutMs === "number" && timeoutMs >= 0;
}

/** Warns of a wrong `timeoutMs` in a call that may not need it. Otherwise it would only show when the call must wait. */
export function checkTimeout(options: WaitOptions | null): void {
  const timeoutMs = options?.timeoutMs ?? 0;
  if (isTimeout(timeoutMs)) return;
  const advice = "A get that has to wait will fail. Give milliseconds, 0 or more.";
  warnOnce("timeoutMs", () => `timeoutMs is ${shown(timeoutMs)}. ${advice}`);
}

/**
 * As `checkOptions`, but also warns of a time in the place of options. `list`: what `targets.map(store.get, store)` passes after an index.
 */
export function checkWaitOptions(options: unknown, list: unknown, names: OptionNames): void {
  if (typeof options === "number" && list === undefined) warnOfOptions(options, "{ timeoutMs: 5000 }");
  else checkOptions(options, "{ timeoutMs: 5000 }", names);
}

/**
 * The `signal` of options.
 *
 * @throws InvalidArgumentError if it is something else.
 */
export function signalOf(options: { signal?: AbortSignal } | undefined, store: string): AbortSignal | undefined {
  const signal = options?.signal ?? undefined;
  if (signal === undefined || signal instanceof AbortSignal) return signal;
  throw new InvalidArgumentError(`signal is ${shown(signal)}`, { store }, "give an AbortSignal");
}

/** As `signalOf`, and throws AbortedError if the signal is aborted already. */
export function checkSignal(options: { signal?: AbortSignal } | undefined, store: string): AbortSignal | undefined {
  const signal = signalOf(options, store);
  if (signal?.aborted) throw aborted(signal, store);
  return signal;
}

/** The error of a wait that its signal ended. */
export function aborted(signal: AbortSignal, store: string): AbortedError {
  return new AbortedError("the wait was aborted by its signal", { store, cause: signal.reason });
}

/**
 * Waits for work of this process until `deadline` (on the clock of `now()`), or until the signal is aborted. The work itself continues.
 *
 * @param what the name of the work in the error
 */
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
      throw new TimedOutError(`${what} takes longer than timeoutMs`, { store });
    },
    signal,
    onAbort: (signal): never => {
      throw aborted(signal, store);
    },
  });
}
