import { now, startTimeout } from "../../base/clock.ts";
import type { Segment } from "../../native/segment.ts";
import { MAX_BLOCKING_CALL_MS, MAX_REUSE_WAIT_MS } from "../timeouts.ts";
import { type CollectableObjects, GROWTH, URGENT_BYTES } from "./collectable-objects.ts";

const MIB = 2 ** 20;
/** How long a write may wait for others, per MiB. That is about what writing to new pages would cost. */
const WAIT_MS_PER_MIB = 4;

/** Lets a writer reuse the space of collectable objects instead of taking new pages from the system. */
export class SpaceReuse {
  readonly #segment: Segment;
  readonly #collectable: CollectableObjects;
  readonly #maxWaitMs: number;
  /** Bytes written since the last check. */
  #written = 0;
  /** The value of `CollectableObjects.changes` when this last considered a wait. */
  #changes = 0;
  /** The collectable bytes that other processes kept during the last wait that timed out. */
  #kept = 0;

  constructor(segment: Segment, collectable: CollectableObjects, fullTimeoutMs: number) {
    this.#segment = segment;
    this.#collectable = collectable;
    this.#maxWaitMs = Math.min(fullTimeoutMs, MAX_REUSE_WAIT_MS);
  }

  /** Collects this thread's garbage before a write, if that is worthwhile. Returns true if others may have some too. */
  collect(bytes: number): boolean {
    this.#written += bytes;
    if (this.#written < MIB) return false;
    this.#written = 0;
    this.#collectable.poll();
    if (!this.#mayBenefit(bytes)) return false;
    this.#collectable.collectIfCheap();
    return true;
  }

  /** Like `collect`, but also blocks briefly until other processes have released enough. */
  collectAndWait(bytes: number): void {
    const deadline = this.collect(bytes) ? this.#deadlineFor(bytes) : undefined;
    while (deadline !== undefined && this.#mustWait(bytes, deadline, MAX_BLOCKING_CALL_MS));
  }

  /** Waits without blocking. An asynchronous put must not delay its write, so it calls this afterwards, for the next. */
  async wait(bytes: number): Promise<void> {
    this.#collectable.pollSoon();
    const deadline = this.#mayBenefit(bytes) ? this.#deadlineFor(bytes) : undefined;
    while (deadline !== undefined && this.#mustWait(bytes, deadline, 0))
      await new Promise<void>(resolve => startTimeout(resolve, 1));
  }

  // Returns true if there may be new collectable objects, and `bytes` don't fit into resident memory.
  #mayBenefit(bytes: number): boolean {
    const { core, at } = this.#segment;
    return this.#changes !== this.#collectable.changes && core.plasmid_await_resident(at, bytes, 0) === 0;
  }

  // Returns until when a write should wait for other processes, or undefined if it shouldn't.
  #deadlineFor(bytes: number): number | undefined {
    this.#changes = this.#collectable.changes;
    const held = this.#collectable.bytesHeld("elsewhere");
    this.#kept = Math.min(this.#kept, held);
    // Readers need time to move on from the previous version, so one object of this size is no reason to wait.
    if (held < Math.max(URGENT_BYTES, GROWTH * bytes, GROWTH * this.#kept)) return undefined;
    return now() + Math.min(this.#maxWaitMs, (WAIT_MS_PER_MIB * bytes) / MIB);
  }

  // Returns false once `bytes` fit or the deadline has passed. Otherwise blocks for up to `blockMs`.
  #mustWait(bytes: number, deadline: number, blockMs: number): boolean {
    const { core, at } = this.#segment;
    const left = Math.max(0, Math.ceil(deadline - now()));
    if (core.plasmid_await_resident(at, bytes, Math.min(left, blockMs)) !== 0) return false;
    if (left === 0) this.#kept = this.#collectable.bytesHeld("elsewhere");
    return left > 0;
  }
}
