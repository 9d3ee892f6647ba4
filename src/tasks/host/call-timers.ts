import { timeouts } from "../../base/timeouts.ts";
import { warnOnce } from "../../base/warnings.ts";
import { now, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import type { GatedStore } from "../../store/access.ts";
import type { WorkerReports } from "../protocol/messages.ts";
import type { ActorState } from "../state-machine/actor.ts";
import { DRAIN_POLL_MS, TIMEOUT_GRACE_MS } from "../timeouts.ts";
import { type Call, hasResult } from "./actor-queue.ts";

interface TimedActor {
  readonly store: GatedStore;
  readonly state: ActorState<Call>;
  /** Fails and cancels a call. */
  expire(call: Call, timeoutMs: number): void;
  kill(): void;
}

/** Limits how long calls run in one instance of an actor, and kills the instance if an idempotent call ignores that. */
export class CallTimers {
  /** Why the instance takes no more calls, and is killed. */
  verdict: string | undefined;
  readonly #actor: TimedActor;
  /** By call number. */
  readonly #timers = new Map<number, Timeout>();
  /** A kill waits until then for generators that their readers hold up, because those could not run again. */
  #pauseDeadline = 0;

  constructor(actor: TimedActor) {
    this.#actor = actor;
  }

  onClock({ clock: number, timeoutMs, leftMs }: WorkerReports["clock"]): void {
    const call = this.#actor.state.calls.get(number);
    this.#cancel(number);
    if (call?.request.first !== undefined && !hasResult(this.#actor.store, call))
      this.#pauseDeadline = now() + timeouts.actorWarningMs;
    if (call === undefined || leftMs === undefined) return;
    // The actor itself reports the end of the time only if its thread is free.
    const isResponsive = leftMs === 0;
    const { loan, method } = call.request;
    // A blocked thread may be the fault of another call. After the kill, the group repeats each of them alone.
    const expire = () => {
      if (isResponsive || !loan?.isRetryable || !this.#hasNeighbours(call)) this.#actor.expire(call, timeoutMs);
    };
    const kill = (deadline: number) => {
      const mayWait = isResponsive && now() < Math.max(deadline, this.#pauseDeadline);
      if (mayWait && this.#hasNeighbours(call)) this.#after(-number, DRAIN_POLL_MS, () => kill(deadline));
      else this.#actor.kill();
    };
    const onIgnored = () => {
      expire();
      // It has returned, and another call has held up that report.
      if (!call.isCancelled && hasResult(this.#actor.store, call)) return;
      if (loan?.isRetryable) {
        this.verdict = `it was killed, because a call of "${method}" ran for more than ${timeoutMs} ms`;
        kill(now() + timeoutMs);
      } else {
        const text = `A call of "${method}" ignores its timeout, and holds up its actor. Use taskContext().signal, or a group with idempotent: true, which restarts such an actor.`;
        this.#after(number, timeouts.actorWarningMs, () => warnOnce("PLASMID_STALLED", text));
      }
    };
    this.#after(number, leftMs, () => {
      expire();
      this.#after(number, TIMEOUT_GRACE_MS, onIgnored);
    });
  }

  /** Call it when the instance has ended. */
  close(): void {
    for (const key of this.#timers.keys()) this.#cancel(key);
  }

  #hasNeighbours(call: Call): boolean {
    const { state, store } = this.#actor;
    const isRunning = (other: Call) => other.state === "sent" && !hasResult(store, other);
    return state.concurrency > 1 && state.calls.values().some(other => other !== call && isRunning(other));
  }

  // The second timer lets reports arrive that were sent while this thread was blocked.
  #after(key: number, ms: number, work: () => void): void {
    this.#timers.set(key, startTimeout(() => this.#timers.set(key, startTimeout(work, 1).unref()), ms).unref());
  }

  #cancel(key: number): void {
    this.#timers.get(key)?.cancel();
    this.#timers.delete(key);
  }
}
