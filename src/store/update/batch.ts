import { isThenable } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import { now } from "../../runtime/time/clock.ts";
import { TURN_MS } from "../timeouts.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
import type { Follower, LocalQueues, NamedPutOptions, Request, Updated } from "./local-queue.ts";
import type { Turn } from "./turn.ts";
import { checkDefined } from "./update-options.ts";

/** An asynchronous function stays in a batch if it settles within this many microtasks, as one without I/O does. */
const MAX_TICKS = 8;

/** Larger buffers are faster to store than to copy, which needs new pages. */
const MAX_COPIED_BYTES = 1 << 20;

type Result = { value: unknown };
type Outcome = Result | { readonly error: unknown };

/** Returns the options for a put of one update. */
export function putOptionsFor({
  options,
  deadline,
  spaceMs,
}: Request): NamedPutOptions & WaitOptions & { timeout: number } {
  return { ...options, timeout: deadline === Infinity ? spaceMs : Math.max(0, deadline - now()) };
}

/**
 * The functions of a leader's followers, applied in order to its result, for one put. Nobody is answered before that
 * put, because even an error may depend on a value that is never stored.
 */
export class Batch {
  readonly #queues: LocalQueues;
  readonly #leader: Request;
  readonly #leaderResult: Result;
  readonly #members: { readonly follower: Follower; readonly outcome: Outcome }[] = [];
  /** The result of the last function that succeeded. */
  #last: Result;
  /** The follower after the last member, if its function is still running. */
  #begun: { readonly follower: Follower; readonly result: Promise<unknown> } | undefined;

  constructor(queues: LocalQueues, leader: Request, value: unknown) {
    this.#queues = queues;
    this.#leader = leader;
    this.#last = this.#leaderResult = { value };
  }

  get value(): unknown {
    return this.#last.value;
  }

  get isShared(): boolean {
    return this.#members.length > 0;
  }

  /** Each function gets a copy, so that it cannot change an earlier result, even if it then throws. */
  async fill(turn: Turn, codec: ObjectCodec, store: string): Promise<void> {
    for (const end = now() + TURN_MS.slice; now() < end && turn.mayPut(true);) {
      const follower = this.#queues.followerOf(this.#leader);
      if (follower === undefined || !this.#accepts(follower.request)) return;
      // If the value can't be copied, the put or the next read reports why.
      const old = attempt(() => this.#copy(codec));
      if (old === undefined) return;
      this.#queues.take(follower);
      let outcome: Outcome;
      try {
        let value = follower.context.runInAsyncScope(() => follower.request.change(old.value as never));
        if (isThenable(value)) {
          const result = Promise.resolve(value);
          if (!(await settlesAtOnce(result))) {
            this.#begun = { follower, result };
            return;
          }
          value = await result;
        }
        checkDefined(value, follower.request.options.name, store);
        outcome = this.#last = { value };
      } catch (error) {
        outcome = { error };
      }
      this.#members.push({ follower, outcome });
    }
  }

  /** The put must end as soon as any of the callers gives up. */
  putOptions(): NamedPutOptions & WaitOptions {
    const all = this.#requests().map(putOptionsFor);
    const signals = [...new Set(all.flatMap(({ signal }) => signal ?? []))];
    const timeout = all.reduce((min, options) => Math.min(min, options.timeout), Infinity);
    return { ...all[0]!, signal: signals.length > 1 ? AbortSignal.any(signals) : signals[0], timeout };
  }

  /** Answers the followers, and returns the leader's outcome. */
  stored(updated: Updated): Updated {
    const resultOf = (result: Result) => (result === this.#last ? updated : { value: result.value, ref: updated.ref });
    for (const { follower, outcome } of this.#members)
      follower.answer.resolve("error" in outcome ? outcome : { updated: resultOf(outcome) });
    this.#begun?.follower.answer.resolve({ result: this.#begun.result, old: updated });
    return resultOf(this.#leaderResult);
  }

  /** Returns the followers to the queue. */
  lost(): void {
    for (const { follower } of this.#members.toReversed()) this.#queues.giveBack(follower);
    this.#begun?.follower.answer.resolve({ result: this.#begun.result, old: undefined });
  }

  /** After a put has failed, each update makes its own, so that only those that cause the error get it. */
  split(waitedMs: number): void {
    for (const request of this.#requests()) {
      request.isAlone = true;
      request.spaceMs = Math.max(0, request.spaceMs - waitedMs);
    }
  }

  #copy(codec: ObjectCodec): Result | undefined {
    const { identity } = this.#leader.options;
    const copy = codec.copy(this.value, identity, MAX_COPIED_BYTES);
    // As after a put, the caller's result gets refs of its own, so that it may dispose of those that it has passed in.
    if (copy?.hasRefs) this.#last.value = codec.copy(this.value, identity, Infinity)!.value;
    return copy;
  }

  #requests(): Request[] {
    return [this.#leader, ...this.#members.map(({ follower }) => follower.request)];
  }

  #accepts({ isAlone, options }: Request): boolean {
    const { pin, identity } = this.#leader.options;
    return !isAlone && options.pin === pin && options.identity === identity;
  }
}

async function settlesAtOnce(promise: Promise<unknown>): Promise<boolean> {
  let isSettled = false;
  const settle = () => {
    isSettled = true;
  };
  promise.then(settle, settle);
  for (let tick = 0; tick < MAX_TICKS && !isSettled; tick++) await undefined;
  return isSettled;
}
