import { idText, type ObjectRef, refAt } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { isPending } from "../protocol/arguments.ts";
import type { RefWords } from "../protocol/messages.ts";

/** Minimum number of entries before those without unfinished calls are removed. */
const MIN_PRUNE_SIZE = 64;

/** The calls that a task or method was waiting for when it threw. They go on, unless that error ends a pool's block. */
export class AbandonedCalls {
  /** By the ID of the failed call's result. A call fails after those that it has made, so it comes after them. */
  readonly #byCaller = new Map<string, readonly RefWords[]>();
  #pruneAt = MIN_PRUNE_SIZE;

  add(store: Store, caller: RefWords, calls: readonly RefWords[]): void {
    const id = idText(refAt(caller));
    this.#byCaller.set(id, [...calls, ...(this.#byCaller.get(id) ?? [])]);
    if (this.#byCaller.size < this.#pruneAt) return;
    const isLive = (ref: ObjectRef) => isPending(store, ref) || this.#byCaller.has(idText(ref));
    for (const [id, calls] of this.#byCaller) if (!calls.some(words => isLive(refAt(words)))) this.#byCaller.delete(id);
    this.#pruneAt = Math.max(MIN_PRUNE_SIZE, 2 * this.#byCaller.size);
  }

  /** Removes and returns the unfinished calls that these failed calls have abandoned, at any depth. */
  take(store: Store, callers: readonly RefWords[]): ObjectRef[] {
    if (this.#byCaller.size === 0) return [];
    return callers.flatMap(caller => {
      const id = idText(refAt(caller));
      const calls = this.#byCaller.get(id);
      if (calls === undefined) return [];
      this.#byCaller.delete(id);
      return [...this.take(store, calls), ...calls.map(words => refAt(words)).filter(ref => isPending(store, ref))];
    });
  }
}
