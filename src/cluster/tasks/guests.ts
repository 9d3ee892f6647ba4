import { attempt } from "../../base/attempt.ts";
import { NodeUnavailableError, ObjectLostError } from "../../base/errors.ts";
import { Code } from "../../native/code.ts";
import { type ObjectRef, refAt } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { now } from "../../runtime/time/clock.ts";
import { gateOf, nodeAccessOf, pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { OVERFLOWS } from "../../store/wait/wait-options.ts";
import { withoutValues } from "../../tasks/client/stream.ts";
import type { EndingActor } from "../../tasks/host/actors.ts";
import { freeArguments, isPending } from "../../tasks/protocol/arguments.ts";
import { withoutFingerprints } from "../../tasks/protocol/definitions.ts";
import type { TaskCall } from "../../tasks/protocol/task-call.ts";
import { isFinal, type Job } from "../../tasks/state-machine/job.ts";
import { ARGUMENT_SPACE_TIMEOUT_MS } from "../../tasks/timeouts.ts";
import { INLINE_BYTES } from "../objects/messages.ts";
import { DETACHED_RESULT_HOLD_MS } from "../timeouts.ts";
import type { TaskDeps } from "./deps.ts";
import { GuestActor } from "./guest-actor.ts";
import { type CodeSource, type GuestCode, Refusal } from "./guest-code.ts";
import { promiseResult, readInline, writeInline } from "./results.ts";
import type { Effect, Event, Guest, GuestClient, ReturnReason } from "./state-machine/events.ts";
import { isAnnouncedOnYield } from "./state-machine/runner.ts";
import type { ActorReport, SentCall, SentCommand, SentResults } from "./task-messages.ts";

/** What a guest holds in the store. */
interface Holdings {
  readonly guest: Guest;
  readonly call: TaskCall;
  readonly actor: GuestActor | undefined;
  /** Like `call.results`, but for a generator this also retains its first value, until the owner has been notified. */
  readonly results: ObjectRef[];
  /** Aborts the wait for the argument list, or later for a generator's first value. */
  wait: AbortController | undefined;
}

/** Performs the effects that concern the tasks of other nodes. */
export class Guests {
  readonly #deps: TaskDeps;
  readonly #code: GuestCode;
  readonly #emit: (event: Event) => void;
  readonly #holdings = new Map<Guest, Holdings>();
  readonly #byCall = new Map<TaskCall, Holdings>();
  /** The local host's number for each client. */
  readonly #clients = new Map<GuestClient, number>();
  /** The results behind each report that is not acknowledged yet. */
  readonly #reported = new WeakMap<SentResults, readonly ObjectRef[]>();
  /** The actors that have stopped here although their owners still want them. Only those know where they are now. */
  readonly stoppedActors = new Set<{ readonly owner: string; readonly actor: EndingActor; readonly at: number }>();

  constructor(deps: TaskDeps, code: GuestCode, emit: (event: Event) => void) {
    this.#deps = deps;
    this.#code = code;
    this.#emit = emit;
  }

  get hasLeavingActors(): boolean {
    return this.#holdings.values().some(({ actor }) => actor?.isLeaving);
  }

  perform(effect: Extract<Effect, { guest: Guest }>): void {
    const { guest } = effect;
    const gate = gateOf(this.#deps.store);
    const reject = (error: unknown) => this.#reject(guest, error);
    if (effect.type === "discard" && effect.hasStarted) this.#noteStop(guest);
    if (effect.type === "prepare") gate.run(store => this.#prepare(store, guest), reject);
    else if (effect.type === "discard") gate.run(store => this.#discard(store, guest, effect.hasStarted));
    const holdings = this.#holdings.get(guest);
    if (holdings === undefined) return;
    if (effect.type === "start") this.#start(holdings);
    else if (effect.type === "command") this.#command(holdings, effect.body as SentCommand);
    else if (effect.type === "leave") void holdings.actor?.leave();
    else if (effect.type === "announced") this.#deps.held.hold(holdings.results.splice(1), guest.client.owner);
  }

  #noteStop({ client: { owner }, job }: Guest): void {
    if (job?.call.actor === undefined) return;
    const { id = "unknown", name, detached: isDetached } = job.call.actor.plan;
    const actor = { id, type: withoutFingerprints(job.call.task), name, isDetached, state: "unconfirmed" } as const;
    this.stoppedActors.add({ owner, actor, at: now() });
  }

  /** See `ClusterQueue.onFetchError`. */
  onFetchError({ call }: Job, error: unknown): void {
    const guest = this.#byCall.get(call)?.guest;
    if (guest !== undefined && isCutOff(error)) this.#reject(guest, error);
  }

  /** See `TaskHost.countCalls`. */
  countCalls(client: GuestClient | undefined, max: number): number | Promise<number> {
    const owner = client && this.#clients.get(client);
    return owner === undefined ? 0 : this.#deps.host.countCalls(owner, max);
  }

  disconnect(client: GuestClient): void {
    const owner = this.#clients.get(client);
    this.#clients.delete(client);
    if (owner !== undefined) this.#deps.host.disconnect(owner);
  }

  /** Returns a queued guest to its owner after its code has changed here. The owner may have the new version by now. */
  giveBack({ call }: Job): void {
    const guest = this.#byCall.get(call)?.guest;
    if (guest !== undefined) this.#emit({ type: "rejected", guest, reason: "unstarted", detail: "" });
  }

  /** Releases reported results: at once if the owner stored all values, or else once it has registered its refs. */
  onAcknowledged(owner: string, sent: SentResults, isStored: boolean): void {
    const results = this.#reported.get(sent) ?? [];
    if (!isStored || sent.some(value => typeof value === "number")) this.#deps.held.hold(results, owner);
    else for (const result of results) this.#deps.host.release(result);
  }

  #prepare(store: Store, guest: Guest): void {
    const sent = guest.grant.call as SentCall;
    const source = this.#code.sourceOf(guest.client.owner, sent);
    const { bundle } = source;
    // These keep the arguments alive until the list that refers to them has arrived.
    const needs = sent.needs?.map(text => store.parse(text));
    const holdings = this.#hold(store, guest, sent, needs, source);
    const { args, results } = holdings.call;
    this.#deps.receiver.allowOverflow([args, ...(needs ?? [])]);
    if (!results.some(result => isPending(store, result))) {
      // An earlier attempt has finished here, but its owner never got the report.
      this.#finish(holdings, false);
    } else if (typeof sent.args !== "string" && writeInline(store, args, sent.args) && bundle === undefined) {
      this.#emit({ type: "prepared", guest });
    } else {
      // Small arguments are requested with their list, and others once the scheduler has admitted their bytes. If one
      // is gone, the worker reports that.
      if (areSmall(sent.sizes)) for (const need of needs ?? []) attempt(() => nodeAccessOf(store).prefetch(need));
      holdings.wait = new AbortController();
      Promise.all([this.#awaitList(args, sent, holdings.wait.signal), bundle?.arrived])
        .then(
          () => this.#emit({ type: "prepared", guest }),
          error => guest.state === "arriving" && this.#reject(guest, error),
        )
        .finally(() => needs?.forEach(ref => void this.#deps.host.release(ref)));
    }
  }

  #hold(store: Store, guest: Guest, sent: SentCall, needs: ObjectRef[] | undefined, source: CodeSource): Holdings {
    const { local, bundle } = source;
    const { module, task, code, each, stream, sizes, options } = sent;
    const { priority, usedRetries } = guest.grant;
    const results = sent.results.map(words => promiseResult(store, refAt(words)));
    const actor = sent.actor && new GuestActor(this.#deps, guest, sent.actor, this.#report.bind(this, guest));
    const call: TaskCall = {
      module,
      task,
      code: code || undefined,
      each: each || undefined,
      stream: stream || undefined,
      isGuest: true,
      consumes: needs !== undefined,
      needs: needs?.map(ref => refsOf(store).borrow(ref)),
      args: typeof sent.args === "string" ? store.parse(sent.args) : pendingOf(store).promise(),
      results: stream ? withoutValues(store, results) : results,
      options: priority === (options.priority ?? 0) ? options : { ...options, priority },
      ...(usedRetries !== undefined && { usedRetries }),
      ...(sizes !== undefined && { sizes }),
      ...(local !== undefined && { ...local, isExact: true }),
      ...(bundle !== undefined && { file: bundle.path }),
      ...(actor !== undefined && { actor }),
    };
    const holdings = { guest, call, actor, results, wait: undefined };
    this.#holdings.set(guest, holdings);
    return holdings;
  }

  async #awaitList(args: ObjectRef, sent: SentCall, signal: AbortSignal): Promise<void> {
    const { store } = this.#deps;
    const gate = gateOf(store);
    if (typeof sent.args !== "string") {
      if (!isPending(store, args)) return;
      const layout = { inband: sent.args.length, buffers: [], references: [] };
      const options = { signal, timeout: ARGUMENT_SPACE_TIMEOUT_MS, [OVERFLOWS]: true };
      const object = await gate.retry(store => nodeAccessOf(store).receive(args, layout, options), { signal });
      object.fill(sent.args);
      await gate.retry(() => object.seal());
      return;
    }
    await store.wait([args], { signal });
    if (await gate.retry(store => store.contains(args), { signal })) return;
    const reason = await gate.retry(store => store.get(args, { signal }), { signal }).catch((error: unknown) => error);
    // Throw only if the argument list is lost or its node is unreachable. The worker reports any other error.
    if (isCutOff(reason)) throw reason;
  }

  #reject(guest: Guest, error: unknown): void {
    const reason: ReturnReason = error instanceof Refusal ? "refused" : "lost";
    this.#emit({ type: "rejected", guest, reason, detail: (error as Error).message });
  }

  #start(holdings: Holdings): void {
    const { guest, call } = holdings;
    for (const stopped of call.actor ? this.stoppedActors : [])
      if (stopped.owner === guest.client.owner && stopped.actor.id === call.actor!.plan.id)
        this.stoppedActors.delete(stopped);
    this.#byCall.set(call, holdings);
    const job = this.#deps.host.scheduler.submit(call, this.#ownerFor(guest.client));
    this.#emit({ type: "scheduled", guest, job });
    if (isAnnouncedOnYield(guest.grant) && this.#holdings.has(guest)) this.#awaitValue(holdings);
  }

  #command({ guest, actor }: Holdings, command: SentCommand): void {
    // For example, the object table is full.
    const refuse = (error: unknown) => this.#report(guest, { called: command.call?.number, error: String(error) });
    gateOf(this.#deps.store).run(store => actor?.perform(store, command), refuse);
  }

  #report(guest: Guest, body: ActorReport, result?: ObjectRef): void {
    const results = result && [readInline(this.#deps.store, result, 0, body.hasFailed) ?? result.slot >>> 0];
    if (results !== undefined) this.#reported.set(results, [result!]);
    this.#emit({ type: "report", guest, body, results });
  }

  #awaitValue(holdings: Holdings): void {
    const { guest, results } = holdings;
    holdings.wait = new AbortController();
    const { signal } = holdings.wait;
    // The wait is aborted when the guest ends.
    this.#deps.store.wait([results[1]!], { signal }).then(() => this.#emit({ type: "yielded", guest }), ignore);
  }

  #ownerFor(client: GuestClient): number {
    return this.#clients.getOrInsertComputed(client, () =>
      this.#deps.host.clients.add({
        send: message => "printed" in message && this.#emit({ type: "printed", client, lines: message }),
        onEnd: job => this.#onEnd(job),
      }),
    );
  }

  #onEnd({ call, state, hasLeftResults }: Job): void {
    const holdings = this.#byCall.get(call);
    if (holdings === undefined) for (const result of call.isGuest ? call.results : []) this.#deps.host.release(result);
    else if (hasLeftResults) this.#emit({ type: "rejected", guest: holdings.guest, reason: "interrupted", detail: "" });
    else this.#finish(holdings, state !== "done");
  }

  #finish(holdings: Holdings, hasFailed: boolean): void {
    const { guest, call, results } = holdings;
    if (holdings.actor?.isLeaving) this.#noteStop(guest);
    this.#forget(holdings);
    let usedBytes = 0;
    const sent = call.results.map(result => {
      const bytes = guest.grant.call.stream ? undefined : readInline(this.#deps.store, result, usedBytes, hasFailed);
      usedBytes += bytes?.length ?? 0;
      return bytes ?? result.slot >>> 0;
    });
    if (guest.state === "detached") this.#deps.held.hold(results, guest.client.owner, DETACHED_RESULT_HOLD_MS);
    else this.#reported.set(sent, results);
    this.#emit({ type: "finished", guest, hasFailed, results: sent });
  }

  // No failure is stored, because readers here would see it instead of the next attempt's result.
  #discard(store: Store, guest: Guest, hasStarted: boolean): void {
    const holdings = this.#holdings.get(guest);
    if (holdings === undefined) return;
    const { call, results } = holdings;
    for (const [i, ref] of call.results.entries()) {
      const { slot } = refAt((guest.grant.call as SentCall).results[i]!);
      if (!hasStarted) nodeAccessOf(store).redirect(ref, { node: guest.client.owner, slot });
      else if (pendingOf(store).isPending(ref)) pendingOf(store).fail(ref, Code.LOST);
    }
    this.#forget(holdings);
    // While the job runs, its results stay marked as lost. Otherwise it could fulfil those of the next attempt.
    const isRunning = hasStarted && !isFinal(guest.job!.state);
    if (!isRunning) for (const result of results) this.#deps.host.release(result);
  }

  #forget({ guest, call, wait }: Holdings): void {
    wait?.abort();
    this.#holdings.delete(guest);
    this.#byCall.delete(call);
    // A list that came in the grant is a private copy. Any other is freed by the owner, which needs it for a retry.
    if (typeof (guest.grant.call as SentCall).args !== "string") freeArguments(this.#deps.store, call.args);
    this.#deps.host.release(call.args);
  }
}

// A size of 0 is unknown.
function areSmall(sizes: readonly number[] | undefined): boolean {
  return sizes !== undefined && !sizes.includes(0) && sizes.reduce((sum, bytes) => sum + bytes, 0) <= INLINE_BYTES;
}

function isCutOff(error: unknown): boolean {
  return error instanceof ObjectLostError || error instanceof NodeUnavailableError;
}
