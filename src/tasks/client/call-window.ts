import { pause } from "../../base/async/race.ts";
import { timeouts } from "../../base/timeouts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { attachmentOf, gateOf, refsOf } from "../../store/access.ts";
import type { StoreStats } from "../../store/admin/stats.ts";
import type { Store } from "../../store/store.ts";
import { freeArguments, isPending } from "../protocol/arguments.ts";
import { ENTRIES_PER_CALL, STORE_SHARE } from "../protocol/store-share.ts";
import { DEFERRED_CALL_POLL_MS } from "../timeouts.ts";

/** Small calls are counted in groups, which bounds the work of a check. A group ends at either of these parts. */
const GROUPS = { perCapacity: 1024, perCallLimit: 64 };

/** Reading the size of the table takes the store's lock, which a task that makes a few calls should not need. */
const UNCHECKED_CALLS = 16;

const NOT_WIDENED = { bytes: 0, calls: 0 };

/** Calls that are counted together. The last call's `result` stands for all. */
interface Group {
  readonly result: ObjectRef;
  readonly bytes: number;
  readonly calls: number;
  /** Freed as soon as the result is found to be ready. */
  readonly args: ObjectRef | undefined;
}

/** Counts the bytes and table entries that the unfinished calls of one outbox take. */
export class CallWindow {
  groups: Group[] = [];
  calls = 0;
  maxCalls: number;
  /** How many calls can run at once. */
  concurrency = 1;
  /** What is admitted in any case, because no call has finished for a while. */
  widened = NOT_WIDENED;
  /** Finite while `isDue`. Deferred actor calls fail at this time, unless one is sent first. */
  deadline = Infinity;
  readonly capacity: number;
  readonly #queue: number;
  #groupBytes = 0;
  #groupCalls = 0;
  #changedAt = 0;

  /** `queue` limits the number of calls too. */
  constructor(
    readonly store: Store,
    queue: number,
  ) {
    this.capacity = attachmentOf(store).segment.capacityMiB * 2 ** 20;
    this.#queue = queue;
    this.maxCalls = Math.min(queue, UNCHECKED_CALLS);
  }

  /** Returns an empty window with the same settings. */
  renewed(store: Store): CallWindow {
    const { concurrency, deadline } = this;
    return Object.assign(new CallWindow(store, this.#queue), { concurrency, deadline });
  }

  /** Whether the caller waits only for its calls to be sent, to return or close. They then only leave a share of entries free. */
  get isDue(): boolean {
    return this.deadline !== Infinity;
  }

  /** The room in the open group, which has no result to check yet. */
  get openBytes(): number {
    return this.capacity / GROUPS.perCapacity - this.#groupBytes;
  }

  /** Whether a call may be sent now. One that fits into the open group and the last limit needs no new measurement. */
  admits(bytes: number): boolean {
    return (bytes < this.openBytes && this.calls < this.maxCalls) || this.fits(bytes, this.#measure());
  }

  /** Whether a call is within the caller's share of the store. `stats` is undefined if the store's lock is stuck. */
  fits(bytes: number, stats: Pick<StoreStats, "capacity" | "used"> | undefined): boolean {
    const { groups, calls, concurrency } = this;
    // A lone call is always sent, because there is no call to wait for.
    if (groups.length === 0 || (bytes < this.openBytes && calls < this.maxCalls)) return true;
    if (stats === undefined || calls >= this.maxCalls) return false;
    const { capacity, used } = stats;
    const free = capacity - used;
    // A call that exceeds the store goes to disk, or fails. One that can start at once only has to leave a share free.
    if (bytes > capacity || (calls < concurrency && bytes <= free - STORE_SHARE * capacity)) return true;
    // The calls that keep the workers busy get the whole share, because the store may be full of evictable objects.
    const own = bytesOf(groups);
    const room = groups.length < 2 * concurrency ? capacity : free + own;
    return own + bytes <= Math.max(STORE_SHARE * room, this.widened.bytes);
  }

  // Like the share of bytes, `maxCalls` shrinks as the store fills, so that callers leave room without knowing of each other.
  #measure(): StoreStats | undefined {
    this.prune();
    const stats = gateOf(this.store).tryNow(store => store.stats());
    if (stats === undefined) return undefined;
    const { maxObjects, objects, evictable } = stats;
    const room = (maxObjects - objects + evictable) / ENTRIES_PER_CALL + this.calls;
    const max = ((1 - STORE_SHARE) * maxObjects) / ENTRIES_PER_CALL;
    const limit = this.isDue ? max : Math.min(max, this.#queue, Math.max(STORE_SHARE * room, this.widened.calls));
    this.maxCalls = Math.max(this.concurrency, limit);
    return stats;
  }

  add(result: ObjectRef, bytes: number, args?: ObjectRef): void {
    this.calls++;
    this.#groupBytes += bytes;
    const isFull = ++this.#groupCalls >= this.maxCalls / GROUPS.perCallLimit;
    if (!isFull && this.openBytes > 0) return;
    if (this.groups.length === 0) this.#changedAt = now();
    const refs = refsOf(this.store);
    this.groups.push({
      result: refs.borrow(result),
      bytes: this.#groupBytes,
      calls: this.#groupCalls,
      args: args && refs.borrow(args),
    });
    this.#groupBytes = this.#groupCalls = 0;
  }

  /** Forgets the finished calls, and returns how many groups are left. */
  prune(): number {
    const { groups } = this;
    this.groups = gateOf(this.store).tryNow(store => groups.filter(({ result }) => isPending(store, result))) ?? groups;
    if (this.groups.length === groups.length) return groups.length;
    for (const group of groups) if (group.args && !this.groups.includes(group)) freeArguments(this.store, group.args);
    this.calls = this.groups.reduce((sum, { calls }) => sum + calls, this.#groupCalls);
    this.#changedAt = now();
    this.widened = NOT_WIDENED;
    return this.groups.length;
  }

  /** Waits for a call to finish, but only briefly, because other callers may free room too. Returns whether one has. */
  async awaitProgress(signal: AbortSignal): Promise<boolean> {
    const results = this.groups.map(({ result }) => result);
    // An error, such as a lost result, is for the reader of that result.
    const waiting = this.store.wait(results, { count: 1, signal, timeout: DEFERRED_CALL_POLL_MS });
    await waiting.catch(() => pause(DEFERRED_CALL_POLL_MS, signal));
    return this.prune() < results.length;
  }

  /** Whether no call has finished for a while. The sent calls may then be waiting for deferred ones. */
  get isStalled(): boolean {
    return now() - this.#changedAt >= timeouts.stalledCallsMs;
  }

  /** Admits as much again as has been sent, and at least the next call, until a call finishes. */
  widen(nextBytes: number): void {
    const bytes = bytesOf(this.groups);
    this.widened = { bytes: bytes + Math.max(bytes, nextBytes), calls: 2 * this.calls };
    this.#changedAt = now();
  }
}

function bytesOf(groups: readonly Group[]): number {
  return groups.reduce((sum, { bytes }) => sum + bytes, 0);
}
