import { timeouts } from "../../base/timeouts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { startInterval, startTimeout } from "../../runtime/time/clock.ts";
import { isFulfilled } from "../../runtime/values/values.ts";
import { attachmentOf, inspectorOf, pendingOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { OVERFLOWS, withSpaceTimeout } from "../../store/wait/wait-options.ts";
import type { Inliner } from "../../store/write/pending-objects.ts";
import type { MeasuredObject } from "../../store/write/writer.ts";
import { freeArguments } from "../protocol/arguments.ts";
import { MIN_REPORTED_BYTES } from "../protocol/messages.ts";
import { RESULT_SPACE_TIMEOUT_MS, SPACE_WAIT_REPORT_DELAY_MS, STREAM_SPACE_TIMEOUT_MS } from "../timeouts.ts";

/** The argument list of a function that has returned. It can be freed to make room for the result. */
export interface UsedArguments {
  readonly args: ObjectRef;
  /** Whether the task would be retried if this process died, in which case its arguments are needed again. */
  readonly isNeeded: boolean;
  /** Holds the refs that a sent function has borrowed, which a generator or a result may need after `args` is freed. */
  readonly code?: unknown;
  /** Called if the result has neither found space nor overflowed for `keptArgumentsMs`. */
  readonly makeRoom?: (() => void) | undefined;
}

/** The refs that will receive a call's results, with the context needed to store them. */
export interface PendingResults {
  readonly task: string;
  readonly results: readonly ObjectRef[];
  readonly cancellation: { readonly signal: AbortSignal; readonly isAbandoned: boolean; abort(): void };
  readonly used: UsedArguments;
  /** Collects the errors that end the call without being thrown by it. Only set if a propagator waits for them. */
  readonly errors?: unknown[] | undefined;
  /** Called when a generator pauses for its reader, with its time so far. Returns a function to call when the pause ends. */
  readonly onPause?: ((ranMs: number) => () => void) | undefined;
}

/** Measuring smaller results would cost more than an overestimate. */
const MIN_MEASURED_BYTES = 65_536;

let waiting = 0;
let unstored = 0;
let onChange: (isFull: boolean) => void = () => undefined;

/** Sets a listener that is called with true when results start waiting for store space, and false when none are. */
export function watchSpace(listener: (isFull: boolean) => void): void {
  onChange = listener;
}

/** The number of results waiting for store space. */
export function unstoredResults(): number {
  return unstored;
}

// Awaits a write that needs store space. If the wait is long, notifies the host, and frees the call's arguments unless a
// retry needs them. Those are given up only if the write has not overflowed and nothing moves.
async function watchWait<T>(store: Store, work: Promise<T>, used?: UsedArguments): Promise<T> {
  const { reclaimer } = attachmentOf(store);
  let isLong = false;
  let { progress } = reclaimer;
  const lastResort = startInterval(() => {
    if (used !== undefined && progress === reclaimer.progress) {
      freeArguments(store, used.args);
      used.makeRoom?.();
    }
    ({ progress } = reclaimer);
  }, timeouts.keptArgumentsMs);
  const timer = startTimeout(() => {
    isLong = true;
    if (++waiting === 1) onChange(true);
    if (used?.isNeeded === false) freeArguments(store, used.args);
  }, SPACE_WAIT_REPORT_DELAY_MS);
  try {
    return await work;
  } finally {
    timer.cancel();
    lastResort.cancel();
    if (isLong && --waiting === 0) onChange(false);
  }
}

/** Stores a generator's value. Returns undefined if aborted. @throws (rejects) StoreFullError, EncodeError */
export async function putWhenFits(
  store: Store,
  value: unknown,
  signal: AbortSignal,
  used: UsedArguments,
): Promise<MeasuredObject | undefined> {
  const wait = { timeout: STREAM_SPACE_TIMEOUT_MS, signal, [OVERFLOWS]: true };
  try {
    const put = valuesOf(store).writer.putAsync(value, wait, false);
    // The timers of a wait take longer than the put of a small value.
    return await (isFulfilled(put) ? put : watchWait(store, put, used));
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

const RESULT_WAIT = { ...withSpaceTimeout({}, RESULT_SPACE_TIMEOUT_MS), [OVERFLOWS]: true };

/** Fulfils a result. Returns a promise if it must wait for space. @throws EncodeError; (rejects) StoreFullError */
export function fulfilWhenFits(
  store: Store,
  result: ObjectRef,
  value: unknown,
  used?: UsedArguments,
  reply?: Inliner,
): Promise<unknown> | undefined {
  const done = pendingOf(store).fulfilAsync(result, value, RESULT_WAIT, reply);
  if (typeof done === "boolean") return undefined;
  unstored++;
  return watchWait(store, done, used).finally(() => unstored--);
}

/**
 * Estimates the size of a call's results, or returns 0 if they are small. `mark` is `Writer.requestedBytes` at the
 * call's start. What was written since then may include other objects.
 */
export function largeResultBytes(store: Store, results: readonly ObjectRef[], mark: number): number {
  const written = valuesOf(store).writer.requestedBytes - mark;
  if (written < MIN_MEASURED_BYTES) return written < MIN_REPORTED_BYTES ? 0 : written;
  try {
    const infos = results.map(result => inspectorOf(store).objectInfo(result));
    // The task has probably written the objects that its results contain.
    if (infos.some(info => info === undefined || info.references > 0)) return written;
    const bytes = infos.reduce((sum, info) => sum + info!.bytes, 0);
    return bytes < MIN_REPORTED_BYTES ? 0 : bytes;
  } catch {
    return 0; // The store has been closed or destroyed.
  }
}
