import { timeouts } from "../../base/timeouts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { attachmentOf, gateOf, refsOf } from "../../store/access.ts";
import type { StoreStats } from "../../store/admin/stats.ts";
import type { Store } from "../../store/store.ts";
import { freeArguments, isPending } from "../protocol/arguments.ts";
import { BUDGET_SHARE, ENTRIES_PER_CALL } from "../protocol/budget.ts";

/** Small calls are counted in groups, which bounds the work of a check. A group ends at either of these parts. */
const GROUPS = { perCapacity: 1024, perCallLimit: 64 };

/** Reading the size of the table takes the store's lock, which a task that makes a few calls should not need. */
const UNCHECKED_CALLS = 16;

/** Calls that are counted together. The last call's `result` stands for all. */
interface Group {
  readonly result: ObjectRef;
  readonly bytes: number;
  readonly calls: number;
  /** Freed as soon as the result is found to be ready. */
  readonly args: ObjectRef | undefined;
}

/** The bytes and table entries that the unfinished calls of one outbox take. */
export class CallBudget {
  sent: Group[] = [];
  /** The number of calls that may be unfinished. */
  calls = 0;
  /** How many calls can run at once. */
  concurrency = 1;
  /** Set once the caller waits only for its calls to be sent, to return or close. They then only leave a budget of entries free. */
  isDue = false;
  readonly capacity: number;
  readonly #queue: number;
  #maxCalls: number;
  #groupBytes = 0;
  #groupCalls = 0;
  #widened = { bytes: 0, calls: 0 };
  #changedAt = 0;

  /** `queue` limits the number of calls too. */
  constructor(
    readonly store: Store,
    queue: number,
  ) {
    this.capacity = attachmentOf(store).segment.capacityMiB * 2 ** 20;
    this.#queue = queue;
    this.#maxCalls = Math.min(queue, UNCHECKED_CALLS);
  }

  /** Whether a call may be sent now. A lone call always may. */
  admits(bytes: number): boolean {
    const isSmall = this.#groupBytes + bytes < this.capacity / GROUPS.perCapacity;
    if (isSmall && this.calls < this.#maxCalls) return true;
    const isLone = this.prune() === 0;
    const stats = gateOf(this.store).tryNow(store => store.stats());
    if (stats === undefined) return isLone;
    this.#maxCalls = Math.max(this.concurrency, this.#callLimit(stats));
    return isLone || (this.calls < this.#maxCalls && (isSmall || this.#hasBytes(bytes, stats)));
  }

  // Like that of bytes, this budget shrinks as the store fills, so that callers leave room without knowing of each other.
  #callLimit({ maxObjects, objects, evictable }: StoreStats): number {
    const room = (maxObjects - objects + evictable) / ENTRIES_PER_CALL + this.calls;
    const max = ((1 - BUDGET_SHARE) * maxObjects) / ENTRIES_PER_CALL;
    return this.isDue ? max : Math.min(max, this.#queue, Math.max(BUDGET_SHARE * room, this.#widened.calls));
  }

  #hasBytes(bytes: number, { capacity, used }: StoreStats): boolean {
    const free = capacity - used;
    // A call that exceeds the store goes to disk, or fails. One that can start at once only has to leave a budget free.
    if (bytes > capacity || (this.calls < this.concurrency && bytes <= free - BUDGET_SHARE * capacity)) return true;
    // The calls that keep the workers busy get the whole budget, because the store may be full of evictable objects.
    const own = this.#sentBytes;
    const room = this.sent.length < 2 * this.concurrency ? capacity : free + own;
    return own + bytes <= Math.max(BUDGET_SHARE * room, this.#widened.bytes);
  }

  add(result: ObjectRef, bytes: number, args?: ObjectRef): void {
    this.calls++;
    this.#groupBytes += bytes;
    const isFull = ++this.#groupCalls >= this.#maxCalls / GROUPS.perCallLimit;
    if (!isFull && this.#groupBytes < this.capacity / GROUPS.perCapacity) return;
    if (this.sent.length === 0) this.#changedAt = now();
    const refs = refsOf(this.store);
    this.sent.push({
      result: refs.borrow(result),
      bytes: this.#groupBytes,
      calls: this.#groupCalls,
      args: args && refs.borrow(args),
    });
    this.#groupBytes = this.#groupCalls = 0;
  }

  /** Forgets the finished calls, and returns how many groups are left. */
  prune(): number {
    const { sent } = this;
    this.sent = gateOf(this.store).tryNow(store => sent.filter(({ result }) => isPending(store, result))) ?? sent;
    if (this.sent.length === sent.length) return sent.length;
    for (const group of sent) if (group.args && !this.sent.includes(group)) freeArguments(this.store, group.args);
    this.calls = this.sent.reduce((sum, { calls }) => sum + calls, this.#groupCalls);
    this.#changedAt = now();
    this.#widened = { bytes: 0, calls: 0 };
    return this.sent.length;
  }

  /** Whether no call has finished for a while. The sent calls may then be waiting for held ones. */
  get isStalled(): boolean {
    return now() - this.#changedAt >= timeouts.stalledCallsMs;
  }

  /** Admits as much again as has been sent, and at least the next call, until a call finishes. */
  widen(nextBytes: number): void {
    this.#widened = { bytes: this.#sentBytes + Math.max(this.#sentBytes, nextBytes), calls: 2 * this.calls };
    this.#changedAt = now();
  }

  get #sentBytes(): number {
    return this.sent.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}
