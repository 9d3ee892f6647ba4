/**
 * Captures the return values of user functions before other calls can mutate them. Concurrent calls in one process may
 * all reuse the same buffer for their results.
 */

import { isThenable } from "../../base/async/race.ts";
import { nextTurn } from "../../runtime/time/clock.ts";
import { isFulfilled, peek } from "../../runtime/values/values.ts";

/**
 * A token for each returned promise whose value has not been captured yet, and which may settle in the current turn. A
 * rejected promise itself would keep its error, and any views in that, until the next call.
 */
const uncaptured = new Set<object>();
let waitingCalls = 0;

/** Calls `run` and passes its result to `capture`: synchronously, unless the result is a pending promise. */
export function whenReturned<V, T>(run: () => V | PromiseLike<V>, capture: (value: V) => T): T | Promise<T> {
  let returned: V | PromiseLike<V>;
  try {
    returned = run();
  } catch (error) {
    // Treat a throw like a rejected promise, so that other calls wait until the error has been stored too.
    returned = Promise.reject(error);
  }
  if (!isThenable(returned)) return capture(returned);
  const promise = Promise.resolve(returned) as Promise<V>;
  if (isFulfilled(promise)) return capture(peek(promise));
  return awaitReturned(promise, capture);
}

async function awaitReturned<V, T>(promise: Promise<V>, capture: (value: V) => T): Promise<T> {
  const token = {};
  uncaptured.add(token);
  const value = await promise;
  uncaptured.delete(token);
  return capture(value);
}

/**
 * Returns a promise to await before starting another call, or undefined if it can start now. The wait keeps the new
 * call from running between an earlier call's `return` or `throw` and the capture of that value.
 */
export function ownTurn(): Promise<void> | undefined {
  return uncaptured.size === 0 && waitingCalls === 0 ? undefined : countedTurn();
}

// Waits for an event loop turn. Waiters resume one at a time, and all microtasks run between any two of them.
async function countedTurn(): Promise<void> {
  waitingCalls++;
  await nextTurn();
  waitingCalls--;
  uncaptured.clear();
}

export type AnyIterator = AsyncIterator<unknown> | Iterator<unknown>;

/** Whether a value is an iterator, such as a generator. Arrays and Maps have no `next`, so they are plain values. */
export function isIterator(value: unknown): value is AnyIterator {
  if (typeof value !== "object" || value === null || typeof (value as AnyIterator).next !== "function") return false;
  return Symbol.asyncIterator in value || Symbol.iterator in value;
}
