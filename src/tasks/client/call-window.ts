import { timeouts } from "../../base/timeouts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { attachmentOf, gateOf, refsOf } from "../../store/access.ts";
import type { StoreStats } from "../../store/admin/stats.ts";
import type { Store } from "../../store/store.ts";
import { freeArguments, isPending } from "../protocol/arguments.ts";
import {
  bytesOf,
  isSmallCall,
  maxCallsOf,
  type NextCall,
  type ReasonToWait,
  reasonToWait,
  type SentCalls,
} from "./reason-to-wait.ts";

/** Small calls are counted in groups, which bounds the work of a check. A group ends at either of these parts. */
const GROUPS = { perCapacity: 1024, perCallLimit: 64 };

/** Reading the size of the table takes the store's lock, which a task that makes a few calls should not need. */
const UNCHECKED_CALLS = 16;

const NOT_WIDENED: SentCalls["widened"] = { bytes: 0, calls: 0 };

/** Calls that are counted together. The last call's `result` stands for all. */
interface Group {
  readonly result: ObjectRef;
  readonly bytes: number;
  readonly calls: number;
  /** Freed as soon as the result is found to be ready. */
  readonly args: ObjectRef | undefined;
}

/** Counts the bytes and table entries that the unfinished calls of one outbox take. */
export class CallWindow implements SentCalls {
  groups: Group[] = [];
  calls = 0;
  maxCalls: number;
  concurrency = 1;
  widened = NOT_WIDENED;
  stats: StoreStats | undefined;
  /** Set once the caller waits only for its calls to be sent, to return or close. They then only leave a share of entries free. */
  isDue = false;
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

  get openBytes(): number {
    return this.capacity / GROUPS.perCapacity - this.#groupBytes;
  }

  /** Measures what the decision needs, and returns the reason why a call must wait, if any. */
  check(call: NextCall): ReasonToWait | undefined {
    if (!(call.isBehindOthers || call.isExempt || isSmallCall(call.bytes, this))) this.#measure();
    return reasonToWait(call, this);
  }

  #measure(): void {
    this.prune();
    this.stats = gateOf(this.store).tryNow(store => store.stats());
    if (this.stats !== undefined) this.maxCalls = maxCallsOf(this, this.stats, this.#queue, this.isDue);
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

  /** Whether no call has finished for a while. The sent calls may then be waiting for deferred ones. */
  get isStalled(): boolean {
    return now() - this.#changedAt >= timeouts.stalledCallsMs;
  }

  /** Admits as much again as has been sent, and at least the next call, until a call finishes. */
  widen(nextBytes: number): void {
    const bytes = bytesOf(this);
    this.widened = { bytes: bytes + Math.max(bytes, nextBytes), calls: 2 * this.calls };
    this.#changedAt = now();
  }
}
