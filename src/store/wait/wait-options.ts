import { showValue } from "../../base/arguments.ts";
import { race } from "../../base/async/race.ts";
import { AbortedError, InvalidArgumentError, TimedOutError } from "../../base/errors.ts";
import { type Duration, parseDuration } from "../../base/units/duration.ts";
import { now } from "../../runtime/time/clock.ts";

/** Timeout and cancellation for a call that waits. */
export interface WaitOptions {
  /** Timeout in milliseconds, or a string like `"5s"`; 0 means don't wait. Default: no limit. */
  timeout?: Duration;
  /** Aborting it rejects the call with AbortedError. Default: none. */
  signal?: AbortSignal;
}

/** Options for `store.get`. */
export interface GetOptions extends WaitOptions {
  /** Looks the name up across the cluster instead of in the local store. Default: false. */
  anywhere?: boolean;
}

/** Returns the timeout in milliseconds. @throws InvalidArgumentError if it is not a duration. */
export function timeoutOf(options: WaitOptions | undefined, fallback = Infinity): number {
  return parseDuration(options?.timeout ?? fallback, "timeout");
}

/** The key of an internal option: a wait for space does not time out while earlier waits succeed. */
export const RENEWS = Symbol("renews");

/** The key of an internal option for a call's arguments or result: a wait for space may end with `Overflow`. */
export const OVERFLOWS = Symbol("overflows");

/** The key of an internal option: the caller leaves the value's buffers unchanged, so a put that waits needs no copy. */
export const KEEPS_BUFFERS = Symbol("keepsBuffers");

/** Spread this into the options of a `putAsync` whose buffers only the library can reach. */
export const WITHOUT_COPY: SpaceOptions = { [KEEPS_BUFFERS]: true };

/** The options of a wait for space. */
export interface SpaceOptions extends WaitOptions {
  readonly [KEEPS_BUFFERS]?: boolean;
  readonly [RENEWS]?: boolean;
  readonly [OVERFLOWS]?: boolean | undefined;
}

/** Applies a default timeout for space. It renews, so that a burst of writes succeeds if each would on its own. */
export function withSpaceTimeout<T extends WaitOptions>(
  options: T | undefined,
  fallback: number,
): Partial<T> & { timeout: number } {
  const timeout = timeoutOf(options, fallback);
  // The spread alone would lose the `signal` of an AbortController, which is inherited.
  return { ...options!, signal: options?.signal, timeout, [RENEWS]: options?.timeout === undefined };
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
  remedy?: string,
): Promise<T> {
  return race(work, {
    timeoutMs: Math.ceil(deadline - now()),
    onTimeout: (): never => {
      throw new TimedOutError(`${what} took longer than the timeout`, { store }, remedy);
    },
    signal,
    onAbort: (signal): never => {
      throw aborted(signal, store);
    },
  });
}
