import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { failureOf } from "../protocol/failure.ts";
import { rejectResults } from "../protocol/reject-results.ts";
import { fulfilWhenFits, type ResultsOf, type UsedParameters } from "./fulfil.ts";
import { isIterator, sendStream } from "./send-stream.ts";

/**
 * Stores a function's return value, capturing it before the first `await`. With `isList`, the value is an array with
 * one element per result. Returns "failed" if a failure was stored instead.
 */
export async function giveResults(
  store: Store,
  { task, results, cancellation, used }: ResultsOf,
  value: unknown,
  isList: boolean,
): Promise<"done" | "failed" | "cancelled"> {
  try {
    if (isIterator(value)) {
      if (!(await sendStream(store, { task, results, cancellation, used }, value))) return "cancelled";
    } else {
      await fulfilAll(store, results, isList ? listOf(value, results.length) : [value], used);
    }
    return "done";
  } catch (error) {
    rejectResults(store, results, failureOf(error, { task, pid: process.pid }));
    return "failed";
  }
}

// In reverse order, because the first result signals that the task is done.
async function fulfilAll(
  store: Store,
  results: readonly ObjectRef[],
  values: readonly unknown[],
  used: UsedParameters,
): Promise<void> {
  for (let rest = [...values]; rest.length > 0; ) {
    const waiting = fulfilWhenFits(store, results[rest.length - 1]!, rest.pop(), used);
    if (waiting === undefined) continue;
    try {
      rest = rest.map(value => store.internals.codec.snapshot(value));
    } finally {
      await waiting;
    }
  }
}

function listOf(value: unknown, length: number): readonly unknown[] {
  if (Array.isArray(value) && value.length === length) return value;
  const found = Array.isArray(value) ? `a list of ${value.length}` : typeof value;
  throw new TypeError(`the task must return a list of ${length} values, and returned ${found}`);
}
