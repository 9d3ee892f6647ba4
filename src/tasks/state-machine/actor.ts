/** Decides when an actor's calls are sent, and what a restart does to them. It does no I/O and reads no clock. */

import { retryDelay } from "../protocol/pacing.ts";
import type { Caller } from "../protocol/task-call.ts";
import { ACTOR_WINDOW_MS, MAX_RETRY_DELAY_MS } from "../timeouts.ts";

/** Maximum calls per caller that are sent to a remote actor in advance, beyond its `concurrency`. */
const MAX_AHEAD = 1024;

export interface QueuedCall {
  /** Grows with each call of the actor. */
  readonly number: number;
  readonly caller: Caller;
  /** "waiting": the call is next, but one of its arguments is pending. */
  state: "queued" | "waiting" | "sent" | "ended";
  /** Its position in the order of sending, and when it was sent. */
  sequence: number;
  sentAt: number;
  isCancelled: boolean;
}

/** Where calls go: to a process of this host, or to the host on another node, which waits for their arguments. */
export type Target = "process" | "node";

export interface ActorLimits {
  readonly concurrency: number;
  readonly restarts: number;
}

/** The unfinished calls of one caller. */
class Inbox<Call> {
  /** The queued calls in order, mixed with some that have ended. */
  readonly queue: Call[] = [];
  queued = 0;
  waiting = 0;
  sent = 0;
}

export class ActorState<Call extends QueuedCall> {
  /** The unfinished calls by number, oldest first. */
  readonly calls = new Map<number, Call>();
  /** Undefined while no instance takes calls. */
  target: Target | undefined;
  restarts: number;
  readonly #limits: ActorLimits;
  readonly #inboxes = new Map<Caller, Inbox<Call>>();
  /** The inboxes that may have calls to send. */
  readonly #changed = new Set<Inbox<Call>>();
  /** The waiting calls whose arguments have become ready. */
  #resolved: Call[] = [];
  /** Calls on another node fail if that node dies, so only enough go in advance to cover a round trip. */
  #ahead = 0;
  #lastSequence = 0;
  /** The number of consecutive instances that died soon after their start, without finishing a call. */
  #failures = 0;
  #openedAt = Number.POSITIVE_INFINITY;

  constructor(limits: ActorLimits, restarts = 0) {
    this.#limits = limits;
    this.restarts = restarts;
  }

  get concurrency(): number {
    return this.#limits.concurrency;
  }

  get hasRestartsLeft(): boolean {
    return this.restarts < this.#limits.restarts;
  }

  /** Whether the instance has any call. */
  get isBusy(): boolean {
    return this.#inboxes.values().some(({ sent }) => sent > 0);
  }

  add(call: Call): void {
    const inbox = this.#inboxes.get(call.caller) ?? this.#inboxes.getOrInsert(call.caller, new Inbox());
    call.state = "queued";
    this.calls.set(call.number, call);
    inbox.queue.push(call);
    inbox.queued++;
    this.#changed.add(inbox);
  }

  /** The arguments of a call are ready. */
  resolve(call: Call): void {
    if (call.state === "waiting") this.#resolved.push(call);
    else if (call.state === "queued") this.#changed.add(this.#inboxes.get(call.caller)!);
  }

  /** Removes a call that the instance has finished. */
  finish(call: Call, now: number): void {
    this.#failures = 0;
    if (this.target === "node") {
      if (now - call.sentAt > ACTOR_WINDOW_MS) this.#ahead >>= 1;
      else if (this.#inboxes.get(call.caller)!.queued > 0) this.#ahead = Math.min(MAX_AHEAD, this.#ahead + 1);
    }
    this.remove(call);
  }

  remove(call: Call): void {
    if (call.state === "ended") return;
    const inbox = this.#inboxes.get(call.caller)!;
    inbox[call.state]--;
    call.state = "ended";
    this.calls.delete(call.number);
    if (inbox.queued > 0) this.#changed.add(inbox);
    else if (inbox.waiting + inbox.sent === 0) this.#inboxes.delete(call.caller);
  }

  /** A sent call is known not to have reached its instance, which is about to be closed. */
  markUnsent(number: number): void {
    const call = this.calls.get(number);
    if (call !== undefined) call.sequence = 0;
  }

  /** An instance has been constructed. */
  open(target: Target, now: number): void {
    this.target = target;
    this.#openedAt = now;
  }

  /**
   * Returns the calls to `send` now, in order, and those whose arguments the host must `wait` for. Waiting calls block
   * only later calls from the same caller, and only once `concurrency` of that caller's calls are waiting.
   */
  take(now: number, hasPendingArguments: (call: Call) => boolean): { send: Call[]; wait: Call[] } {
    const [send, wait]: [Call[], Call[]] = [[], []];
    if (this.target === undefined) return { send, wait };
    const { concurrency } = this.#limits;
    const isLocal = this.target === "process";
    const maxSent = isLocal ? Number.POSITIVE_INFINITY : concurrency + this.#ahead;
    const move = (call: Call, inbox: Inbox<Call>, to: "waiting" | "sent") => {
      inbox[call.state as "queued" | "waiting"]--;
      inbox[to]++;
      call.state = to;
      (to === "sent" ? send : wait).push(call);
    };
    for (const call of this.#resolved.splice(0)) {
      if (call.state !== "waiting") continue;
      const inbox = this.#inboxes.get(call.caller)!;
      move(call, inbox, "sent");
      this.#changed.add(inbox);
    }
    const isMixed = this.#changed.size > 1 || send.length > 1;
    for (const inbox of this.#changed) {
      let at = 0;
      for (; at < inbox.queue.length && inbox.waiting < concurrency && inbox.sent < maxSent; at++) {
        const call = inbox.queue[at]!;
        if (call.state === "ended") continue;
        const mustWait = isLocal && hasPendingArguments(call);
        // Don't start waiting too early: it fetches remote arguments, and those of a long queue may not fit the store.
        if (mustWait && inbox.sent > concurrency) break;
        move(call, inbox, mustWait ? "waiting" : "sent");
      }
      inbox.queue.splice(0, at);
    }
    this.#changed.clear();
    if (isMixed) send.sort((a, b) => a.number - b.number);
    for (const call of send) {
      call.sequence = ++this.#lastSequence;
      call.sentAt = now;
    }
    return { send, wait };
  }

  /**
   * The instance is gone. Removes and returns the calls that it may have started, and queues the others again. First
   * `finish` the calls that it is known to have finished.
   *
   * - "died": its process has exited. It started calls in order, `concurrency` at a time.
   * - "lost": nothing is known about it.
   * - "left": its node has reported every call that it started.
   */
  close(how: "died" | "lost" | "left"): Call[] {
    const calls = [...this.calls.values()];
    const sent = calls
      .filter(({ state, sequence }) => state === "sent" && sequence > 0)
      .sort((a, b) => a.sequence - b.sequence);
    let places = how === "died" ? this.#limits.concurrency : how === "lost" ? sent.length : 0;
    // Cancelled calls don't count toward `concurrency`, because the process may have skipped them.
    const started = sent.filter(({ isCancelled }) => places > 0 && (isCancelled || places-- > 0));
    for (const call of started) call.state = "ended";
    this.target = undefined;
    this.#ahead = 0;
    this.#resolved = [];
    for (const collection of [this.calls, this.#inboxes, this.#changed]) collection.clear();
    for (const call of calls) if (call.state !== "ended") this.add(call);
    return started;
  }

  /** Uses a restart, and returns the delay before it. `random` is from 0 to 1. */
  restart(now: number, random: number): number {
    if (now - this.#openedAt > MAX_RETRY_DELAY_MS) this.#failures = 0;
    this.#openedAt = Number.POSITIVE_INFINITY;
    this.restarts++;
    return retryDelay({}, this.#failures++, random);
  }
}
