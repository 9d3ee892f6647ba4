import { FreedError, TimedOutError } from "../base/errors.ts";
import { isThisProcess, pidLabel } from "../base/system/process-id.ts";
import { idText } from "../object/ref.ts";
import { coalesced, now } from "../runtime/time/clock.ts";
import { startStopwatch } from "../runtime/time/fake-time.ts";
import { structuresOf } from "../store/access.ts";
import { type Claim, type ClaimRequest, Claims, claimBytes } from "../store/shared/claims.ts";
import type { SharedStructures, StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { kindName } from "../store/structure-name.ts";
import { countAsWait } from "../store/wait/thread-waits.ts";
import { timeoutOf, type WaitOptions, within } from "../store/wait/wait-options.ts";
import { Waker } from "../store/wait/wait-queue.ts";

type PermitKind = (typeof StructureKind)["lock" | "semaphore"];

/** Number of locks and semaphores per store that a thread keeps open even when they are idle. */
const MIN_OPEN_QUEUES = 256;

interface OpenQueues {
  readonly byName: Map<string, PermitQueue>;
  /** Idle queues are closed when `byName` reaches this size. */
  limit: number;
}

const open = new WeakMap<Store, OpenQueues>();

/**
 * The queues in which this thread holds permits. This set keeps their stores from being garbage collected, which would
 * close the stores and release the permits.
 */
const used = new Set<PermitQueue>();

/** Queues are removed from `used` lazily, at this interval. Doing it on every release would add 10% to its cost. */
const SWEEP_EVERY_MS = 1000;

const sweepLater = coalesced(() => {
  for (const queue of used) queue.sweep();
  if (used.size !== 0) sweepLater();
}, SWEEP_EVERY_MS);

/** Queues this thread's callers of one lock or semaphore. They share one place in the cross-process wait queue. */
export class PermitQueue {
  readonly store: Store;
  readonly name: string;
  readonly #kind: PermitKind;
  readonly #structures: SharedStructures;
  readonly #waker = new Waker();
  #claims!: Claims;
  /** Identifies the lock across all Store instances that have it open. */
  id!: string;
  #callers = 0;
  /** Resolves when all current callers have stopped waiting. */
  #left = Promise.resolve();
  /** The row of this thread's claim in the shared wait queue; 0 if it is not waiting. */
  #row = 0;
  /** The number of acquisitions in this thread that have not been released yet. */
  #claimed = 0;
  #isUsed = false;

  private constructor(store: Store, kind: PermitKind, name: string) {
    this.store = store;
    this.name = name;
    this.#kind = kind;
    this.#structures = structuresOf(store);
    this.#open();
  }

  /** @throws BadNameError, StoreFullError, TableFullError. */
  static of(store: Store, kind: PermitKind, name: string): PermitQueue {
    const queues = open.getOrInsertComputed(store, () => ({ byName: new Map(), limit: MIN_OPEN_QUEUES }));
    return queues.byName.get(kind + name) ?? PermitQueue.#add(queues, new PermitQueue(store, kind, name));
  }

  static #add(queues: OpenQueues, queue: PermitQueue): PermitQueue {
    const { byName } = queues;
    if (byName.size >= queues.limit) {
      for (const [key, each] of byName) {
        if (!each.idle) continue;
        byName.delete(key);
        each.sweep();
      }
      queues.limit = Math.max(MIN_OPEN_QUEUES, 2 * byName.size);
    }
    byName.set(queue.#kind + queue.name, queue);
    return queue;
  }

  /** Names the lock or semaphore in error messages. */
  get title(): string {
    return `the ${kindName(this.#kind)} ${JSON.stringify(this.name)}`;
  }

  get idle(): boolean {
    return this.#claimed === 0 && this.#callers === 0;
  }

  /** Lets the store be garbage collected, unless permits are still held. */
  sweep(): void {
    if (this.#claimed !== 0 && !this.store.closed) return;
    this.#isUsed = false;
    used.delete(this);
  }

  /** Takes permits if they are free and no caller in this thread is waiting. */
  tryTake(request: ClaimRequest): Claim | undefined {
    if (this.#callers !== 0) return undefined;
    let claim: Claim | undefined;
    try {
      claim = this.#claims.tryAcquire(request);
    } catch (error) {
      this.#reopen(error);
      claim = this.#claims.tryAcquire(request);
    }
    if (claim !== undefined) this.#onGranted();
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
      // Wait for earlier callers, so that only one polls on each wake-up. Polling for thousands would be too slow.
      if (this.#callers > 1) {
        const elapsed = startStopwatch();
        await this.#waitForTurn(before, options, now() + timeoutMs);
        timeoutMs = Math.max(0, timeoutMs - elapsed());
      }
      return await this.#wait(request, { signal: options?.signal, timeout: timeoutMs });
    } finally {
      leave();
      // Leave the shared wait queue if this was the last caller. Otherwise the next caller takes over the position.
      if (--this.#callers === 0 && this.#row !== 0) {
        this.#claims.release(this.#row);
        this.#row = 0;
      }
    }
  }

  /** Waits until all earlier callers have stopped waiting. */
  async #waitForTurn(before: Promise<void>, options: WaitOptions | undefined, deadline: number): Promise<void> {
    try {
      await countAsWait(within(before, this.title, options ?? {}, deadline, this.store.name));
    } catch (error) {
      throw error instanceof TimedOutError ? this.#timeoutError() : error;
    }
  }

  async #wait(request: ClaimRequest, options: WaitOptions): Promise<Claim> {
    let claim: Claim | undefined;
    const poll = () => {
      claim = this.#request(request);
      return claim !== undefined;
    };
    await this.#structures.until(poll, options, () => this.#timeoutError(), this.#waker);
    return claim!;
  }

  release({ claims, row, permits }: Claim): void {
    this.#claimed--;
    claims.release(row, permits);
    this.#structures.waits.wake(this.#waker);
  }

  #request(request: ClaimRequest): Claim | undefined {
    let claim: Claim | undefined;
    try {
      claim = this.#claims.acquireOrEnqueue(this.#row, request);
    } catch (error) {
      this.#reopen(error);
      claim = this.#claims.acquireOrEnqueue(0, request);
    }
    this.#row = claim === undefined ? this.#claims.waiting : 0;
    if (claim !== undefined) this.#onGranted();
    return claim;
  }

  #onGranted(): void {
    this.#claimed++;
    if (this.#isUsed) return;
    this.#isUsed = true;
    used.add(this);
    sweepLater();
  }

  /** Recreates the lock's shared state if `error` says that it was freed. No permits are held in the new state. */
  #reopen(error: unknown): void {
    if (!(error instanceof FreedError)) throw error;
    this.#open();
  }

  #open(): void {
    const structure = this.#structures.open(this.#kind, this.name, { bytes: claimBytes(), isPersistent: false })!;
    this.#claims = new Claims(this.#structures, structure);
    this.#row = 0;
    this.id = idText(structure.ref);
  }

  #timeoutError(): TimedOutError {
    const { ahead } = this.#claims;
    const owner =
      ahead.pid === 0 ? "" : `: process ${pidLabel(ahead)} ${isThisProcess(ahead) ? "(this one) " : ""}holds it`;
    const advice = "Use a longer timeout. `plasmid holders` shows who holds it, and since when.";
    return new TimedOutError(`${this.title} was not free in time${owner}`, { store: this.store.name }, advice);
  }
}
