import { startTimeout } from "../../base/clock.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { RefWords } from "../protocol/messages.ts";
import { refOf, wordsOf } from "../protocol/ref-words.ts";
import { ABORT_GRACE_MS } from "../timeouts.ts";

/** A signal with so many results forgets those that are there. */
const LEAST_LIMIT = 64;

interface Canceller {
  readonly store: Store;
  cancel(result: ObjectRef): void;
}

/** The results of the calls with one signal. They are numbers, because refs would keep the objects. */
interface Watched {
  results: RefWords[];
  limit: number;
}

/** Cancels the tasks of a pool when their signals are aborted. A signal may outlive millions of tasks, so it has one listener for all. */
export class Signals {
  readonly #pool: Canceller;
  readonly #watched = new WeakMap<AbortSignal, Watched>();

  constructor(pool: Canceller) {
    this.#pool = pool;
  }

  watch(signal: AbortSignal, result: ObjectRef): void {
    if (signal.aborted) {
      this.#cancel([wordsOf(result)]);
      return;
    }
    const watched = this.#watched.get(signal) ?? this.#listen(signal);
    if (watched.results.push(wordsOf(result)) < watched.limit) return;
    watched.results = this.#open(watched.results);
    watched.limit = Math.max(LEAST_LIMIT, 2 * watched.results.length);
  }

  #listen(signal: AbortSignal): Watched {
    const watched: Watched = { results: [], limit: LEAST_LIMIT };
    this.#watched.set(signal, watched);
    signal.addEventListener("abort", () => this.#cancel(watched.results.splice(0)), { once: true });
    return watched;
  }

  #cancel(results: readonly RefWords[]): void {
    const cancel = () => {
      for (const words of this.#open(results)) this.#pool.cancel(refOf(words));
    };
    cancel();
    // The second time ends the worker of a task that goes on.
    startTimeout(cancel, ABORT_GRACE_MS).unref();
  }

  #open(results: readonly RefWords[]): RefWords[] {
    const { store } = this.#pool;
    return store.closed ? [] : results.filter(words => store.internals.node.isPromised(words));
  }
}
