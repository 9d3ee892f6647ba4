import { ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { Inliner } from "../../store/write/pending-objects.ts";
import { type Cancellation, contextOf, runInContext } from "../client/context.ts";
import { type ArgumentList, restoreContext } from "../client/propagation.ts";
import { isIterator, ownTurn, whenReturned } from "../client/returned.ts";
import { functionOf, type SentCode, type TaskFunction } from "../client/sent-functions.ts";
import { retriesOf } from "../client/task.ts";
import { isStored, readValue, resolveArguments } from "../protocol/arguments.ts";
import { ActorDiedError } from "../protocol/errors.ts";
import { type Failure, failureOf, rejectResults, requestedErrors } from "../protocol/failure.ts";
import { type Packed, unpack } from "../protocol/map-items.ts";
import type { Assignment } from "../protocol/messages.ts";
import type { Outcome } from "../state-machine/events.ts";
import { fulfilWhenFits, type PendingResults, type UsedArguments } from "./fulfil.ts";
import { runChunk } from "./run-chunk.ts";
import { sendStream } from "./send-stream.ts";

/** A call that a worker, an actor or the host itself runs. */
export interface RunnableCall extends Pick<UsedArguments, "makeRoom">, Pick<PendingResults, "onPause"> {
  readonly task: string;
  /** The job number assigned by the host. */
  readonly job?: number;
  /** Default: the first attempt, without resources. */
  readonly assignment?: Assignment | undefined;
  /** See `NamedTask`. */
  readonly each?: boolean | undefined;
  readonly args: ObjectRef;
  /** The value of `args`, if that object was freed to make room. */
  readonly copiedArgs?: unknown;
  readonly results: readonly ObjectRef[];
  /** Whether an error that matches `retryOn` may be retried. */
  readonly mayRetry: boolean;
  /** Whether the task is retried if this process dies. */
  readonly retriesOnCrash?: boolean;
  /** Called once the arguments are ready, just before the function. Returns false if the call was cancelled. */
  readonly mayStart?: (timeoutMs: number | undefined) => boolean;
  /** Returns false if the call was recalled before it started. Its arguments may be gone, and it may run elsewhere. */
  readonly mayFail?: () => boolean;
  /** Sends a small result to a caller that needs no object. */
  readonly reply?: Inliner | undefined;
  /** Called if the results are stored without a wait. Other calls may block the thread before `runCall` resolves. */
  readonly onStored?: ((outcome: Outcome) => void) | undefined;
  /** Called with the failure that is stored in place of the results. */
  readonly onFailure?: ((failure: Failure) => void) | undefined;
}

/** Returns an `onPause` that reports the start and the end of each pause. */
export function pauseReporter(report: (ranMs?: number) => void): RunnableCall["onPause"] {
  return ranMs => {
    report();
    return () => report(ranMs);
  };
}

/** Wraps the outcome of storing the results, so that an async function can return it without awaiting it. */
interface Delivery {
  readonly outcome: Outcome | Promise<Outcome>;
}

/**
 * Runs a function on its arguments and stores the results. `defined` is undefined if `code` is set, because the
 * function then comes with the arguments. `cancellation` provides the task's signal.
 */
export async function runCall(
  store: Store,
  call: RunnableCall,
  defined: TaskFunction | undefined,
  cancellation: Cancellation,
): Promise<Outcome> {
  const { mayRetry } = call;
  let options = defined?.options;
  let delivery: Delivery | undefined;
  try {
    delivery = await callFunction(store, call, defined, cancellation, sent => {
      options = sent.options;
    });
  } catch (error) {
    // If the task was cancelled or recalled, assume that this caused the error.
    if (cancellation.isAborted || call.mayFail?.() === false) return "cancelled";
    let reason = error;
    try {
      if (mayRetry && options?.retryOn?.(error) === true) return "retry";
    } catch (retryOnError) {
      reason = retryOnError; // `retryOn` is user code and can throw too.
    }
    return fail(store, call, reason);
  } finally {
    // A generator's body is still running.
    if (delivery?.outcome instanceof Promise) delivery.outcome.then(() => cancellation.end(), ignore);
    else cancellation.end();
  }
  return delivery?.outcome ?? "cancelled";
}

type FailingCall = Pick<RunnableCall, "task" | "results" | "onFailure"> & Pick<PendingResults, "errors">;

function fail(store: Store, { task, results, onFailure, errors }: FailingCall, error: unknown): Outcome {
  errors?.push(error);
  // Whoever stopped the actor did not ask for this call to fail too, so an unread failure must still be reported.
  if (error instanceof ActorDiedError) requestedErrors.delete(error);
  const failure = failureOf(error, { task, pid: process.pid });
  onFailure?.(failure);
  rejectResults(store, results, failure);
  return "failed";
}

// Calls the task's function, or returns undefined if the call was cancelled first. Does not wait until the results are
// stored, because that would keep the arguments alive, and the results may need their space.
async function callFunction(
  store: Store,
  runnable: RunnableCall,
  defined: TaskFunction | undefined,
  cancellation: Cancellation,
  onSent: (sent: TaskFunction) => void,
): Promise<Delivery | undefined> {
  const { task, job, args, results, mayStart, onStored, onFailure, retriesOnCrash = false } = runnable;
  const { mayRetry, makeRoom, onPause, reply } = runnable;
  const stored = (await (runnable.copiedArgs ?? readValue(store, args))) as ArgumentList;
  const list = stored.slice(defined === undefined ? 1 : 0);
  const found = defined ?? (await functionOf(store, stored[0] as SentCode));
  if (defined === undefined) onSent(found);
  const { run, options } = found;
  const { chunk, shared, isBatch } = stored;
  let values = list as never[];
  if (isBatch) values = [(await readBatch(store, list, cancellation)) as never];
  if (shared && !chunk) values = [...values, ...((await store.get(shared)) as never[])];
  if (values.some(one => (one as unknown) instanceof ObjectRef))
    values = await resolveArguments(store, values, cancellation);
  const turn = ownTurn();
  if (turn !== undefined) await turn;
  if (cancellation.isAborted || mayStart?.(stored.timeoutMs) === false) return undefined;
  const isList = results.length > 1 || (!runnable.each && (stored.returns ?? options.returns) === 1);
  const { context } = stored;
  const errors: unknown[] | undefined = context && [];
  const used = { args, isNeeded: retriesOnCrash, makeRoom, code: defined === undefined ? stored[0] : undefined };
  const resultsOf = { task, results, onFailure, errors, cancellation, used, onPause, reply };
  // Store the results inside the task's context, because a generator's body runs during `storeResults`.
  const deliver = (value: unknown): Delivery => {
    const waits = running.hooks && [...running.hooks.values()].flatMap(hook => hook() ?? []);
    running.hooks = undefined;
    if (waits?.length && !isIterator(value)) {
      // Copy the value, because other code runs during the wait.
      const copy = valuesOf(store).codec.preserve(value);
      return { outcome: Promise.all(waits).then(() => deliver(copy.restore()).outcome) };
    }
    if (cancellation.isAbandoned) return { outcome: "cancelled" };
    const outcome = storeResults(store, resultsOf, value, isList, options, mayRetry);
    if (typeof outcome === "string") onStored?.(outcome);
    return { outcome };
  };
  const running = contextOf(task, job, cancellation, runnable.assignment);
  const call = () =>
    chunk ? runChunk(store, run, list, stored, cancellation, deliver) : whenReturned(() => run(...values), deliver);
  const delivery = runInContext(running, context ? () => restoreContext(context, call, errors!) : call);
  return delivery instanceof Promise ? await delivery : delivery;
}

function readBatch(store: Store, items: readonly Packed[], cancellation: Cancellation): Promise<unknown[]> {
  const values = items.map(item => unpack(store, item));
  return resolveArguments(store, values, cancellation);
}

/**
 * Captures and stores a function's return value. With `isList`, the value is an array with one element per result.
 * Returns "failed" if a failure was stored instead, and a promise only if it has to wait.
 */
function storeResults(
  store: Store,
  pending: PendingResults & FailingCall & Pick<RunnableCall, "reply">,
  value: unknown,
  isList: boolean,
  options: TaskFunction["options"],
  mayRetry: boolean,
): Outcome | Promise<Outcome> {
  const { results, used } = pending;
  try {
    if (isIterator(value)) {
      // An abandoned earlier attempt may still have yielded a value after this retry was scheduled.
      if (retriesOf(options) > 0 && results.length > 1 && isStored(store, results[1]!))
        throw new Error("the generator cannot run again, because an earlier attempt has yielded a value");
      return outcomeOf(store, pending, sendStream(store, pending, value, mayRetry ? options.retryOn : undefined));
    }
    const waiting = isList
      ? fulfilAll(store, results, listOf(value, results.length), used)
      : fulfilWhenFits(store, results[0]!, value, used, pending.reply);
    const outcome = waiting?.then((): Outcome => "done");
    return outcome === undefined ? "done" : outcomeOf(store, pending, outcome);
  } catch (error) {
    return fail(store, pending, error);
  }
}

function outcomeOf(store: Store, pending: FailingCall, outcome: Promise<Outcome>): Promise<Outcome> {
  return outcome.catch(error => fail(store, pending, error));
}

// Stores each value in its result. The first result is stored last, because it signals that the task is done.
async function fulfilAll(
  store: Store,
  results: readonly ObjectRef[],
  values: readonly unknown[],
  used: UsedArguments,
): Promise<void> {
  using copies = new DisposableStack();
  for (let rest = [...values]; rest.length > 0;) {
    const waiting = fulfilWhenFits(store, results[rest.length - 1]!, rest.pop(), used);
    if (waiting === undefined) continue;
    try {
      rest = rest.map(value => copies.use(valuesOf(store).codec.encoder.encodeCopy(value)));
    } finally {
      await waiting;
    }
  }
}

function listOf(value: unknown, length: number): readonly unknown[] {
  if (Array.isArray(value) && value.length === length) return value;
  const found = Array.isArray(value) ? `an array of ${value.length}` : typeof value;
  throw new TypeError(`the task must return an array of ${length} values, but returned ${found}`);
}
