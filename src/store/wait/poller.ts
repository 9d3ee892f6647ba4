/**
 * Keeps a thread awake while it exchanges requests and replies in quick succession. Waking a sleeping process takes
 * longer than a short call, so after each request or reply the thread polls shared memory for a moment.
 */

import { timeouts } from "../../base/timeouts.ts";
import { symbols } from "../../native/symbols.ts";
import { type Clock, realClock } from "../../runtime/time/real-clock.ts";

/** Something in shared memory through which a message can arrive. */
export interface Pollable {
  /** While this is set, senders need not wake the thread. They must see it cleared before the next `poll`. */
  setPolled(isPolled: boolean): void;
  /** Handles what has arrived, and returns whether anything had. */
  poll(): boolean;
}

export interface Cores {
  hasSpare(time: number): boolean;
  /** Lets another thread run on this core, if one is ready. */
  yield(): void;
}

/** Timers and I/O run between slices of this length. */
const SLICE_MS = 0.025;

/** An exchange is quick if its message arrives within this time, which allows for waking both sides. */
const quickWaitMs = (): number => 2.4 * timeouts.pollMs;

/** An exchange is also slow if the thread works for longer than this before it expects the next message. */
const quickWorkMs = (): number => timeouts.pollMs;

/** Polling begins after this many quick exchanges. A slow one subtracts as many, so a long streak survives a pause. */
const MIN_STREAK = 8;
const MAX_STREAK = 3 * MIN_STREAK;

/** Credits lost when polling times out; a message in time earns one. Below zero, the thread backs off from polling. */
const MISS_COST = 4;
const MAX_CREDIT = 32;
const REST_MS = { initial: 1, max: 256 };

export class Poller {
  readonly #clock: Clock;
  readonly #cores: Cores;
  /** The sources that are marked as polled. */
  #sources: Pollable[] = [];
  #isScheduled = false;
  #deadline = 0;
  #isExpecting = false;
  /** When the thread began to expect a message, or when that message arrived. */
  #changedAt = 0;
  #streak = 0;
  #credit = MISS_COST;
  #restMs = REST_MS.initial;
  #restsUntil = 0;

  constructor(clock: Clock, cores: Cores) {
    this.#clock = clock;
    this.#cores = cores;
  }

  /** Call after sending a lone request, or the reply to one. The next message is likely to come from `source`. */
  expect(source: Pollable): void {
    const time = this.#clock.now();
    if (time - this.#changedAt > (this.#isExpecting ? quickWaitMs() : quickWorkMs())) this.#addToStreak(-MIN_STREAK);
    this.#isExpecting = true;
    this.#changedAt = time;
    if (this.#streak < MIN_STREAK || time < this.#restsUntil || !this.#cores.hasSpare(time)) return;
    this.#deadline = time + timeouts.pollMs;
    if (!this.#sources.includes(source)) {
      this.#sources.push(source);
      source.setPolled(true);
    }
    this.#schedule();
  }

  /** Call when a message arrives, whether or not it was polled for. */
  arrived(): void {
    if (!this.#isExpecting) return;
    const time = this.#clock.now();
    this.#addToStreak(time - this.#changedAt > quickWaitMs() ? -MIN_STREAK : 1);
    this.#isExpecting = false;
    this.#changedAt = time;
    if (time < this.#deadline && this.#credit < MAX_CREDIT && ++this.#credit === MAX_CREDIT)
      this.#restMs = REST_MS.initial;
  }

  /** Stops polling a source, and handles what has arrived there meanwhile. */
  remove(source: Pollable): void {
    if (!this.#sources.includes(source)) return;
    this.#sources = this.#sources.filter(other => other !== source);
    source.setPolled(false);
    source.poll();
  }

  #addToStreak(count: number): void {
    this.#streak = Math.min(Math.max(0, this.#streak + count), MAX_STREAK);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.inNextTurn(this.#turn);
  }

  readonly #turn = (): void => {
    this.#isScheduled = false;
    if (this.#sources.length === 0) return;
    // Schedule the next turn first, because a source may throw. The last turn finds no sources.
    this.#schedule();
    const { now } = this.#clock;
    const end = Math.min(this.#deadline, now() + SLICE_MS);
    do {
      if (this.#pollAll()) return;
      // The kernel often wakes the peer on this very core, where spinning would keep it from answering.
      this.#cores.yield();
    } while (now() < end);
    if (end === this.#deadline) this.#stop();
  };

  #pollAll(): boolean {
    let hasFound = false;
    for (const source of this.#sources) hasFound = source.poll() || hasFound;
    return hasFound;
  }

  #stop(): void {
    if (this.#isExpecting) this.#countMiss();
    for (const source of this.#sources) this.remove(source);
  }

  #countMiss(): void {
    this.#credit -= MISS_COST;
    if (this.#credit >= 0) return;
    this.#credit = 0;
    this.#restsUntil = this.#deadline + this.#restMs;
    this.#restMs = Math.min(2 * this.#restMs, REST_MS.max);
  }
}

let spareCore: import("./spare-core.ts").SpareCore | undefined;

/** This thread's poller. It uses the real clock, because a slice would never end on a test's simulated one. */
export const poller: Poller = new Poller(realClock, {
  hasSpare(time) {
    spareCore ??= new (require("./spare-core.ts") as typeof import("./spare-core.ts")).SpareCore();
    return spareCore.exists(time);
  },
  yield: () => void symbols().plasmid_yield(),
});
