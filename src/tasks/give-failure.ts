import { StoreFullError } from "../errors.ts";
import { Code } from "../native/code.ts";
import type { ObjectRef } from "../object/ref.ts";
import { now, sleep } from "../store/real-time.ts";
import type { Store } from "../store/store.ts";
import type { Failure } from "./failure.ts";
import { wordsOf } from "./ref-words.ts";

/** A failure waits so long for space in a full store. Then its readers get a short one, or an ObjectLostError. */
const FULL_MS = 2000;
const PAUSE_MS = 100;

/**
 * Makes the failure each result that is not there yet. It never throws, because it runs where nobody can handle an error: a result that nobody
 * needs any more stays away, and a full store gets the failure later.
 */
export function giveFailure(store: Store, results: readonly ObjectRef[], failure: Failure): void {
  // The first result tells that the task is done.
  for (const result of [...results].reverse())
    if (!attempt(store, result, failure)) void giveLater(store, result, failure);
}

/** False if the store is full. */
function attempt(store: Store, result: ObjectRef, failure: Failure): boolean {
  try {
    if (!store.closed) store.writer.fulfil(result, failure);
    return true;
  } catch (error) {
    return !(error instanceof StoreFullError);
  }
}

async function giveLater(store: Store, result: ObjectRef, failure: Failure): Promise<void> {
  for (const end = now() + FULL_MS; now() < end; ) {
    await sleep(PAUSE_MS);
    if (attempt(store, result, failure)) return;
  }
  if (!attempt(store, result, failure.short)) store.node.fail(wordsOf(result), Code.LOST);
}
