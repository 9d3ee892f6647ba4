import { type ObjectRef, refAt } from "../../object/ref.ts";
import { pendingOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { RefWords } from "../protocol/messages.ts";
import { wordsOf } from "../protocol/ref-words.ts";

/** Minimum length of the list before the finished calls are removed from it. */
const MIN_PRUNE_LENGTH = 64;

/** The results of calls that may be unfinished, as plain numbers, because real refs would keep the results alive. */
export class PendingResults {
  #results: RefWords[] = [];
  #limit = MIN_PRUNE_LENGTH;

  add(store: Store, result: ObjectRef): void {
    if (this.#results.push(wordsOf(result)) >= this.#limit)
      this.#limit = Math.max(MIN_PRUNE_LENGTH, 2 * this.prune(store).length);
  }

  /** Forgets the finished calls, and returns the results of the others. */
  prune(store: Store): readonly RefWords[] {
    this.#results = stillPending(store, this.#results);
    return this.#results;
  }
}

export function stillPending(store: Store, results: readonly RefWords[]): RefWords[] {
  return store.closed ? [] : results.filter(words => pendingOf(store).isPending(refAt(words)));
}
