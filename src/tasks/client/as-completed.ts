import { checkOptions, wrongType } from "../../base/arguments.ts";
import { TimedOutError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import { now, sleep } from "../../runtime/time/clock.ts";
import type { Store } from "../../store/store.ts";
import { timeoutOf, type WaitOptions } from "../../store/wait/wait-options.ts";
import type { LastFailure } from "./last-failure.ts";

/** Each result takes a scan of all pending refs. With more refs than this, the loop pauses between scans. */
const THROTTLE_ABOVE_REFS = 1000;
const REFS_PER_MS = 500;

const OPTION_NAMES = new OptionNames<WaitOptions>("asCompleted", { timeout: 1, signal: 1 });

/** See `PoolClient.asCompleted`. */
export function asCompleted<T>(
  store: Store,
  failures: LastFailure,
  refs: Iterable<ObjectRef<T>>,
  options: WaitOptions | undefined,
): AsyncGenerator<ObjectRef<T>, void> {
  checkOptions(options, "{ timeout: 5000 }", OPTION_NAMES);
  if (typeof refs?.[Symbol.iterator] !== "function") throw wrongType("refs", refs, "an array of refs");
  return new Completions(store, failures, [...refs], OPTION_NAMES.pick(options ?? {})).each();
}

/**
 * Keeps refs in fields and never in local variables, whose old values JavaScriptCore retains in a generator. Each result
 * must be released once it is yielded, because all the results together may not fit in the store.
 */
class Completions<T> {
  readonly #store: Store;
  readonly #failures: LastFailure;
  readonly #options: WaitOptions;
  /** In reverse order, so that it can be popped. */
  #ready: ObjectRef<T>[] = [];
  #pending: ObjectRef<T>[];
  /** The ref that the body of the loop has. */
  #current: ObjectRef<T> | undefined;

  constructor(store: Store, failures: LastFailure, refs: ObjectRef<T>[], options: WaitOptions) {
    this.#store = store;
    this.#failures = failures;
    this.#options = options;
    this.#pending = refs;
    // Each is held until the loop moves past it. If the loop never runs, they are released by garbage collection.
    for (const ref of refs) if (isRef(ref)) ref.beginHold();
  }

  async *each(): AsyncGenerator<ObjectRef<T>, void> {
    try {
      while (this.#pending.length > 0) {
        await this.#failures.watch(this.#findReady());
        const end = now() + this.#pending.length / REFS_PER_MS;
        while (this.#ready.length > 0) {
          this.#current = this.#ready.pop()!;
          yield this.#current;
          this.#endHolds(false);
        }
        if (this.#pending.length > THROTTLE_ABOVE_REFS) await sleep(Math.max(0, end - now()));
      }
    } finally {
      this.#endHolds(true);
    }
  }

  #endHolds(isLast: boolean): void {
    const refs = isLast ? [this.#current, ...this.#ready.splice(0), ...this.#pending.splice(0)] : [this.#current];
    this.#current = undefined;
    for (const ref of refs) if (isRef(ref)) ref.endHold();
  }

  async #findReady(): Promise<void> {
    const { ready, pending } = await this.#store.wait(this.#pending, { ...this.#options, count: 1 });
    this.#ready = ready.reverse();
    this.#pending = pending;
    if (ready.length > 0) return;
    const what = `asCompleted waited ${timeoutOf(this.#options)} ms for the next result, with ${pending.length} still pending`;
    const advice = "Raise the timeout, or use store.wait, which returns the ready and the pending refs.";
    throw new TimedOutError(what, { store: this.#store.name }, advice);
  }
}
