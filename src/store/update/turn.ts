import { race } from "../../base/async/race.ts";
import { TimedOutError } from "../../base/errors.ts";
import type { Governor } from "../../gc/governor.ts";
import type { Segment } from "../../native/segment.ts";
import { now } from "../../runtime/time/clock.ts";
import type { Refs } from "../refs.ts";
import { TURN_MS } from "../timeouts.ts";
import { BlockingCall, countAsWait } from "../wait/thread-waits.ts";
import { aborted, type WaitOptions, within } from "../wait/wait-options.ts";

/** The `block_ms` of `plasmid_turn_wait` for an asynchronous update. */
const ASYNC = -1;

/** The number of attempts that must fail during an update's own turn before it may time out. */
const MAX_LOST_TURNS = 10;

/** The asynchronous updates of one Store that are queued for a name. Only the first has a ticket, and polls. */
interface LocalQueue {
  /** Resolves when the last of them has got its turn or has given up. */
  last: Promise<unknown>;
  /** Makes the first one poll now. */
  wake?: () => void;
}

export class Turns {
  readonly queues = new Map<string, LocalQueue>();

  constructor(
    readonly segment: Segment,
    readonly refs: Refs,
    readonly gc: Governor,
  ) {}
}

/**
 * Decides when one update may make an attempt. Updates race freely until one has wasted too much time. That one queues
 * for a turn, during which the name's other updates wait. See `plasmid_turn_wait`.
 */
export class Turn implements Disposable {
  readonly #turns: Turns;
  readonly #name: string;
  /** 0 unless this update is in the core's queue. */
  #ticket = 0;
  #attemptAt = 0;
  #wastedMs = 0;
  #longestMs = 0;
  #lostTurns = 0;

  constructor(turns: Turns, name: string) {
    this.#turns = turns;
    this.#name = name;
  }

  /** Blocks until an attempt may begin. */
  wait(): void {
    if (this.#wastedMs >= TURN_MS.wasted) this.#enqueue();
    if (!this.#isNext(0)) this.#block();
    this.#attemptAt = now();
  }

  /** Like `wait`, but returns a promise if it has to wait. `deadline` is a `now()` time. */
  waitAsync(options: WaitOptions, deadline: number): Promise<void> | undefined {
    const mayGo = (this.#ticket !== 0 || this.#wastedMs < TURN_MS.wasted) && this.#isNext(ASYNC);
    if (!mayGo) return countAsWait(this.#poll(options, deadline));
    this.#attemptAt = now();
    return undefined;
  }

  /** Whether the attempt may store its result: false if another update's turn has begun meanwhile. */
  mayPut(isAsync = false): boolean {
    return this.#isNext(isAsync ? ASYNC : 0);
  }

  /** Takes or renews the turn, so that no other update repeats or invalidates long work. False if another is ahead. */
  claim(isAsync: boolean): boolean {
    this.#enqueue();
    return isAsync ? this.#isNext(ASYNC, TURN_MS.merge.async) : this.#isNext(0, TURN_MS.merge.blocking);
  }

  /** Records a failed attempt. @throws TimedOutError after both `MAX_LOST_TURNS` and `limitMs` of failed attempts. */
  lost(limitMs: number): void {
    const ms = now() - this.#attemptAt;
    this.#wastedMs += ms;
    this.#longestMs = Math.max(this.#longestMs, ms);
    if (this.#ticket === 0 || ++this.#lostTurns < MAX_LOST_TURNS || this.#wastedMs < limitMs) return;
    throw new TimedOutError(
      "the name changed during every attempt to update it",
      { store: this.#turns.segment.name, object: JSON.stringify(this.#name) },
      "Don't write to the name from within the function, and let the other writers use update instead of put.",
    );
  }

  [Symbol.dispose](): void {
    if (this.#ticket === 0) return;
    const { segment, queues } = this.#turns;
    segment.core.plasmid_turn_end(segment.at, this.#ticket);
    queues.get(this.#name)?.wake?.();
  }

  #enqueue(): void {
    const { segment } = this.#turns;
    this.#ticket ||= segment.check(segment.core.plasmid_turn_ticket(segment.at));
  }

  #isNext(blockMs: number, minHoldMs = 0): boolean {
    const { segment, refs } = this.#turns;
    const holdMs = this.#ticket === 0 ? 0 : Math.max(minHoldMs, Math.ceil(2 * this.#longestMs + TURN_MS.slack));
    const nameBytes = refs.writeName(this.#name);
    return segment.check(segment.core.plasmid_turn_wait(segment.at, nameBytes, this.#ticket, holdMs, blockMs)) === 1;
  }

  #block(): void {
    using call = new BlockingCall();
    const enqueueAt = now() + TURN_MS.patience;
    while (!this.#isNext(Math.ceil(call.nextSleepMs(now() + TURN_MS.poll)))) {
      // The update whose turn it is may be waiting for space.
      this.#turns.gc.serveRequest();
      if (now() >= enqueueAt) this.#enqueue();
    }
  }

  async #poll(options: WaitOptions, deadline: number): Promise<void> {
    const enqueueAt = this.#wastedMs < TURN_MS.wasted ? now() + TURN_MS.patience : 0;
    let mayGo = false;
    while (this.#ticket === 0 && now() < enqueueAt && !mayGo) {
      await this.#pause(1, options, deadline);
      mayGo = this.#isNext(ASYNC);
    }
    if (!mayGo) await this.#pollInQueue(options, deadline);
    this.#attemptAt = now();
  }

  async #pollInQueue(options: WaitOptions, deadline: number): Promise<void> {
    const { queues, segment } = this.#turns;
    const queue = queues.getOrInsertComputed(this.#name, () => ({ last: Promise.resolve() }));
    const { promise: left, resolve: leave } = Promise.withResolvers<void>();
    const before = queue.last;
    const last = before.then(() => left);
    queue.last = last;
    void last.then(() => queue.last === last && queues.delete(this.#name));
    try {
      // An update with a ticket skips the local queue: those updates are behind it in the core, and would wait for it.
      if (this.#ticket === 0) await within(before, "waiting for other updates", options, deadline, segment.name);
      this.#enqueue();
      for (const begin = now(); !this.#isNext(ASYNC);)
        await this.#pause(Math.min(1 + (now() - begin) / 16, TURN_MS.poll), options, deadline, queue);
    } finally {
      leave();
    }
  }

  #pause(ms: number, { signal }: WaitOptions, deadline: number, queue?: LocalQueue): Promise<void> {
    const store = this.#turns.segment.name;
    if (now() >= deadline) throw new TimedOutError("waiting for other updates took longer than the timeout", { store });
    const woken = new Promise<void>(resolve => {
      if (queue !== undefined) queue.wake = resolve;
    });
    const onAbort = (signal: AbortSignal) => {
      throw aborted(signal, store);
    };
    return race(woken, { timeoutMs: ms, signal, onAbort });
  }
}
