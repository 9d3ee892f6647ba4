import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { failureOf } from "../failure.ts";
import { giveFailure } from "../give-failure.ts";
import { fulfilWhenFits, type UsedParameters } from "./fulfil.ts";
import { isIterator, sendStream } from "./send-stream.ts";

/** The promised results of a call, and who makes them. */
export interface ResultsOf {
  readonly task: string;
  readonly results: readonly ObjectRef[];
  readonly cancellation: { readonly signal: AbortSignal };
  readonly used: UsedParameters;
}

/** Makes the results of a task from what its function returned. `isList`: that has a value for each result. "failed": the results are a failure. */
export async function giveResults(
  store: Store,
  { task, results, cancellation, used }: ResultsOf,
  value: unknown,
  isList: boolean,
): Promise<"done" | "failed" | "cancelled"> {
  try {
    if (isIterator(value)) {
      if (!(await sendStream(store, { task, results, cancellation, used }, value))) return "cancelled";
    } else if (!isList) {
      await fulfilWhenFits(store, results[0]!, value, used);
    } else {
      // The first one tells that the task is done.
      const values = listOf(value, results.length);
      for (let i = results.length - 1; i >= 0; i--) await fulfilWhenFits(store, results[i]!, values[i], used);
    }
    return "done";
  } catch (error) {
    giveFailure(store, results, failureOf(error, { task, pid: process.pid }));
    return "failed";
  }
}

function listOf(value: unknown, length: number): readonly unknown[] {
  if (Array.isArray(value) && value.length === length) return value;
  const found = Array.isArray(value) ? `a list of ${value.length}` : typeof value;
  throw new TypeError(`the task must return a list of ${length} values, and returned ${found}`);
}
