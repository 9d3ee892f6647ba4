import { LockTimeoutError, PlasmidError } from "../../base/errors.ts";
import { idText, type ObjectRef, refAt } from "../../object/ref.ts";
import { type GatedStore, gateOf, pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { hasYielded } from "../protocol/arguments.ts";
import { rejectRequest, type TaskRequest } from "./request.ts";

/** A call that the server has. It holds no ref to its results, which would keep them in the store after the task. */
interface SentCall extends Omit<TaskRequest, "results"> {
  isCancelled: boolean;
}

/**
 * The calls that a client submits again if its server stops: see `isResubmittable`. The client stays responsible for
 * their results, so that these remain pending when the server's process exits.
 */
export class Resubmissions {
  /** Each call is listed under the IDs of all its results. */
  readonly #calls = new Map<string, SentCall>();
  #endedSincePrune = 0;

  get isEmpty(): boolean {
    return this.#calls.size === 0;
  }

  add({ results, ...request }: TaskRequest): void {
    const sent = { ...request, isCancelled: false };
    for (const result of results) this.#calls.set(idText(result), sent);
  }

  /** Prevents the resubmission of the call with this result, if there is one. */
  cancel(result: ObjectRef): void {
    const sent = this.#calls.get(idText(result));
    if (sent !== undefined) sent.isCancelled = true;
  }

  /** Forgets finished calls. The server only reports their number, so check them once half may be done, and at the end. */
  onEnded(store: GatedStore, count: number, isIdle: boolean): void {
    this.#endedSincePrune += count;
    if (!isIdle && 2 * this.#endedSincePrune < this.#calls.size) return;
    this.#endedSincePrune = 0;
    gateOf(store).run(store => {
      for (const [id, sent] of this.#calls) if (!unlessGone(() => isUnfinished(store, sent))) this.#calls.delete(id);
    });
  }

  /** Removes all calls after a disconnect. Returns those that can run again, and fails the other unfinished ones. */
  takeAll(store: Store, hasCrashed: boolean): TaskRequest[] {
    const again: TaskRequest[] = [];
    for (const sent of new Set(this.#calls.values())) {
      const { call, inputs, isCancelled } = sent;
      const borrowed = { stream: call.stream, results: call.results.map(words => refsOf(store).borrowAt(words)) };
      const isSpent = unlessGone(() => hasYielded(store, borrowed));
      const retain = () =>
        call.results.slice(0, isSpent ? 1 : undefined).map(words => pendingOf(store).promise(refAt(words)));
      const results = unlessGone(() => isUnfinished(store, sent) && retain());
      if (!results) continue;
      const request = { call, inputs, results, crashes: (sent.crashes ?? 0) + Number(hasCrashed) };
      if (isCancelled) rejectRequest(request, "cancelled", what => `${what} was cancelled`);
      else if (isSpent) rejectRequest(request, "died", what => `the pool's server stopped after ${what} had yielded`);
      else if (request.crashes > call.options.retries)
        rejectRequest(request, "died", what => `the pool's server died ${request.crashes} times while it had ${what}`);
      else if (!store.contains(inputs[0]!))
        rejectRequest(request, "died", what => `the pool's server stopped after the arguments of ${what} were freed`);
      else again.push(request);
    }
    this.#calls.clear();
    return again;
  }
}

function isUnfinished(store: Store, { call, inputs }: SentCall): boolean {
  const result = refsOf(store).borrowAt(call.results[0]!);
  // A pending result is removed with its last ref, but the task must still run. If the result is gone and the arguments
  // still exist, the task has not run yet.
  if (!pendingOf(store).isPending(result)) return store.contains(inputs[0]!) && !store.contains(result);
  // The result of a task that has finished on another node is pending here until it is fetched.
  const origin = refsOf(store).originOf(result);
  return origin === undefined || origin.isHere === true;
}

/** Returns false instead of throwing if the application has freed a result, or the store is closed or destroyed. */
function unlessGone<T>(inspect: () => T): T | false {
  try {
    return inspect();
  } catch (error) {
    if (error instanceof PlasmidError && !(error instanceof LockTimeoutError)) return false;
    throw error;
  }
}
