import { type ObjectRef, refAt } from "../../object/ref.ts";
import { startTimeout } from "../../runtime/time/clock.ts";
import type { GatedStore } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { isPending, isStored } from "../protocol/arguments.ts";
import { TaskCancelledError } from "../protocol/errors.ts";
import { requestedErrors } from "../protocol/failure.ts";
import { type RefWords, wordsOf } from "../protocol/messages.ts";
import { ABORT_GRACE_MS } from "../timeouts.ts";

/** Minimum length of the list before the finished calls are removed from it. */
const MIN_PRUNE_LENGTH = 64;

/** The results of calls that may be unfinished, as plain numbers, because real refs would keep the results alive. */
export class PendingResults {
  #results: RefWords[] = [];
  #limit = MIN_PRUNE_LENGTH;

  constructor(readonly pool?: Canceller) {}

  add(store: Store, result: ObjectRef): void {
    if (this.#results.push(wordsOf(result)) >= this.#limit)
      this.#limit = Math.max(MIN_PRUNE_LENGTH, 2 * this.prune(store).length);
  }

  /** Forgets the finished calls, and returns the results of the others. */
  prune(store: GatedStore): readonly RefWords[] {
    this.#results = stillPending(store, this.#results, this.pool);
    return this.#results;
  }
}

function stillPending(store: GatedStore, results: readonly RefWords[], pool: Canceller | undefined): RefWords[] {
  const isUnfinished = (ref: ObjectRef) => isPending(store, ref) || (pool?.hasCall?.(ref) && !isStored(store, ref));
  return store.closed ? [] : results.filter(words => isUnfinished(refAt(words)));
}

/** Makes the reason of an aborted signal the `cause` of the cancellation, which the host stores without it. Returns `error`. */
export function withReason(error: unknown, signal: AbortSignal | undefined): unknown {
  if (!signal?.aborted || !(error instanceof TaskCancelledError) || !requestedErrors.has(error)) return error;
  return Object.defineProperty(error, "cause", { value: signal.reason, writable: true, configurable: true });
}

export interface Canceller {
  readonly store: Store;
  cancel(result: ObjectRef): void;
  /** Whether the host has this call. One in this process shares its caller's ref, so a call can outlive its result. */
  hasCall?(result: ObjectRef): boolean;
}

/** Cancels tasks when their signal aborts. Uses one listener per signal, which may be shared by millions of tasks. */
export class Signals {
  readonly #pool: Canceller;
  readonly #watched = new WeakMap<AbortSignal, PendingResults>();

  constructor(pool: Canceller) {
    this.#pool = pool;
  }

  watch(signal: AbortSignal, result: ObjectRef): void {
    if (signal.aborted) {
      this.cancel([wordsOf(result)]);
      return;
    }
    const watched = this.#watched.get(signal) ?? this.#listen(signal);
    watched.add(this.#pool.store, result);
  }

  #listen(signal: AbortSignal): PendingResults {
    const watched = new PendingResults(this.#pool);
    this.#watched.set(signal, watched);
    signal.addEventListener("abort", () => this.cancel(watched.prune(this.#pool.store)), { once: true });
    return watched;
  }

  /** Cancels tasks as an aborted signal does. */
  cancel(results: readonly RefWords[]): void {
    const cancel = () => {
      for (const words of stillPending(this.#pool.store, results, this.#pool)) this.#pool.cancel(refAt(words));
    };
    cancel();
    // Cancel again after a grace period. Cancelling a task twice kills its worker if the task is still running.
    startTimeout(cancel, ABORT_GRACE_MS).unref();
  }
}
