/**
 * Captures the return values of user functions before other calls can mutate them. Concurrent calls in one process may
 * all reuse the same buffer for their results.
 */
import { nextTurn } from "../../base/clock.ts";
import { isThenable } from "../../base/race.ts";

/** Promises returned in the current event loop turn whose values have not been captured yet. */
const uncaptured = new Set<Promise<unknown>>();
let isClearScheduled = false;
let waitingCalls = 0;

/** Calls `run` and passes its result to `capture`: synchronously, unless the result is a pending promise. */
export function whenReturned<V, T>(run: () => V | PromiseLike<V>, capture: (value: V) => T): T | Promise<T> {
  let returned: V | PromiseLike<V>;
  try {
    returned = run();
  } catch (error) {
    // An error takes several microtasks to reach the store, so other calls must wait for it too.
    returned = Promise.reject(error);
  }
  if (!isThenable(returned)) return capture(returned);
  const promise = Promise.resolve(returned) as Promise<V>;
  if (Bun.peek.status(promise) === "fulfilled") return capture(Bun.peek(promise) as V);
  uncaptured.add(promise);
  if (!isClearScheduled) void clearAfterTurn();
  return promise.then(value => {
    uncaptured.delete(promise);
    return capture(value);
  });
}

async function clearAfterTurn(): Promise<void> {
  isClearScheduled = true;
  await countedTurn();
  isClearScheduled = false;
  uncaptured.clear();
}

/**
 * Returns a promise to await before the next call if a function has just thrown or an async one has just started.
 * Otherwise their microtasks would interleave, and this call could run between the other's `return` and its capture.
 */
export function ownTurn(): Promise<void> | undefined {
  return uncaptured.size === 0 && waitingCalls === 0 ? undefined : countedTurn();
}

// Each waiter gets its own turn: immediates run in order, and microtasks are drained after each one.
async function countedTurn(): Promise<void> {
  waitingCalls++;
  await nextTurn();
  waitingCalls--;
}
