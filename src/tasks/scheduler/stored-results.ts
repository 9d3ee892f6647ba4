import { attempt } from "../../base/attempt.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { attachmentOf, type GatedStore, gateOf, inspectorOf, refsOf } from "../../store/access.ts";
import type { StoreStats } from "../../store/admin/stats.ts";
import type { Store } from "../../store/store.ts";
import type { Synchronous } from "../../store/wait/lock-gate.ts";
import { bytesHere, isPending, isStored } from "../protocol/arguments.ts";
import { ENTRIES_PER_CALL, STORE_SHARE } from "../protocol/store-share.ts";
import type { Job } from "../state-machine/job.ts";
import { PLAN_POLL_MS } from "../timeouts.ts";
import { Step } from "./step.ts";

const MAX_RESULTS = 65_536;

/** After checking which results still exist, the next check waits this many times its duration. */
const SCAN_PAUSE = 20;

/** The least space that a queued call takes in the store. */
const CALL_BYTES = 256;

interface Result {
  /** Does not retain the object. */
  readonly ref: ObjectRef;
  readonly task: string;
  /** The number of its job. */
  readonly sequence: number;
  readonly bytes: number;
}

/** The planner's view of the store: the large results that no known call consumes, and the room for more. */
export class StoredResults {
  readonly #store: GatedStore;
  /** By slot, oldest first. Some may have left the store. */
  readonly #results = new Map<number, Result>();
  #bytes = 0;
  #nextScanAt = 0;
  #stats: StoreStats | undefined;
  #room = Infinity;
  #measuredAt = -Infinity;

  constructor(store: GatedStore) {
    this.#store = store;
  }

  get spills(): boolean {
    return attachmentOf(this.#store).segment.spills;
  }

  /** The total bytes that results may take. Other objects may be garbage or evictable, so they count only partly. */
  get room(): number {
    if (now() - this.#measuredAt < PLAN_POLL_MS) return this.#room;
    this.#measuredAt = now();
    this.#stats = this.#tryTo(store => store.stats()) ?? this.#stats;
    const { capacity = Infinity, used = 0 } = this.#stats ?? {};
    this.#room = Math.max(STORE_SHARE * capacity, capacity - Math.max(0, used - this.#bytes));
    return this.#room;
  }

  /** The bytes that a plan may charge to keep workers busy, if `storedBytes` of them are in the store. Leaves a share free. */
  roomFor(storedBytes: number): number {
    const { capacity = 0, used = 0 } = this.#tryTo(store => store.stats()) ?? {};
    // In a cluster, they may be on other nodes.
    return (1 - STORE_SHARE) * capacity - Math.max(0, used - storedBytes);
  }

  add({ number: sequence, call: { results, task } }: Job, bytes: number): void {
    for (const result of results) {
      this.#delete(result.slot);
      if (this.#results.size === MAX_RESULTS) this.#delete(this.#results.keys().next().value!);
      const ref = refsOf(this.#store).borrow(result);
      this.#results.set(ref.slot, { ref, task, sequence, bytes: Math.ceil(bytes / results.length) });
      this.#bytes += Math.ceil(bytes / results.length);
    }
  }

  /** Removes a result that has got a consumer, and returns an ended step for it. */
  take(ref: ObjectRef): Step | undefined {
    const result = this.#results.get(ref.slot);
    if (!result?.ref.equals(ref)) return undefined;
    this.#delete(ref.slot);
    return Object.assign(new Step(result.task, 0, result.sequence), { state: "ended", bytes: result.bytes });
  }

  /** Whether these results and `moreBytes` take more than a share of the room. */
  wouldExceed(moreBytes: number, share: number): boolean {
    const limit = share * this.room - moreBytes;
    const start = now();
    if (limit >= 0 && this.#bytes > limit && start >= this.#nextScanAt) {
      this.#tryTo(store => {
        for (const [slot, { ref }] of this.#results)
          if (!isPending(store, ref) && !isStored(store, ref)) this.#delete(slot);
      });
      this.#nextScanAt = now() + SCAN_PAUSE * (now() - start);
    }
    return this.#bytes > limit;
  }

  /** The refs at any depth of an argument list, or undefined if it cannot be read now. They retain nothing. */
  refsIn(args: ObjectRef): readonly ObjectRef[] | undefined {
    return this.#tryTo(store => inspectorOf(store).referencesOf(args));
  }

  /** How many more calls with arguments of this size fit in the share. */
  roomForCalls(args: ObjectRef): number {
    const { maxObjects = 0, objects = 0 } = this.#stats ?? {};
    const callBytes = Math.max(CALL_BYTES, bytesHere(this.#store, args));
    return Math.floor(STORE_SHARE * Math.min((maxObjects - objects) / ENTRIES_PER_CALL, this.room / callBytes));
  }

  #delete(slot: number): void {
    this.#bytes -= this.#results.get(slot)?.bytes ?? 0;
    this.#results.delete(slot);
  }

  // Planning is only an optimization, so don't wait or fail if the store's lock is stuck or the store is gone.
  #tryTo<T>(read: (store: Store) => Synchronous<T>): T | undefined {
    return attempt(() => gateOf(this.#store).tryNow(read));
  }
}
