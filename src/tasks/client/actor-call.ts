import { checkOptions } from "../../base/arguments.ts";
import { whenAborted } from "../../base/async/race.ts";
import { OptionNames } from "../../base/option-names.ts";
import type { Duration } from "../../base/units/duration.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { pendingOf } from "../../store/access.ts";
import { cancelledCall, rejectResults } from "../protocol/failure.ts";
import type { ActorId } from "../protocol/messages.ts";
import type { OpenPool } from "./current.ts";
import type { Shutdown } from "./shutdown.ts";
import type { Canceller } from "./signals.ts";
import { RefStream } from "./stream.ts";
import { checkSignal, normalizeTimeout } from "./submit-options.ts";

/**
 * Limits for the calls of an actor. A call that exceeds one fails with a TaskCancelledError at once. If it is queued it
 * never runs, and if it is running its `taskContext().signal` is aborted. Only an actor of an `idempotent` group is killed
 * if it ignores a timeout.
 */
export interface ActorCallOptions {
  /**
   * Maximum time for each call, including its wait behind other calls: milliseconds, or a string like `"5s"`. In a
   * map, only the item's own run counts. Default: no limit.
   */
  timeout?: Duration;
  /** Cancels the calls when it is aborted. Its reason is the `cause` of their errors. No default. */
  signal?: AbortSignal;
}

/** Validated `ActorCallOptions`. */
export interface CallLimits {
  timeoutMs?: number;
  signal?: AbortSignal;
}

/** What a method of an actor's handle calls. */
export interface BoundMethod {
  readonly actor: ActorId;
  readonly pool: Canceller;
  readonly method: string;
  readonly limits: CallLimits | undefined;
}

/** The key under which such a method has its `BoundMethod`, for a map. */
export const METHOD = Symbol.for("plasmid.boundMethod");

const CALL_OPTION_NAMES = new OptionNames<ActorCallOptions>("with", { timeout: 1, signal: 1 });

/** Returns the validated options. @throws InvalidArgumentError */
export function checkCallOptions(options: ActorCallOptions | undefined): CallLimits {
  checkOptions(options, "{ timeout: 5000 }", CALL_OPTION_NAMES);
  const { timeout, signal } = options ?? {};
  checkSignal(signal);
  return {
    ...(timeout !== undefined && { timeoutMs: normalizeTimeout(options) ?? Infinity }),
    ...(signal !== undefined && { signal }),
  };
}

/** The part of an argument list that limits how long its call runs. */
export function runLimitOf(timeoutMs = Infinity): { timeoutMs: number } | undefined {
  return timeoutMs === Infinity ? undefined : { timeoutMs };
}

type CallingPool = Canceller & OpenPool & { readonly shutdown: Shutdown };

const cancellations: (() => void)[] = [];

// Newest first. Otherwise aborting a running call could start a queued one that the same signal has cancelled.
function sendCancellations(): void {
  for (const cancel of cancellations.splice(0).reverse()) cancel();
}

/** Sends a call, unless its signal is already aborted, and cancels it if it exceeds the limits. Returns its result. */
export function callWithin(pool: CallingPool, method: string, limits: CallLimits, send: () => ObjectRef): ObjectRef {
  if (limits.signal?.aborted) return cancelledResult(pool, method, limits.signal);
  const result = send();
  enforce(pool, method, limits, result);
  return result;
}

/** Like `callWithin`, for a generator. The limits apply until it has yielded its last value. */
export function streamWithin(pool: CallingPool, method: string, limits: CallLimits, send: () => RefStream): RefStream {
  const { signal } = limits;
  if (signal?.aborted)
    return new RefStream(cancelledResult(pool, method, signal), cancelledResult(pool, method, signal), pool);
  const stream = send();
  const { end, interrupt } = stream.limited();
  enforce(pool, method, limits, end, interrupt);
  return stream;
}

function cancelledResult<T>({ store, shutdown }: CallingPool, method: string, signal: AbortSignal): ObjectRef<T> {
  const unsent = pendingOf(store).promise();
  rejectResults(store, [unsent], cancelledCall(method));
  shutdown.unread.watch(unsent, undefined, signal);
  return unsent as ObjectRef<T>;
}

function enforce(
  pool: Canceller,
  method: string,
  { timeoutMs = Infinity, signal }: CallLimits,
  result: ObjectRef,
  interrupt?: () => void,
): void {
  const { store } = pool;
  const cancel = (exceededMs?: number) => {
    // The caller stores the failure itself, because the actor may be blocked, or may ignore its signal.
    rejectResults(store, [result], cancelledCall(method, 0, exceededMs));
    interrupt?.();
    if (cancellations.push(() => pool.cancel(result)) === 1) queueMicrotask(sendCancellations);
  };
  const unsubscribe = signal && whenAborted(signal, cancel);
  store
    .wait([result], { timeout: timeoutMs })
    .then(({ pending }) => pending.length > 0 && cancel(timeoutMs))
    // An error here, such as a closed store, also reaches whoever reads the result.
    .catch(ignore)
    .finally(unsubscribe);
}
