import { type ObjectRef, refAt } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { gateOf, nodeAccessOf, pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { ActorExit } from "../../tasks/host/actor-exit.ts";
import type { ActorHost } from "../../tasks/host/actor-host.ts";
import { freeArguments, isPending } from "../../tasks/protocol/arguments.ts";
import { failureOf, rejectResults } from "../../tasks/protocol/failure.ts";
import type { ActorPlan, ActorStatus } from "../../tasks/protocol/messages.ts";
import { type ActorJob, resultsOf } from "../../tasks/protocol/task-call.ts";
import { ACTOR_MOVE_GRACE_MS } from "../../tasks/timeouts.ts";
import { fulfilWhenFits } from "../../tasks/worker/fulfil.ts";
import type { TaskDeps } from "./deps.ts";
import { promiseResult, writeInline } from "./results.ts";
import type { Guest } from "./state-machine/events.ts";
import type { ActorReport, SentCommand, SentMethodCall } from "./task-messages.ts";

/**
 * An actor that another node has placed here. Every call that starts is reported to the owner node, so after the
 * actor's job has ended, the owner can safely resend the unreported calls to the next instance.
 */
export class GuestActor implements ActorJob {
  readonly plan: ActorPlan;
  readonly #deps: TaskDeps;
  readonly #guest: Guest;
  readonly #report: (report: ActorReport, result?: ObjectRef) => void;
  /** The results of the unfinished calls, keyed by the call numbers that the owner node assigned. */
  readonly #results = new Map<number, ObjectRef>();
  /** Undefined until the job has its slots and resources. */
  #actor: ActorHost | undefined;
  #isEvicted = false;
  isLeaving = false;

  constructor(deps: TaskDeps, guest: Guest, plan: ActorPlan, report: (body: ActorReport, result?: ObjectRef) => void) {
    this.plan = plan;
    this.#deps = deps;
    this.#guest = guest;
    this.#report = report;
  }

  host(): void {
    const job = this.#guest.job!;
    const { module, task: type, file, args } = job.call;
    const guest = {
      job,
      isEvicted: () => this.#isEvicted,
      onStatus: (status: ActorStatus) => {
        this.#report({ status });
        // A restart would load this node's files. If they have changed, the owner must find the actor a new place.
        if (status.pid === 0 && !this.isLeaving && !this.#hasCode()) void this.leave();
      },
      onExit: (exit: ActorExit) => void this.#onExit(exit),
    };
    const settings = { ...this.plan, module, type, ...(file !== undefined && { file }), args, guest };
    this.#actor = this.#deps.host.actorRegistry.addGuest(settings, job.owner);
  }

  // No grace period here, because the owner node has already waited for the pending calls or failed them.
  evict(): void {
    this.#isEvicted = true;
    void this.#actor?.pause(0);
    this.#actor?.onEnd(0);
  }

  mayMove(): boolean {
    return !this.isLeaving && this.#actor?.queue.state.hasRestartsLeft === true;
  }

  /** Stops the actor once its running calls have finished, so that it restarts elsewhere. */
  async leave(): Promise<void> {
    this.isLeaving = true;
    await this.#actor!.pause(ACTOR_MOVE_GRACE_MS);
    this.#actor!.onEnd(0);
  }

  #hasCode(): boolean {
    const { module, version, file } = this.#guest.job!.call;
    if (version === undefined || file !== undefined) return true;
    this.#deps.code.expire();
    return this.#deps.code.currentVersionOf(module) === version;
  }

  perform(store: Store, { call, cancel, abandon }: SentCommand): void {
    const actor = this.#actor;
    if (actor === undefined || actor.hasExited) return;
    if (call !== undefined) this.#call(store, actor, call);
    else if (abandon) actor.abandon();
    else if (this.#results.has(cancel!)) actor.cancel(store, this.#results.get(cancel!)!);
  }

  #call(store: Store, actor: ActorHost, sent: SentMethodCall): void {
    const { number, method, caller, list } = sent;
    const { host } = this.#deps;
    const needs = sent.needs.map(text => store.parse(text));
    const copy = list && pendingOf(store).promise();
    const isCopied = copy !== undefined && writeInline(store, copy, list!);
    const args = isCopied ? copy : store.parse(sent.args);
    if (!isCopied) needs.push(args);
    this.#deps.receiver.allowOverflow(needs);
    const result = promiseResult(store, refAt(sent.result));
    const cell = sent.first && promiseResult(store, refAt(sent.first));
    const first = cell && refsOf(store).borrow(cell);
    // The owner learns where the stream is only once the call can no longer be returned.
    let unannounced = cell;
    const announce = () => {
      if (unannounced !== undefined) this.#report({ yielded: number }, unannounced);
      unannounced = undefined;
    };
    const ended = cell && new AbortController();
    if (cell !== undefined) store.wait([cell], { signal: ended!.signal }).then(announce, ignore);
    const onEnd = (isReturned: boolean, hasFailed: boolean) => {
      ended?.abort();
      this.#results.delete(number);
      // The owner frees the original.
      if (isCopied) freeArguments(store, args);
      for (const ref of needs) host.release(ref);
      if (!isReturned) {
        announce();
        return this.#report({ called: number, hasFailed }, result);
      }
      for (const [i, ref] of resultsOf({ result, first: unannounced }).entries()) {
        const owner = { node: this.#guest.client.owner, slot: refAt(resultsOf(sent)[i]!).slot };
        gateOf(store).run(store => nodeAccessOf(store).redirect(ref, owner));
        host.release(ref);
      }
    };
    const takeBack = (mayHaveStarted: boolean) => {
      const isSpent = resultsOf({ result, first }).some(ref => !isPending(store, ref));
      if (isSpent || (mayHaveStarted && !sent.loan!.isRetryable)) return false;
      onEnd(true, false);
      this.#report({ returned: { number, mayHaveStarted } });
      return true;
    };
    this.#results.set(number, result);
    const onExpired = (timeoutMs: number) => this.#report({ expired: { number, timeoutMs } });
    const loan = sent.loan && { ...sent.loan, takeBack };
    actor.call({ method, args, result, first, caller, needs, onEnd, onExpired, loan });
  }

  async #onExit(exit: ActorExit): Promise<void> {
    const { store, host } = this.#deps;
    const job = this.#guest.job!;
    const { task, results } = job.call;
    try {
      // If the actor was never constructed, this throws, so that its creator gets the constructor's error.
      if (!exit.mayRestart) await this.#actor!.constructed;
      await gateOf(store).retry(store => fulfilWhenFits(store, results[0]!, exit));
    } catch (error) {
      rejectResults(store, results, failureOf(error, { task, pid: 0 }));
    }
    host.scheduler.emit({ type: "vacate", job });
  }
}
