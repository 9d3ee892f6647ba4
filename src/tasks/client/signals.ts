import { startTimeout } from "../../base/clock.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { RefWords } from "../protocol/messages.ts";
import { refOf, wordsOf } from "../protocol/ref-words.ts";
import { ABORT_GRACE_MS } from "../timeouts.ts";

/** Minimum length of a signal's list of results before the finished ones are removed from it. */
const MIN_PRUNE_LENGTH = 64;

interface Canceller {
  readonly store: Store;
  cancel(result: ObjectRef): void;
}

/** The results of the calls that share a signal, as plain numbers, because real refs would keep the results alive. */
interface Watched {
  results: RefWords[];
  limit: number;
}

/** Cancels tasks when their signal aborts. Uses one listener per signal, which may be shared by millions of tasks. */
export class Signals {
  readonly #pool: Canceller;
  readonly #watched = new WeakMap<AbortSignal, Watched>();

  constructor(pool: Canceller) {
    this.#pool = pool;
  }

  watch(signal: AbortSignal, result: ObjectRef): void {
    if (signal.aborted) {
      this.cancel([wordsOf(result)]);
      return;
    }
    const watched = this.#watched.get(signal) ?? this.#listen(signal);
    if (watched.results.push(wordsOf(result)) < watched.limit) return;
    watched.results = this.#pending(watched.results);
    watched.limit = Math.max(MIN_PRUNE_LENGTH, 2 * watched.results.length);
  }

  #listen(signal: AbortSignal): Watched {
    const watched: Watched = { results: [], limit: MIN_PRUNE_LENGTH };
    this.#watched.set(signal, watched);
    signal.addEventListener("abort", () => this.cancel(watched.results.splice(0)), { once: true });
    return watched;
  }

  /** Cancels tasks as an aborted signal does. */
  cancel(results: readonly RefWords[]): void {
    const cancel = () => {
      for (const words of this.#pending(results)) this.#pool.cancel(refOf(words));
    };
    cancel();
    // Cancel again after a grace period. Cancelling a task twice kills its worker if the task is still running.
    startTimeout(cancel, ABORT_GRACE_MS).unref();
  }

  #pending(results: readonly RefWords[]): RefWords[] {
    const { store } = this.#pool;
    return store.closed ? [] : results.filter(words => store.internals.node.isPromised(words));
  }
}
