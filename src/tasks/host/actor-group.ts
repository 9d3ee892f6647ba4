import { attempt } from "../../base/attempt.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { coalesced, now, sleep } from "../../runtime/time/clock.ts";
import { gateOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { discard, isStored, isUnfinished } from "../protocol/arguments.ts";
import { aheadAfter } from "../protocol/pacing.ts";
import { type Loan, type MethodCall, resultsOf } from "../protocol/task-call.ts";
import { ActorState } from "../state-machine/actor.ts";
import { DRAIN_POLL_MS, GROUP_AHEAD_MS, GROUP_BUSY_WAIT_MS } from "../timeouts.ts";
import { actorGone, DISPOSED, type EndedActor } from "./actor-exit.ts";
import { type ActorHost, type ActorServices, refuseCall } from "./actor-host.ts";
import { ActorQueue, type Call } from "./actor-queue.ts";

/** An idempotent call is given up once this many actors have died while running it. */
const MAX_DEATHS = 3;

const TICKET = { inband: Uint8Array.of(0), buffers: [], references: [] };

/** A call of a group, across its attempts. */
interface GroupCall extends Loan {
  readonly request: MethodCall;
  ticket: BareRef | undefined;
  lentAt: number;
  /** Its position in its actor's queue when it was lent, in rounds of `concurrency` calls, starting at 1. */
  depth: number;
  /** Whether it may be waiting behind other calls of its actor. */
  isAhead: boolean;
  deaths: number;
  /** It recomputes a lost result that the actors' calls may be waiting for, so it must not queue behind them. */
  readonly isUrgent: boolean;
}

/**
 * Lends each call to an actor that is free. A call is in one queue at a time: the group's, or that of its actor.
 *
 * A round trip takes longer than a short call, so a local actor whose calls are short also gets some in advance. The group
 * takes those back unless they start soon. Whoever frees a call's ticket has the call, so it never runs twice.
 */
export class GroupHost {
  /** The calls that no actor has. Those whose arguments are ready count as sent. */
  readonly queue: ActorQueue;
  /** Why it takes no more calls. */
  ended: EndedActor | undefined;
  readonly #services: ActorServices;
  /** The actors that have not begun to stop, with the number of calls that each may get in advance. */
  readonly #members = new Map<ActorHost, { ahead: number }>();
  readonly #settings: ActorHost["settings"];
  /** The calls that can start, in order, mixed with some that were cancelled. */
  readonly #ready: Call[] = [];
  readonly #urgent: Call[] = [];
  /** Set once it has failed its waiting calls, and takes none back. */
  #isStopped = false;
  #hasRepeated = false;

  constructor(
    services: ActorServices,
    readonly number: number,
    readonly actors: readonly ActorHost[],
    readonly isIdempotent: boolean,
  ) {
    this.#services = services;
    this.#settings = actors[0]!.settings;
    const state = new ActorState<Call>({ concurrency: Infinity, restarts: 0 });
    state.open("process", now());
    this.queue = new ActorQueue(services, this.#settings.type, state, {
      send: calls => this.#onReady(calls),
      pid: () => 0,
      onFinished: services.onFinished,
      cancelTask: () => undefined,
    });
    for (const actor of actors) {
      this.#members.set(actor, { ahead: 0 });
      actor.onChange = finished => this.#onChange(actor, finished?.loan as GroupCall | undefined);
    }
  }

  /** The actors that may still take its calls. */
  get members(): ActorHost[] {
    return [...this.#members.keys()];
  }

  call(request: MethodCall, isUrgent = false): void {
    if (this.ended !== undefined) {
      refuseCall(this.#services, request, this.ended);
      return;
    }
    const call: GroupCall = {
      request,
      isRetryable: this.isIdempotent,
      ticket: undefined,
      lentAt: 0,
      depth: 1,
      isAhead: false,
      deaths: 0,
      isUrgent,
      takeBack: hasStarted => this.#takeBack(call, hasStarted),
    };
    // Waiting here for an object of another node would fetch it, although the actor may be elsewhere.
    const needs = request.needs && this.#tryNow(store => request.needs!.filter(ref => isUnfinished(store, ref)));
    this.queue.add({ ...request, needs: needs ?? request.needs, loan: call }, true);
  }

  cancel(store: Store, result: ObjectRef): boolean {
    const call = this.queue.find(result);
    if (call !== undefined) this.queue.cancel(store, call);
    if (call?.state === "sent") this.queue.drop(call);
    return call !== undefined;
  }

  /** An actor begins to stop. The group ends with its last one. */
  remove(actor: ActorHost): void {
    this.#members.delete(actor);
    if (this.#members.size === 0) this.#stop(actor.endedActor);
    else this.#recall(actor, 0);
  }

  /** Refuses further calls, and waits for the others. Fails and counts those that no actor has at `deadline`. */
  async close(deadline: number): Promise<number> {
    this.ended ??= { ...DISPOSED, type: this.#settings.type, pid: 0 };
    const isLent = (actor: ActorHost) => actor.queue.wantedCalls().some(({ request }) => request.loan !== undefined);
    const isBusy = () => this.queue.wantedCalls().some(() => true) || this.actors.some(isLent);
    while (!this.#isStopped && isBusy() && now() < deadline) await sleep(DRAIN_POLL_MS);
    const count = this.queue.wantedCalls().toArray().length;
    this.#stop(this.ended);
    return count;
  }

  #stop(ended: EndedActor): void {
    this.ended ??= ended;
    this.#isStopped = true;
    this.#ready.length = 0;
    this.#urgent.length = 0;
    for (const call of this.queue.state.calls.values())
      this.queue.fail(call, actorGone(`${ended.type}.${call.request.method}`, ended));
  }

  #onReady(calls: readonly Call[]): void {
    const returned: Call[] = [];
    for (const call of calls) {
      const { isUrgent, lentAt } = call.request.loan as GroupCall;
      (isUrgent ? this.#urgent : lentAt > 0 ? returned : this.#ready).push(call);
    }
    this.#ready.unshift(...returned);
    this.#lendReady();
  }

  #onChange(actor: ActorHost, finished: GroupCall | undefined): void {
    const member = this.#members.get(actor);
    if (finished !== undefined) this.#dropTicket(finished);
    if (finished !== undefined && member !== undefined) {
      const ms = now() - finished.lentAt;
      member.ahead = Math.max(aheadAfter(member.ahead + 1, finished.depth, ms) - 1, Number(ms < GROUP_BUSY_WAIT_MS));
    }
    this.#lendReady();
  }

  #lendReady(): void {
    for (const calls of [this.#urgent, this.#ready])
      while (calls.length > 0 && (calls[0]!.state === "ended" || this.#lend(calls[0]!))) calls.shift();
  }

  // Returns false if no actor can take the call now.
  #lend(queued: Call): boolean {
    const { concurrency } = this.#settings;
    const call = queued.request.loan as GroupCall;
    let best: ActorHost | undefined;
    for (const [actor, { ahead }] of this.#members) {
      if (!actor.isAvailable || actor.callCount >= (best?.callCount ?? Infinity)) continue;
      const limit = concurrency + (actor.isLocal ? ahead : 0);
      if (call.isUrgent || (actor.callCount < limit && this.#mayJoin(call, actor))) best = actor;
    }
    if (best === undefined) return false;
    call.isAhead = !call.isUrgent && best.callCount >= concurrency;
    if (best.isLocal) call.ticket = this.#tryNow(store => valuesOf(store).writer.tryPut(TICKET, true) as BareRef);
    if (call.isAhead && call.ticket === undefined) return false;
    if (call.isAhead) this.#recallLater();
    call.lentAt = now();
    call.depth = Math.floor(best.callCount / concurrency) + 1;
    this.queue.detach(queued);
    best.call({ ...call.request, loan: call });
    return true;
  }

  // A call whose actor has died may be the cause, and so runs alone from then on.
  #mayJoin(call: GroupCall, actor: ActorHost): boolean {
    if (!this.#hasRepeated || this.#settings.concurrency === 1) return true;
    const others = actor.queue.state.calls.values().map(({ request }) => request);
    const rivals = [...others.filter(({ loan }) => call.deaths > 0 || (loan as GroupCall | undefined)?.deaths)];
    if (rivals.length === 0) return true;
    // A generator that has yielded ends only once it is read, and its reader may be waiting for this call.
    if (rivals.some(({ first }) => first === undefined)) return false;
    this.#lendLater();
    const mayGetFree = call.deaths > 0 && this.members.some(({ isAvailable }) => !isAvailable);
    return !mayGetFree && this.#tryNow(store => !rivals.some(({ first }) => isUnfinished(store, first!))) === true;
  }

  readonly #lendLater = coalesced(() => this.#lendReady(), GROUP_BUSY_WAIT_MS);

  readonly #recallLater = coalesced(() => {
    const isAnyFree = this.members.some(actor => actor.isAvailable && actor.callCount < this.#settings.concurrency);
    for (const actor of this.members) this.#recall(actor, isAnyFree ? 2 * GROUP_AHEAD_MS : GROUP_BUSY_WAIT_MS);
  }, GROUP_AHEAD_MS);

  // Takes back the calls that have waited behind others for `minAgeMs`.
  #recall(actor: ActorHost, minAgeMs: number): void {
    for (const lent of actor.queue.state.calls.values()) {
      const call = lent.request.loan as GroupCall | undefined;
      if (!call?.isAhead || lent.isCancelled || this.#isStopped) continue;
      const isOurs = now() - call.lentAt < minAgeMs ? undefined : this.#takeTicket(call);
      if (isOurs === undefined) this.#recallLater();
      else call.isAhead = false;
      if (!isOurs) continue;
      const member = this.#members.get(actor);
      if (member !== undefined) member.ahead = 0;
      actor.queue.detach(lent);
      this.#requeue(call);
    }
  }

  #takeBack(call: GroupCall, mayHaveStarted: boolean): boolean {
    if (this.#isStopped) return false;
    const hasStarted = !(this.#takeTicket(call) ?? !mayHaveStarted);
    if (hasStarted && !this.#mayRepeat(call)) return false;
    this.#hasRepeated ||= hasStarted;
    this.#requeue(call);
    return true;
  }

  #mayRepeat(call: GroupCall): boolean {
    if (!this.isIdempotent || ++call.deaths >= MAX_DEATHS) return false;
    // A call that has killed two actors is suspect. Even if it kills a third, a restart must remain for other calls.
    const restarts = this.#members
      .keys()
      .reduce((sum, { queue }) => sum + this.#settings.restarts - queue.state.restarts, 0);
    if (call.deaths > 1 && restarts < 3) return false;
    const { request } = call;
    const isUnspent = (store: Store) =>
      isStored(store, request.args) && resultsOf(request).every(result => isUnfinished(store, result));
    return this.#tryNow(isUnspent) === true;
  }

  #requeue(call: GroupCall): void {
    this.#dropTicket(call);
    this.queue.add({ ...call.request, needs: undefined, loan: call }, false);
  }

  // Returns whether the call had not started, or undefined if that is unknown.
  #takeTicket({ ticket }: GroupCall): boolean | undefined {
    return ticket && this.#tryNow(store => store.free(ticket));
  }

  #dropTicket(call: GroupCall): void {
    const { ticket } = call;
    call.ticket = undefined;
    if (ticket !== undefined) gateOf(this.#services.store).run(() => discard(ticket));
  }

  #tryNow<R extends object | boolean>(work: (store: Store) => R): R | undefined {
    return attempt(() => gateOf(this.#services.store).tryNow(work as (store: Store) => never));
  }
}
