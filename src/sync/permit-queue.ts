import { now, startTimeout } from "../base/clock.ts";
import { FreedError, TimedOutError } from "../base/errors.ts";
import { startStopwatch } from "../base/fake-time.ts";
import { type Claim, type ClaimRequest, Claims, claimBytes } from "../store/shared/claims.ts";
import { StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { timeoutOf, type WaitOptions, within } from "../store/wait/wait-options.ts";

const WORDS = { [StructureKind.lock]: "lock", [StructureKind.semaphore]: "semaphore" } as const;

type PermitKind = keyof typeof WORDS;

/** A thread keeps this many locks and semaphores of a store open, even if it does not use them. */
const KEPT = 256;

interface OpenQueues {
  readonly byName: Map<string, PermitQueue>;
  /** With so many, the idle ones are closed. */
  most: number;
}

const open = new WeakMap<Store, OpenQueues>();

/** Queues with permits in use. They keep their stores, because a store that is collected is closed, and would return the permits. */
const used = new Set<PermitQueue>();

/** A queue leaves the set at most so long after its permits are returned. A change with each call would take a tenth of its time. */
const SWEEP_EVERY_MS = 1000;

let sweeps = false;

function sweepLater(): void {
  if (sweeps) return;
  sweeps = true;
  const sweep = () => {
    sweeps = false;
    for (const queue of used) queue.sweep();
    if (used.size !== 0) sweepLater();
  };
  startTimeout(sweep, SWEEP_EVERY_MS).unref();
}

/** The callers in this thread that want permits of one lock or semaphore. They are served in order, and share one waiting claim. */
export class PermitQueue {
  readonly store: Store;
  readonly name: string;
  readonly #kind: PermitKind;
  #claims!: Claims;
  /** Identifies the lock, whichever Store has it open. */
  id!: string;
  /** The number of callers that wait. */
  #callers = 0;
  /** Resolves when all of them have left. */
  #left = Promise.resolve();
  /** The waiting claim, or 0. */
  #row = 0;
  /** The number of claims with permits. */
  #claimed = 0;
  #isUsed = false;

  private constructor(store: Store, kind: PermitKind, name: string) {
    this.store = store;
    this.name = name;
    this.#kind = kind;
    this.#open();
  }

  /** @throws BadNameError, StoreFullError, TableFullError. */
  static of(store: Store, kind: PermitKind, name: string): PermitQueue {
    let queues = open.get(store);
    if (queues === undefined) {
      queues = { byName: new Map(), most: KEPT };
      open.set(store, queues);
    }
    return queues.byName.get(kind + name) ?? PermitQueue.#add(queues, new PermitQueue(store, kind, name));
  }

  static #add(queues: OpenQueues, queue: PermitQueue): PermitQueue {
    const { byName } = queues;
    if (byName.size >= queues.most) {
      for (const [key, each] of byName) {
        if (!each.idle) continue;
        byName.delete(key);
        each.sweep();
      }
      queues.most = Math.max(KEPT, 2 * byName.size);
    }
    byName.set(queue.#kind + queue.name, queue);
    return queue;
  }

  /** For messages. */
  get title(): string {
    return `the ${WORDS[this.#kind]} ${JSON.stringify(this.name)}`;
  }

  get idle(): boolean {
    return this.#claimed === 0 && this.#callers === 0;
  }

  /** Lets the store be collected, unless its permits are in use. */
  sweep(): void {
    if (this.#claimed !== 0 && !this.store.closed) return;
    this.#isUsed = false;
    used.delete(this);
  }

  /** Takes permits if they are free, and nobody in this thread waits for some. */
  tryTake(request: ClaimRequest): Claim | undefined {
    if (this.#callers !== 0) return undefined;
    let claim: Claim | undefined;
    try {
      claim = this.#claims.tryTake(request);
    } catch (error) {
      this.#reopen(error);
      claim = this.#claims.tryTake(request);
    }
    if (claim !== undefined) this.#count();
    return claim;
  }

  /** @throws (rejects) TimedOutError, AbortedError. */
  async take(request: ClaimRequest, options: WaitOptions | undefined): Promise<Claim> {
    let timeoutMs = timeoutOf(options);
    const { promise: left, resolve: leave } = Promise.withResolvers<void>();
    const before = this.#left;
    this.#left = before.then(() => left);
    this.#callers++;
    try {
      // Only the first caller looks at each wake-up. With thousands of them, this would take all of the time.
      if (this.#callers > 1) {
        const elapsed = startStopwatch();
        await this.#turn(before, options, now() + timeoutMs);
        timeoutMs = Math.max(0, timeoutMs - elapsed());
      }
      return await this.#wait(request, { ...options, timeoutMs });
    } finally {
      leave();
      // The next caller inherits a claim that still waits.
      if (--this.#callers === 0 && this.#row !== 0) {
        this.#claims.end(this.#row);
        this.#row = 0;
      }
    }
  }

  /** Waits until all callers before this one have left. */
  async #turn(before: Promise<void>, options: WaitOptions | undefined, deadline: number): Promise<void> {
    try {
      await within(before, this.title, { ...options }, deadline, this.store.name);
    } catch (error) {
      throw error instanceof TimedOutError ? this.#late() : error;
    }
  }

  async #wait(request: ClaimRequest, options: WaitOptions): Promise<Claim> {
    let claim: Claim | undefined;
    const look = () => {
      claim = this.#ask(request);
      return claim !== undefined;
    };
    await this.store.internals.structures.until(look, options, () => this.#late());
    return claim!;
  }

  give({ claims, row, permits }: Claim): void {
    this.#claimed--;
    claims.end(row, permits);
    if (this.#callers !== 0) this.store.internals.structures.look();
  }

  #ask(request: ClaimRequest): Claim | undefined {
    let claim: Claim | undefined;
    try {
      claim = this.#claims.ask(this.#row, request);
    } catch (error) {
      this.#reopen(error);
      claim = this.#claims.ask(0, request);
    }
    this.#row = claim === undefined ? this.#claims.waiting : 0;
    if (claim !== undefined) this.#count();
    return claim;
  }

  #count(): void {
    this.#claimed++;
    if (this.#isUsed) return;
    this.#isUsed = true;
    used.add(this);
    sweepLater();
  }

  /** Somebody may free the structure. Nobody has permits then, and the next call makes another. */
  #reopen(error: unknown): void {
    if (!(error instanceof FreedError)) throw error;
    this.#open();
  }

  #open(): void {
    const { structures } = this.store.internals;
    const structure = structures.open(this.#kind, this.name, { bytes: claimBytes(), stays: false })!;
    this.#claims = new Claims(structures, structure);
    this.#row = 0;
    this.id = structure.ref.subarray(1).join();
  }

  #late(): TimedOutError {
    const { pid } = this.#claims;
    const owner = pid === 0 ? "" : `: process ${pid} ${pid === process.pid ? "(this one) " : ""}has it`;
    const advice = "Use a longer timeoutMs. `plasmid holders` shows who has it, and since when.";
    return new TimedOutError(`${this.title} was not free in time${owner}`, { store: this.store.name }, advice);
  }
}
