/** Admits the tasks of a graph in the order of `orderOf`, and postpones the others while earlier results await their consumers. */

import { orderOf } from "./order.ts";
import type { SizeOf, Step } from "./step.ts";

export interface Limits {
  /** The bytes that the results of admitted steps may take until they are consumed. */
  readonly share: number;
  /** Whatever the share, this many steps are admitted beyond the first consumer, so that all workers have work. */
  readonly window: number;
}

/** The unfinished calls of one client or task. Does no I/O: its owner applies the states of the steps to the jobs. */
export class Plan {
  /** In order of submission. */
  readonly steps = new Set<Step>();
  /** Whether `sort` is needed, because the graph has grown or sizes were misjudged. */
  isStale = true;
  chargedBytes = 0;
  /** The part of `chargedBytes` that is in the store already. */
  storedBytes = 0;
  /** The number of steps that are released or started. */
  activeCount = 0;
  readonly #sizeOf: SizeOf;
  /** The steps that have inputs or consumers. Others are independent, and are never postponed. */
  #order: Step[] = [];
  /** Indexes into `#order`: the next step to admit, the first unfinished consumer, and the next to try for an idle worker. */
  #cursor = 0;
  #head = 0;
  #scout = 0;
  /** The steps that may have become ready for release. */
  readonly #due = new Set<Step>();
  /** The steps before `#scout` that are not admitted, and may have become runnable since it has passed them. */
  readonly #passed = new Set<Step>();
  /** The peak number of unfinished steps. Bounds how far a step may jump ahead of older ones, in sequence numbers. */
  #peak = 0;

  constructor(sizeOf: SizeOf) {
    this.#sizeOf = sizeOf;
  }

  /** Adds a step. All of its inputs must already have been recorded with `Step.read`. */
  add(step: Step): void {
    this.#peak = Math.max(this.#peak, this.steps.add(step).size);
    if (step.inputs.length > 0) this.isStale = true;
    else this.#due.add(step);
  }

  end(step: Step, bytes: number, hasFailed = false): void {
    this.steps.delete(step);
    if (step.state !== "postponed") this.activeCount--;
    this.#charge(step, undefined);
    step.state = "ended";
    step.bytes = bytes;
    this.#charge(step, step.consumers.size > 0 ? bytes : 0);
    for (const consumer of step.consumers) {
      consumer.isDoomed ||= hasFailed;
      this.#recheck(consumer);
    }
    for (const input of step.inputs.splice(0)) {
      input.consumers.delete(step);
      if (input.consumers.size === 0 && input.state === "ended") this.#charge(input, 0);
    }
    step.nested = undefined;
  }

  /** The estimated size of the results that no known step will consume. */
  get finalBytes(): number {
    let bytes = 0;
    for (const { task, consumers } of this.steps) if (consumers.size === 0) bytes += this.#sizeOf(task);
    return bytes;
  }

  /** Computes the order, and postpones all steps that have not started. */
  sort(share: number): void {
    this.isStale = false;
    for (const step of this.steps) step.isReducing = step.frees(3 / 2, this.#sizeOf);
    const linked = [...this.steps].filter(step => step.isLinked);
    this.#order = orderOf(linked, this.#sizeOf, share);
    for (const [index, step] of this.#order.entries()) step.index = index;
    this.#cursor = this.#head = this.#scout = this.activeCount = 0;
    this.#due.clear();
    this.#passed.clear();
    for (const step of this.steps) {
      if (step.state === "started") this.activeCount++;
      else step.state = "postponed";
      this.#charge(step, step.state === "started" && step.isLinked ? this.#sizeOf(step.task) : undefined);
      for (const input of step.inputs) if (input.state === "ended") this.#charge(input, input.bytes);
      if (isFree(step)) this.#due.add(step);
    }
  }

  /** Returns the steps that may run now. */
  release({ share, window }: Limits): Step[] {
    const order = this.#order;
    // All steps before the first consumer must run before any result is freed, so postponing them would gain nothing.
    while (order[this.#head]?.inputs.length === 0) this.#head++;
    for (; this.#cursor < order.length; this.#cursor++) {
      const step = order[this.#cursor]!;
      if (step.charge === undefined && !this.#admit(step, this.#cursor > this.#head + window ? share : Infinity)) break;
    }
    return this.#releaseDue([]);
  }

  /** Returns further steps for `idle` workers. `room` measures the bytes that may be charged for those, beyond the share. */
  releaseMore(idle: number, room: () => number): Step[] {
    const released: Step[] = [];
    for (let limit: number | undefined; released.length < idle; this.#releaseDue(released)) {
      const step = this.#firstRunnable();
      if (step === undefined) break;
      limit ??= room();
      if (!this.#admit(step, limit)) break;
    }
    return released;
  }

  /** Returns the steps that may run while the producers are paused: those that free as much as they take. */
  releaseConsumers(): Step[] {
    const order = this.#order;
    for (; this.#scout < order.length; this.#scout++) this.#passed.add(order[this.#scout]!);
    const isConsumer = (step: Step) => isCandidate(step) && step.frees(1, this.#sizeOf);
    // The others are found again by the `sort` that ends the pause.
    const steps = [...new Set([...this.#due, ...this.#passed])].filter(isConsumer);
    this.#due.clear();
    this.#passed.clear();
    for (const step of steps) this.#admit(step, Infinity);
    return this.#releaseDue([]);
  }

  /** Whether a step may be queued ahead of older ones in a full store. Limited by age, so that those cannot starve. */
  isPreferred(step: Step): boolean {
    const frees = step.hasLargeArguments || step.frees(1, this.#sizeOf);
    return frees && step.sequence - this.steps.values().next().value!.sequence <= 2 * this.#peak;
  }

  #admit(step: Step, limit: number): boolean {
    const bytes = this.#sizeOf(step.task);
    if (this.chargedBytes + bytes > limit) return false;
    this.#charge(step, bytes);
    this.#due.add(step);
    return true;
  }

  #releaseDue(released: Step[]): Step[] {
    for (const step of this.#due) {
      this.#due.delete(step);
      if (!isCandidate(step)) continue;
      step.state = "released";
      this.activeCount++;
      released.push(step);
      for (const consumer of step.consumers) if (consumer.nested?.has(step)) this.#recheck(consumer);
    }
    return released;
  }

  #recheck(step: Step): void {
    if (step.charge !== undefined || isFree(step)) this.#due.add(step);
    else if (step.index < this.#scout) this.#passed.add(step);
  }

  // The first postponed step in the order that could start now.
  #firstRunnable(): Step | undefined {
    let first: Step | undefined;
    for (const step of this.#passed)
      if (!isCandidate(step)) this.#passed.delete(step);
      else if (step.index < (first?.index ?? Infinity)) first = step;
    const order = this.#order;
    while (first === undefined && this.#scout < order.length && !isCandidate(order[this.#scout]!)) this.#scout++;
    return first ?? order[this.#scout];
  }

  #charge(step: Step, bytes: number | undefined): void {
    const change = (bytes ?? 0) - (step.charge ?? 0);
    this.chargedBytes += change;
    if (step.state === "ended") this.storedBytes += change;
    step.charge = bytes;
  }
}

// Whether a step bypasses the share: it needs no extra bytes, or has a higher priority than one of its consumers.
function isFree(step: Step): boolean {
  if (!step.isLinked || step.isReducing || step.isDoomed) return true;
  return step.consumers.values().some(({ priority }) => priority < step.priority);
}

// Whether a step is postponed, but could start.
function isCandidate({ state, inputs, nested, isDoomed }: Step): boolean {
  if (state !== "postponed" || isDoomed) return state === "postponed";
  // Search from the end: inputs tend to finish in order, so an unfinished one is found sooner.
  return !inputs.findLast(input => input.state === "postponed" || (input.state !== "ended" && !nested?.has(input)));
}
