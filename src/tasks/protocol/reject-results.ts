import { now, sleep } from "../../base/clock.ts";
import { LockTimeoutError, StoreFullError } from "../../base/errors.ts";
import { Code } from "../../native/code.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Snapshot } from "../../object/snapshot.ts";
import { type GatedStore, gateOf, pendingOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { FAILURE_RETRY_MS, FAILURE_SPACE_TIMEOUT_MS } from "../timeouts.ts";
import type { Failure } from "./failure.ts";

/**
 * Stores `failure` in every result that is still pending. Never throws, because callers could not handle an error:
 * results that are no longer needed are skipped, and the write is retried later if the store is full.
 */
export function rejectResults(store: GatedStore, results: readonly ObjectRef[], failure: Failure): void {
  // Reject the first result last, because it signals that the task is done.
  for (const result of results.toReversed()) gateOf(store).run(store => reject(store, result, failure));
}

function reject(store: Store, result: ObjectRef, failure: Failure): void {
  let stored = failure;
  let outcome = attempt(store, result, stored);
  if (outcome === "refused") {
    // The error may contain a ref to a freed object, or to an object of another store.
    stored = failure.withoutRefs;
    outcome = attempt(store, result, stored);
  }
  if (outcome === "full") void retryLater(store, result, stored);
}

function attempt(store: Store, result: ObjectRef, failure: Failure | Snapshot): "done" | "full" | "refused" {
  try {
    if (!store.closed) pendingOf(store).fulfil(result, failure);
    return "done";
  } catch (error) {
    // The gate repeats the attempt.
    if (error instanceof LockTimeoutError) throw error;
    return error instanceof StoreFullError ? "full" : "refused";
  }
}

async function retryLater(store: Store, result: ObjectRef, failure: Failure): Promise<void> {
  // Snapshot the error, because the next task may reuse one of its buffers.
  const snapshot = valuesOf(store).codec.snapshot(failure);
  const retry = (value: Failure | Snapshot) => gateOf(store).retry(store => attempt(store, result, value));
  let outcome = "full";
  for (const end = now() + FAILURE_SPACE_TIMEOUT_MS; outcome === "full" && now() < end; ) {
    await sleep(FAILURE_RETRY_MS);
    outcome = await retry(snapshot);
  }
  if (outcome !== "done" && (await retry(failure.short)) === "full") pendingOf(store).fail(result, Code.LOST);
}
