import { ObjectRef } from "../../object/ref.ts";
import type { Preserved } from "../../object/snapshot.ts";
import type { Store } from "../../store/store.ts";
import { contextOf, runInContext } from "../client/context.ts";
import { ownTurn, whenReturned } from "../client/returned.ts";
import { functionOf, type TaskFunction } from "../client/sent-functions.ts";
import { retriesOf } from "../client/task.ts";
import { failureOf } from "../protocol/failure.ts";
import { awaitParameters, resolveParameters } from "../protocol/parameters.ts";
import { rejectResults } from "../protocol/reject-results.ts";
import { isAborted } from "./cancellation.ts";
import { giveResults } from "./results.ts";

/** A call whose function is known. */
export interface RunnableCall {
  readonly task: string;
  /** The host's number. */
  readonly job?: number;
  /** See `NamedTask`. */
  readonly code?: boolean;
  readonly each?: boolean;
  /** Not used with `code`. */
  readonly defined: TaskFunction;
  /** The list of parameters. */
  readonly args: ObjectRef;
  readonly results: readonly ObjectRef[];
  /** The task may run again after an error of its `retryOn`. */
  readonly mayRetry: boolean;
  /** The task runs again after the death of this process. */
  readonly outlivesDeath?: boolean;
  /** Called before the function, when its parameters are there. False: it was cancelled. */
  readonly mayBegin?: () => boolean;
}

/** How a call ended. "retry": it should run again. "cancelled": its host makes the results, because it knows the reason. */
export type CallOutcome = "done" | "failed" | "retry" | "cancelled";

/** The results of a function that has returned. They may still wait for space. */
interface Delivery {
  readonly outcome: Promise<CallOutcome>;
}

/** Runs a function on its parameters, and makes the results. `cancellation` has the signal for the function. See `CallOutcome`. */
export async function runCall(
  store: Store,
  call: RunnableCall,
  cancellation: { readonly signal: AbortSignal },
): Promise<CallOutcome> {
  const { task, results, mayRetry, each } = call;
  let { options } = call.defined;
  try {
    const delivery = await callFunction(store, call, cancellation, sent => {
      options = sent.options;
    });
    return delivery?.outcome ?? "cancelled";
  } catch (error) {
    // The error is mostly that of the signal.
    if (isAborted(cancellation)) return "cancelled";
    let reason = error;
    try {
      if (mayRetry && !each && options.retryOn?.(error) === true) return "retry";
    } catch (own) {
      reason = own; // `retryOn` is code of the user, too.
    }
    rejectResults(store, results, failureOf(reason, { task, pid: process.pid }));
    return "failed";
  }
}

// Undefined: the call was cancelled before the function began. This function ends before the results are stored, so that nothing refers to the
// parameters: the results may wait for their space.
async function callFunction(
  store: Store,
  { task, job, code, each, defined, args, results, mayBegin, outlivesDeath = false }: RunnableCall,
  cancellation: { readonly signal: AbortSignal },
  onSent: (sent: TaskFunction) => void,
): Promise<Delivery | undefined> {
  const [...list] = (await store.get(args)) as unknown[];
  const found = code ? await functionOf(store, list.shift() as ObjectRef<Uint8Array>) : defined;
  if (code) onSent(found);
  const { run, options } = found;
  let given = list as never[];
  if (each) await awaitParameters(store, list, cancellation.signal);
  else if (list.some(one => one instanceof ObjectRef)) given = await resolveParameters(store, list, cancellation);
  const turn = ownTurn();
  if (turn !== undefined) await turn;
  if (isAborted(cancellation) || mayBegin?.() === false) return undefined;
  const isList = results.length > 1 || (!each && options.returns === 1);
  const resultsOf = { task, results, cancellation, used: { args, isNeeded: outlivesDeath } };
  // The body of a generator runs in `giveResults`, so that needs the context too.
  const deliver = (value: unknown): Delivery => ({ outcome: giveResults(store, resultsOf, value, isList) });
  return await runInContext(contextOf(task, job, cancellation), () =>
    each
      ? runEach(store, found, { args, list }, cancellation.signal, deliver)
      : whenReturned(() => run(...given), deliver),
  );
}

// Refs are read one by one, because the store may not hold all of their objects at once. Each item has its own retries, because those before it
// must not run again.
async function runEach(
  store: Store,
  { run, options }: TaskFunction,
  { args, list: items }: { readonly args: ObjectRef; readonly list: unknown[] },
  signal: AbortSignal,
  deliver: (results: unknown[]) => Delivery,
): Promise<Delivery> {
  const results: Preserved[] = [];
  const collect = (result: unknown): Delivery | undefined => {
    if (results.length + 1 >= items.length) return deliver([...results.map(one => one.restore()), result]);
    // The next item may reuse this result's objects and buffers.
    results.push(store.internals.codec.preserve(result));
    return undefined;
  };
  for (let retries = retriesOf(options); ; ) {
    signal.throwIfAborted();
    const item = items[results.length];
    const value = item instanceof ObjectRef ? await store.get(item, { signal }) : item;
    const turn = ownTurn();
    if (turn !== undefined) await turn;
    try {
      const delivery = await whenReturned(() => run(value as never), collect);
      if (delivery !== undefined) return delivery;
      retries = retriesOf(options);
    } catch (error) {
      if (retries-- === 0 || options.retryOn?.(error) !== true) throw error;
      // The failed attempt may have changed its item. The stored list may begin with the function, so count from the end.
      items[results.length] = ((await store.get(args)) as unknown[]).at(results.length - items.length);
    }
  }
}
