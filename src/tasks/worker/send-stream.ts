import { Code } from "../../native/code.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { ownTurn, whenReturned } from "../client/returned.ts";
import { MOST_IN_GROUP, type StreamCell } from "../client/stream.ts";
import { failureOf } from "../protocol/failure.ts";
import { wordsOf } from "../protocol/ref-words.ts";
import { rejectResults } from "../protocol/reject-results.ts";
import { fulfilWhenFits, putWhenFits, type ResultsOf } from "./fulfil.ts";

/** The part of the store that a group of several values may take. Otherwise the steps of a pipeline would fill it, and wait for each other. */
const GROUP_SHARE = 1 / 32;

/** No store has less. */
const LEAST_CAPACITY = 2 ** 20;

type AnyIterator = AsyncIterator<unknown> | Iterator<unknown>;

/** Whether a task returned a generator. Lists and Maps have no `next`, so they stay values. */
export function isIterator(value: unknown): value is AnyIterator {
  if (typeof value !== "object" || value === null || typeof (value as AnyIterator).next !== "function") return false;
  return Symbol.asyncIterator in value || Symbol.iterator in value;
}

/**
 * Makes an object of each value of a generator, and a list of cells that lead to them. It waits at a gate until the reader is near. The results
 * are the end of the stream and its first cell. Returns false if the task was cancelled, and then the reader finds the reason at the end.
 */
export async function sendStream(
  store: Store,
  { task, results, cancellation, used }: ResultsOf,
  values: AnyIterator,
): Promise<boolean> {
  const [end, first] = results as [ObjectRef, ObjectRef | undefined];
  if (first === undefined)
    throw new TypeError("it returned a generator, but is no generator function: write `function*`");
  let cell = first;
  let count = 0;
  let mostBytes: number | undefined;
  // Asking the store for its capacity takes its lock, and most values are small.
  const isLarge = (bytes: number) => {
    if (bytes <= LEAST_CAPACITY * GROUP_SHARE) return false;
    mostBytes ??= store.stats().capacity * GROUP_SHARE;
    return bytes > mostBytes;
  };
  /** The values since the last gate. */
  let group = { count: MOST_IN_GROUP, bytes: 0 };
  let isDone: boolean | undefined;
  const resume = () => values.next();
  try {
    for (let gate: ObjectRef | undefined; !cancellation.signal.aborted; ) {
      const turn = ownTurn();
      if (turn !== undefined) await turn;
      const made = await whenReturned(resume, ({ done, value }) => {
        isDone = done === true;
        return isDone ? undefined : putWhenFits(store, value, cancellation.signal, used);
      });
      if (made === undefined) break;
      const { ref: item, bytes } = made;
      const next = store.internals.refs.promise();
      const isGate = group.count === MOST_IN_GROUP || isLarge(group.bytes + bytes);
      const last = isGate ? gate : undefined;
      if (isGate) gate = store.internals.refs.promise();
      group = isGate ? { count: 1, bytes } : { count: group.count + 1, bytes: group.bytes + bytes };
      count++;
      await fulfilWhenFits(store, cell, { item, next, gate: isGate ? gate : undefined } satisfies StreamCell);
      cell = next;
      // The reader opens a gate when it arrives there. So at most two groups of values wait for it.
      if (last !== undefined && !(await isOpened(store, last, cancellation.signal))) break;
    }
    if (!isDone) await values.return?.();
  } catch (error) {
    isDone = false;
    if (!cancellation.signal.aborted) {
      rejectResults(store, [cell], failureOf(error, { task, pid: process.pid }));
      throw error;
    }
  }
  if (!isDone && cancellation.signal.aborted) {
    store.internals.node.fail(wordsOf(cell), Code.LOST);
    return false;
  }
  await fulfilWhenFits(store, cell, null);
  await fulfilWhenFits(store, end, count);
  return true;
}

/** False if the reader wants no more, or the task was cancelled. */
async function isOpened(store: Store, gate: ObjectRef, signal: AbortSignal): Promise<boolean> {
  try {
    return (await store.get(gate, { signal })) === true;
  } catch (error) {
    if (signal.aborted) return false;
    throw error;
  }
}
