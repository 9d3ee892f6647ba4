import { Histogram } from "../stats/histogram.ts";
import type { Preemption } from "./preemptions.ts";

/** Totals over the steps (batches of calls) during which no thread was preempted. */
export interface Counted {
  steps: number;
  ns: number;
  /** Latencies of the sampled calls, in ns. */
  waits: Histogram;
}

/**
 * Records a thread's steps during one measurement. A step is a batch of calls, of which the first is timed
 * individually.
 */
export class StepLog {
  readonly #ends = new Float64Array(2 ** 17);
  readonly #waits = new Float64Array(2 ** 17);
  #startNs = 0;
  #count = 0;

  /** Clears the log for a new measurement that starts at time `ns`. */
  start(ns: number): void {
    this.#startNs = ns;
    this.#count = 0;
  }

  get isFull(): boolean {
    return this.#count === this.#ends.length;
  }

  add(endNs: number, waitNs: number): void {
    this.#ends[this.#count] = endNs;
    this.#waits[this.#count++] = waitNs;
  }

  /** Counts the steps that ended by `untilNs` and overlap no preemption. `preemptions` is sorted by start time. */
  count(preemptions: readonly Preemption[], untilNs: number): Counted {
    const counted: Counted = { steps: 0, ns: 0, waits: new Histogram() };
    let from = this.#startNs;
    let next = 0;
    /** The latest end of any preemption that began before this step ended. */
    let preemptedUntil = 0;
    for (let i = 0; i < this.#count && this.#ends[i]! <= untilNs; i++) {
      const to = this.#ends[i]!;
      for (; next < preemptions.length && preemptions[next]!.from < to; next++) {
        preemptedUntil = Math.max(preemptedUntil, preemptions[next]!.to);
      }
      if (preemptedUntil <= from) {
        counted.steps++;
        counted.ns += to - from;
        counted.waits.record(this.#waits[i]!);
      }
      from = to;
    }
    return counted;
  }
}
