import { MIN_FRAME_BYTES } from "../../gc/frames.ts";
import type { Governor } from "../../gc/governor.ts";
import { GROWTH } from "../../gc/policy.ts";
import { HeldBy, ItemFlag } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import { now, startTimeout } from "../../runtime/time/clock.ts";
import { MAX_BLOCKING_CALL_MS, MAX_REUSE_WAIT_MS } from "../timeouts.ts";
import { DroppedRefs } from "./dropped-refs.ts";

const MIB = 2 ** 20;
/** How long a write may wait for others, per MiB. That is about what writing to new pages would cost. */
const WAIT_MS_PER_MIB = 4;
/** The wait is repeated while others make progress, as they do slowly on a busy machine, up to this many times in all. */
const MAX_ROUNDS = 3;

/** Lets a writer reuse the space of collectable objects instead of taking new pages from the system. */
export class SpaceReuse {
  /** The total bytes passed to `collect`. */
  requestedBytes = 0;
  readonly dropped: DroppedRefs;
  readonly #segment: Segment;
  readonly #gc: Governor;
  readonly #maxWaitMs: number;
  /** Bytes written since the last check. */
  #written = 0;
  /** The value of `Governor.changes` when this last considered a wait. */
  #changes = 0;
  /** The collectable bytes that other processes kept during the last wait that timed out. */
  #kept = 0;
  /** The same for the last wait in a full store. */
  #unreleased = 0;

  constructor(segment: Segment, gc: Governor, fullTimeoutMs: number) {
    this.#segment = segment;
    this.#gc = gc;
    this.dropped = new DroppedRefs(segment, gc);
    this.#maxWaitMs = Math.min(fullTimeoutMs, MAX_REUSE_WAIT_MS);
  }

  /** Collects this thread's garbage before a write, if that is worthwhile. Returns true if others may have some too. */
  collect(bytes: number): boolean {
    this.requestedBytes += bytes;
    this.#written += bytes;
    if (bytes >= MIN_FRAME_BYTES) this.#gc.frames.add(bytes);
    if (this.#written < MIB) return false;
    this.#written = 0;
    // Refresh `#unreleased`, in case a reader that was blocked has since released its objects.
    if (this.#unreleased > 0 && bytes >= this.#unreleased / 16)
      this.#unreleased = Math.min(this.#unreleased, this.#gc.bytesHeld(HeldBy.RUNNING));
    this.#gc.poll();
    if (!this.#mayBenefit(bytes)) return false;
    this.#gc.check("write");
    return true;
  }

  /** Call with the `ItemFlag` bits and the size of a new object whose ref goes to the application, which may drop it. */
  created(flags: number, bytes: number): void {
    if ((flags & (ItemFlag.TRANSIENT | ItemFlag.PIN)) !== ItemFlag.TRANSIENT) return;
    this.#gc.addCollectable(bytes);
    this.dropped.add(bytes);
  }

  /** Like `collect`, but also blocks briefly until other processes have released enough. */
  collectAndWait(bytes: number): void {
    if (!this.collect(bytes)) return;
    const { core, at } = this.#segment;
    for (const leftMs of this.#waits(bytes))
      if (core.plasmid_await_resident(at, bytes, Math.min(leftMs, MAX_BLOCKING_CALL_MS)) !== 0) return;
  }

  /** Waits without blocking. An asynchronous put must not delay its write, so it calls this afterwards, for the next. */
  async wait(bytes: number): Promise<void> {
    this.#gc.pollSoon();
    if (!this.#mayBenefit(bytes)) return;
    const { core, at } = this.#segment;
    for (const _ of this.#waits(bytes)) {
      await new Promise<void>(resolve => startTimeout(resolve, 1));
      if (core.plasmid_await_resident(at, bytes, 0) !== 0) return;
    }
  }

  /** Whether other processes may release collectable objects on request. `isLast` gives up on those they hold now. */
  expectsRelease(isLast = false): boolean {
    const held = this.#gc.bytesHeld(HeldBy.RUNNING | HeldBy.EXACTLY);
    this.#unreleased = isLast ? held : Math.min(this.#unreleased, held);
    return held > GROWTH * this.#unreleased;
  }

  // Returns true if there may be new collectable objects, and `bytes` don't fit into resident memory.
  #mayBenefit(bytes: number): boolean {
    const { core, at } = this.#segment;
    return this.#changes !== this.#gc.changes && core.plasmid_await_resident(at, bytes, 0) === 0;
  }

  // Yields the milliseconds left for as long as a write should wait for other processes. The caller stops if it fits.
  *#waits(bytes: number): Generator<number, void> {
    this.#changes = this.#gc.changes;
    const held = this.#gc.bytesHeld(HeldBy.ELSEWHERE);
    this.#kept = Math.min(this.#kept, held);
    // Readers need time to move on from the previous version, so one object of this size is no reason to wait.
    if (held < GROWTH * Math.max(this.#gc.budget, bytes, this.#kept)) return;
    const roundMs = Math.min(this.#maxWaitMs, (WAIT_MS_PER_MIB * bytes) / MIB);
    for (let round = 0; round < MAX_ROUNDS; round++) {
      const before = this.#gc.changes;
      for (const deadline = now() + roundMs; now() < deadline;) yield Math.max(1, Math.ceil(deadline - now()));
      // The counter also changes when one of an object's holders releases it.
      this.#gc.pollSoon();
      if (this.#gc.changes === before) break;
    }
    this.#kept = this.#gc.bytesHeld(HeldBy.ELSEWHERE);
  }
}
