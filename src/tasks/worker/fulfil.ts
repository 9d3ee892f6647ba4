import { startTimeout } from "../../base/clock.ts";
import { timeouts } from "../../base/timeouts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { MeasuredObject } from "../../store/write/writer.ts";
import { freeParameters } from "../protocol/parameters.ts";
import { RESULT_SPACE_TIMEOUT_MS, SPACE_WAIT_REPORT_DELAY_MS, STREAM_SPACE_TIMEOUT_MS } from "../timeouts.ts";

/** The list of parameters of a function that has returned. */
export interface UsedParameters {
  readonly args: ObjectRef;
  /** The task runs again if this process dies. */
  readonly isNeeded: boolean;
}

/** The promised results of a call, and who makes them. */
export interface ResultsOf {
  readonly task: string;
  readonly results: readonly ObjectRef[];
  readonly cancellation: { readonly signal: AbortSignal };
  readonly used: UsedParameters;
}

let waiting = 0;
let unstored = 0;
let react: (isFull: boolean) => void = () => undefined;

/** Calls a function when the first result begins to wait for space, and when none does any more. */
export function watchSpace(listener: (isFull: boolean) => void): void {
  react = listener;
}

/** The results that wait for space. */
export function unstoredResults(): number {
  return unstored;
}

// Results that wait for the space of each other's parameters would wait for ever. So a long wait frees those of its own task.
async function noticed<T>(store: Store, work: Promise<T>, used?: UsedParameters): Promise<T> {
  let isLong = false;
  let timer = startTimeout(() => {
    isLong = true;
    if (++waiting === 1) react(true);
    if (used !== undefined)
      timer = startTimeout(() => freeParameters(store, used.args), used.isNeeded ? timeouts.keptArgumentsMs : 0);
  }, SPACE_WAIT_REPORT_DELAY_MS);
  try {
    return await work;
  } finally {
    timer.cancel();
    if (isLong && --waiting === 0) react(false);
  }
}

/** Puts a value of a generator. Undefined: the signal was aborted. @throws (rejects) StoreFullError after a while, EncodeError */
export async function putWhenFits(
  store: Store,
  value: unknown,
  signal: AbortSignal,
  used: UsedParameters,
): Promise<MeasuredObject | undefined> {
  try {
    return await noticed(
      store,
      store.internals.writer.putMeasured(value, { timeoutMs: STREAM_SPACE_TIMEOUT_MS, signal }),
      used,
    );
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

/** Makes a promised object. Returns a promise if it has to wait for space. @throws EncodeError; (rejects) StoreFullError after a while */
export function fulfilWhenFits(
  store: Store,
  result: ObjectRef,
  value: unknown,
  used?: UsedParameters,
): Promise<unknown> | undefined {
  const done = store.internals.writer.fulfilAsync(result, value, { timeoutMs: RESULT_SPACE_TIMEOUT_MS });
  if (typeof done === "boolean") return undefined;
  unstored++;
  return noticed(store, done, used).finally(() => unstored--);
}
