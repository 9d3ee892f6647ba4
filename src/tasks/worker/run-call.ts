import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { failureOf } from "../failure.ts";
import { giveFailure } from "../give-failure.ts";
import { resolveParameters } from "../parameters.ts";
import { contextOf, type JobContext, runInContext } from "./context.ts";
import { giveResults } from "./results.ts";
import { functionOf, type SentFunction } from "./sent-functions.ts";

type Run = (...args: never[]) => unknown;

/** A call whose function is known. */
export interface RunnableCall {
  readonly task: string;
  /** The host's number. */
  readonly job?: number;
  /** See `NamedTask`. */
  readonly code?: boolean;
  readonly each?: boolean;
  /** Not used with `code`. */
  readonly run: Run;
  /** The list of parameters. */
  readonly args: ObjectRef;
  readonly results: readonly ObjectRef[];
  /** Whether the task may run again after this error. `retryOn`: the rule that came with `code`. */
  readonly isRetried: (error: unknown, retryOn?: SentFunction["retryOn"]) => boolean;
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
  const { task, job, args, results, isRetried, outlivesDeath = false } = call;
  const context = contextOf(task, job, cancellation);
  let returned: { readonly value: unknown } | undefined;
  let sent: SentFunction | undefined;
  try {
    returned = await callFunction(store, call, context, cancellation, found => {
      sent = found;
    });
    if (returned === undefined) return "cancelled";
  } catch (error) {
    // The error is mostly that of the signal.
    if (cancellation.signal.aborted) return "cancelled";
    let reason = error;
    try {
      if (isRetried(error, sent?.retryOn)) return "retry";
    } catch (own) {
      reason = own; // `retryOn` is code of the user, too.
    }
    giveFailure(store, results, failureOf(reason, { task, pid: process.pid }));
    return "failed";
  }
  const { value } = returned;
  const used = { args, isNeeded: outlivesDeath };
  // The body of a generator runs here.
  return await runInContext(context, () => giveResults(store, { task, results, cancellation, used }, value));
}

// Undefined: the call was cancelled before the function began. `runCall` has no variables with the parameters, because its result may wait for
// their space.
async function callFunction(
  store: Store,
  { code, each, run, args, mayBegin }: RunnableCall,
  context: JobContext,
  cancellation: { readonly signal: AbortSignal },
  onSent: (sent: SentFunction) => void,
): Promise<{ readonly value: unknown } | undefined> {
  const [...list] = (await store.get(args)) as unknown[];
  let found = run;
  if (code) {
    const sent = await functionOf(store, list.shift() as ObjectRef<Uint8Array>);
    onSent(sent);
    found = sent.run;
  }
  const given = await resolveParameters(store, list, cancellation);
  if (cancellation.signal.aborted || mayBegin?.() === false) return undefined;
  return { value: await runInContext(context, () => (each ? runEach(found, given) : found(...given))) };
}

async function runEach(run: Run, items: readonly never[]): Promise<unknown[]> {
  const results: unknown[] = [];
  for (const item of items) results.push(await run(item));
  return results;
}
