import type { AsyncResource } from "node:async_hooks";
import type { ObjectRef } from "../../object/ref.ts";
import { inNextTurn } from "../../runtime/time/clock.ts";
import type { PutOptions } from "../options.ts";
import type { Version } from "../read/resolver.ts";
import { countAsWait } from "../wait/thread-waits.ts";
import { type WaitOptions, within } from "../wait/wait-options.ts";

export type NamedPutOptions = PutOptions & { name: string; replace: true };
export type Change = (old: never) => unknown;

/** The outcome of an update. `ref` doesn't retain the new version. */
export interface Updated {
  readonly value: unknown;
  readonly ref: ObjectRef;
}

/** One call of `updateAsync`. */
export interface Request {
  readonly change: Change;
  readonly options: NamedPutOptions & Pick<WaitOptions, "signal">;
  /** A `now()` time. */
  readonly deadline: number;
  /** Without a deadline, how long its put may wait for space. */
  spaceMs: number;
  /** Whether it must not share a put with others. */
  isAlone: boolean;
}

/** An attempt whose function was called in a batch, and is still running. Without `old`, that batch was not stored. */
export interface Begun {
  readonly result: Promise<unknown>;
  readonly old: Version | undefined;
}

/** What ends a wait in the queue: the outcome of a batch, or undefined if the update now leads. */
export type Answer = { readonly updated: Updated } | { readonly error: unknown } | Begun | undefined;

export class Follower {
  readonly request: Request;
  /** Lets the leader call the function with the caller's `AsyncLocalStorage`. */
  readonly context: AsyncResource = new (process.getBuiltinModule("node:async_hooks").AsyncResource)("plasmid");
  readonly answer = Promise.withResolvers<Answer>();
  isQueued = true;
  /** Set by a timeout or an abort. */
  failure: { readonly error: unknown } | undefined;
  next: Follower | undefined;

  constructor(request: Request) {
    this.request = request;
  }
}

interface Queue {
  /** A name without a leader has no queue. */
  leader: Request;
  first: Follower | undefined;
  last: Follower | undefined;
  /** Identifies the leader's running attempt; 0 while it waits for other updates. */
  attempt: number;
  isWatched: boolean;
}

/**
 * Orders the asynchronous updates of one Store. For each name, only the *leader* competes with other processes. Its
 * followers wait, or join its batch. A leader whose attempt outlasts a turn of the event loop goes on alone.
 */
export class LocalQueues {
  readonly #store: string;
  readonly #queues = new Map<string, Queue>();
  #attempts = 0;

  constructor(store: string) {
    this.#store = store;
  }

  isLeader(request: Request): boolean {
    return this.#ledBy(request) !== undefined;
  }

  /** Returns undefined if the update leads at once. @throws (rejects) TimedOutError, AbortedError */
  enter(request: Request): Promise<Answer> | undefined {
    const queue = this.#queues.get(request.options.name);
    if (queue === undefined) return void this.#create(request);
    const follower = new Follower(request);
    if (queue.first === undefined) queue.first = follower;
    else queue.last!.next = follower;
    queue.last = follower;
    this.#watch(queue);
    return countAsWait(this.#wait(follower));
  }

  /** Reports that an attempt begins or ends. */
  setAttempting(request: Request, isAttempting: boolean): void {
    const queue = this.#ledBy(request);
    if (queue === undefined) return;
    queue.attempt = isAttempting ? ++this.#attempts : 0;
    this.#watch(queue);
  }

  /** Returns the update behind `leader`, if that still leads. */
  followerOf(leader: Request): Follower | undefined {
    const queue = this.#ledBy(leader);
    return queue && firstOf(queue);
  }

  /** Removes the result of `followerOf`. The caller must answer it, or `giveBack` it. */
  take(follower: Follower): void {
    follower.isQueued = false;
    this.#queues.get(follower.request.options.name)!.first = follower.next;
  }

  /** Puts an update at the front again. */
  giveBack(follower: Follower): void {
    const queue = this.#queues.get(follower.request.options.name);
    if (follower.failure !== undefined || queue === undefined) {
      if (follower.failure === undefined) this.#create(follower.request);
      follower.answer.resolve(follower.failure);
      return;
    }
    follower.isQueued = true;
    follower.next = queue.first;
    if (queue.first === undefined) queue.last = follower;
    queue.first = follower;
    this.#watch(queue);
  }

  /** Lets the next update lead, if this one still does. */
  leave(request: Request): void {
    const queue = this.#ledBy(request);
    if (queue === undefined) return;
    const next = firstOf(queue);
    if (next === undefined) return void this.#queues.delete(request.options.name);
    this.take(next);
    queue.leader = next.request;
    queue.attempt = 0;
    next.answer.resolve(undefined);
  }

  #ledBy(request: Request): Queue | undefined {
    const queue = this.#queues.get(request.options.name);
    return queue?.leader === request ? queue : undefined;
  }

  #create(leader: Request): void {
    this.#queues.set(leader.options.name, { leader, first: undefined, last: undefined, attempt: 0, isWatched: false });
  }

  #watch(queue: Queue): void {
    const { attempt } = queue;
    if (queue.isWatched || attempt === 0 || queue.first === undefined) return;
    queue.isWatched = true;
    inNextTurn(() => {
      queue.isWatched = false;
      if (queue.attempt === attempt) this.leave(queue.leader);
      else this.#watch(queue);
    });
  }

  async #wait(follower: Follower): Promise<Answer> {
    const { options, deadline } = follower.request;
    const { promise } = follower.answer;
    if (options.signal === undefined && deadline === Infinity) return await promise;
    try {
      return await within(promise, "waiting for other updates", options, deadline, this.#store);
    } catch (error) {
      follower.failure = { error };
      if (follower.isQueued) throw error;
      // Its change may be on its way into the store, and a rejection promises that it is not.
      return await promise;
    }
  }
}

function firstOf(queue: Queue): Follower | undefined {
  while (queue.first?.failure !== undefined) queue.first = queue.first.next;
  return queue.first;
}
