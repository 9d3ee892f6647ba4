import { AsyncLocalStorage } from "node:async_hooks";
import { pause } from "../../base/async/race.ts";
import { isImmutable, type Preserved } from "../../object/encoded.ts";
import { ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { random } from "../../runtime/values/random.ts";
import { valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { Inliner } from "../../store/write/pending-objects.ts";
import { type Cancellation, contextOf, type JobContext, runInContext } from "../client/context.ts";
import { type ArgumentList, restoreContext } from "../client/propagation.ts";
import { isIterator, ownTurn, whenReturned } from "../client/returned.ts";
import { functionOf, type SentCode, type TaskFunction } from "../client/sent-functions.ts";
import { retriesOf } from "../client/task.ts";
import { isStored, positionOf, readValue, resolveArguments } from "../protocol/arguments.ts";
import { ActorDiedError } from "../protocol/errors.ts";
import { Failure, failureOf, rejectResults, requestedErrors } from "../protocol/failure.ts";
import type { Assignment } from "../protocol/messages.ts";
import { retryDelay } from "../protocol/pacing.ts";
import type { Outcome } from "../state-machine/events.ts";
import { fulfilWhenFits, type PendingResults, type UsedArguments } from "./fulfil.ts";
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
  /** With `each`, the position of the item that is running. */
  index?: number;
  readonly args: ObjectRef;
  /** The value of `args`, if that object was freed to make room. */
  readonly copiedArgs?: unknown;
  readonly results: readonly ObjectRef[];
  /** Whether an error that matches `retryOn` may be retried. */
  readonly mayRetry: boolean;
  /** The host is a cluster node, so its retries may run on another node. */
  readonly isOnNode?: boolean | undefined;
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
  const { mayRetry, each } = call;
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
      if (mayRetry && !each && options?.retryOn?.(error) === true) return "retry";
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

type FailingCall = Pick<RunnableCall, "task" | "results" | "onFailure" | "index"> & Pick<PendingResults, "errors">;

function fail(store: Store, { task, results, onFailure, errors, index }: FailingCall, error: unknown): Outcome {
  errors?.push(error);
  // Whoever stopped the actor did not ask for this call to fail too, so an unread failure must still be reported.
  if (error instanceof ActorDiedError) requestedErrors.delete(error);
  let failure = failureOf(error, { task, pid: process.pid });
  if (index) failure = new Failure({ ...failure.data, index }, failure.thrown);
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
  const each = runnable.each ?? stored.each;
  const list = stored.slice(defined === undefined ? 1 : 0);
  const found = defined ?? (await functionOf(store, stored[0] as SentCode));
  if (defined === undefined) onSent(found);
  const { run, options } = found;
  let values = list as never[];
  if (!each && list.some(one => one instanceof ObjectRef)) values = await resolveArguments(store, list, cancellation);
  const turn = ownTurn();
  if (turn !== undefined) await turn;
  if (cancellation.isAborted || mayStart?.(stored.timeoutMs) === false) return undefined;
  const isList = results.length > 1 || (!each && (stored.returns ?? options.returns) === 1);
  const { context } = stored;
  const errors: unknown[] | undefined = context && [];
  const used = { args, isNeeded: retriesOnCrash, makeRoom, code: defined === undefined ? stored[0] : undefined };
  const isChunk = each && list.length > 1;
  const resultsOf = { task, results, onFailure, errors, cancellation, used, onPause, isChunk, reply };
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
    each
      ? runEach(store, found, runnable, { list, shared: stored.shared, errors }, running, deliver)
      : whenReturned(() => run(...values), deliver);
  const delivery = runInContext(running, context ? () => restoreContext(context, call, errors!) : call);
  return delivery instanceof Promise ? await delivery : delivery;
}

type Chunk = Pick<PendingResults, "errors"> & { readonly list: unknown[]; readonly shared: ArgumentList["shared"] };

// Runs a `map` chunk. Refs are read one at a time, because their objects may not all fit in the store. Retries are per
// item, so earlier items do not run again.
async function runEach(
  store: Store,
  { run, options }: TaskFunction,
  call: RunnableCall,
  { list: items, shared, errors }: Chunk,
  running: JobContext,
  deliver: (value: unknown) => Delivery,
): Promise<Delivery> {
  const { args, mayRetry, isOnNode } = call;
  const { signal, attempt } = running;
  const results: Preserved[] = [];
  // Undoes an item's `enterWith`, which would otherwise reach the later ones.
  const inChunkContext = AsyncLocalStorage.snapshot();
  const collect = (result: unknown): Delivery | undefined => {
    if (isIterator(result)) throw new TypeError("a map cannot run a generator: return an array");
    if (items.length === 1) return deliver(result);
    if (results.length + 1 >= items.length) return deliver([...results.map(one => one.restore()), result]);
    // Copy the result, because the call for the next item may reuse its objects and buffers.
    results.push(valuesOf(store).codec.preserve(result));
    return undefined;
  };
  let rest: never[] | undefined;
  for (let retries = 0; ;) {
    signal.throwIfAborted();
    call.index = results.length;
    // Each item gets arguments of its own, because the function may change them.
    if (!rest?.every(isImmutable))
      rest = shared ? await resolveArguments(store, await store.get(shared, { signal }), running) : [];
    running.attempt = attempt + retries;
    const item = items[results.length];
    const value = item instanceof ObjectRef ? await store.get(item, { signal }) : item;
    const turn = ownTurn();
    if (turn !== undefined) await turn;
    try {
      const returned = whenReturned(() => inChunkContext(run, value as never, ...rest!), collect);
      const delivery = returned instanceof Promise ? await returned : returned;
      if (delivery !== undefined) return delivery;
      retries = 0;
    } catch (error) {
      // Until an item has succeeded, the whole chunk can move to another node.
      const mayMove = isOnNode && results.length === 0;
      if (!(mayMove ? mayRetry : retries < retriesOf(options)) || options.retryOn?.(error) !== true) throw error;
      if (mayMove) {
        errors?.push(error);
        return { outcome: "retry" };
      }
      await pause(retryDelay(options, retries++, random()), signal);
      // Reload the item, since the failed attempt may have mutated it. The stored list ends with the items.
      items[results.length] = ((await readValue(store, args)) as unknown[]).at(results.length - items.length);
    }
  }
}

/**
 * Captures and stores a function's return value. With `isList`, the value is an array with one element per result.
 * Returns "failed" if a failure was stored instead, and a promise only if it has to wait.
 */
function storeResults(
  store: Store,
  pending: PendingResults & FailingCall & Pick<RunnableCall, "reply"> & { readonly isChunk: boolean | undefined },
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
    // The results of a chunk are encoded together.
    const index = (pending.isChunk && positionOf(error)) || 0;
    return fail(store, { ...pending, index }, error);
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
