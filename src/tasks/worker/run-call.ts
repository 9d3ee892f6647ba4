import { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { failureOf } from "../failure.ts";
import { giveFailure } from "../give-failure.ts";
import { awaitParameters, resolveParameters } from "../parameters.ts";
import { retriesOf } from "../task.ts";
import { isAborted } from "./cancellation.ts";
import { contextOf, type JobContext, runInContext } from "./context.ts";
import { giveResults } from "./results.ts";
import { functionOf, type TaskFunction } from "./sent-functions.ts";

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

/** Runs a function on its parameters, and makes the results. `cancellation` has the signal for the function. See `CallOutcome`. */
export async function runCall(
  store: Store,
  call: RunnableCall,
  cancellation: { readonly signal: AbortSignal },
): Promise<CallOutcome> {
  const { task, job, args, results, mayRetry, each, outlivesDeath = false } = call;
  const context = contextOf(task, job, cancellation);
  let returned: { readonly value: unknown } | undefined;
  let { options } = call.defined;
  try {
    returned = await callFunction(store, call, context, cancellation, sent => {
      options = sent.options;
    });
    if (returned === undefined) return "cancelled";
  } catch (error) {
    // The error is mostly that of the signal.
    if (isAborted(cancellation)) return "cancelled";
    let reason = error;
    try {
      if (mayRetry && !each && options.retryOn?.(error) === true) return "retry";
    } catch (own) {
      reason = own; // `retryOn` is code of the user, too.
    }
    giveFailure(store, results, failureOf(reason, { task, pid: process.pid }));
    return "failed";
  }
  const { value } = returned;
  const used = { args, isNeeded: outlivesDeath };
  const isList = results.length > 1 || (!each && options.returns === 1);
  // The body of a generator runs here.
  return await runInContext(context, () => giveResults(store, { task, results, cancellation, used }, value, isList));
}

// Undefined: the call was cancelled before the function began. `runCall` has no variables with the parameters, because its result may wait for
// their space.
async function callFunction(
  store: Store,
  { code, each, defined, args, mayBegin }: RunnableCall,
  context: JobContext,
  cancellation: { readonly signal: AbortSignal },
  onSent: (sent: TaskFunction) => void,
): Promise<{ readonly value: unknown } | undefined> {
  const [...list] = (await store.get(args)) as unknown[];
  const found = code ? await functionOf(store, list.shift() as ObjectRef<Uint8Array>) : defined;
  if (code) onSent(found);
  const { run } = found;
  let given = list as never[];
  if (each) await awaitParameters(store, list, cancellation.signal);
  else if (list.some(one => one instanceof ObjectRef)) given = await resolveParameters(store, list, cancellation);
  if (isAborted(cancellation) || mayBegin?.() === false) return undefined;
  const work = () => (each ? runEach(store, found, list, cancellation.signal) : run(...given));
  return { value: await runInContext(context, work) };
}

// Refs are read one by one, because the store may not hold all of their objects at once. Each item has its own retries, because those before it
// must not run again.
async function runEach(
  store: Store,
  { run, options }: TaskFunction,
  items: readonly unknown[],
  signal: AbortSignal,
): Promise<unknown[]> {
  const results: unknown[] = [];
  for (let retries = retriesOf(options); results.length < items.length; ) {
    signal.throwIfAborted();
    const item = items[results.length];
    const value = item instanceof ObjectRef ? await store.get(item, { signal }) : item;
    try {
      results.push(await run(value as never));
      retries = retriesOf(options);
    } catch (error) {
      if (retries-- === 0 || options.retryOn?.(error) !== true) throw error;
    }
  }
  return results;
}
