import { type StoreError, StoreFullError, TableFullError } from "../../base/errors.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import type { Governor } from "../../gc/governor.ts";
import { Code, Shortage } from "../../native/code.ts";
import { isOutOfSpace } from "../../native/failure.ts";
import type { Segment } from "../../native/segment.ts";
import { now } from "../../runtime/time/clock.ts";
import { holderRows, holdersOf } from "../admin/holders.ts";
import { statsOf } from "../admin/stats.ts";
import { defaultPrivateViews } from "../options.ts";
import { SPACE_POLL_MS } from "../timeouts.ts";
import { describeNames } from "./named-objects.ts";

/** The share of a full store that pins must hold for its error to list the names. */
const PINNED_SHARE = 1 / 4;

interface Steps {
  readonly collects?: "shortage" | "waiter" | undefined;
  /** When the wait began. */
  readonly since?: number;
  /** Default: once the wait has given other processes time to collect garbage. */
  readonly endsWeakPins?: boolean | undefined;
}

/** The steps that reclaim space without waiting for another process, and the error that says why they did not suffice. */
export class ReclaimSteps {
  readonly #segment: Segment;
  readonly #gc: Governor;
  #privateViews: number | undefined;
  // For error messages: the limit that stopped views from being moved to private memory, or "" if none did.
  #privateLimit = "";
  // Result of the last spill pass, and its error if it failed.
  #spillCode = 0;
  #spillFailure: StoreError | undefined;
  /** The core's explanation of why the last spill failed; empty if it succeeded. */
  #spillReason = "";

  constructor(segment: Segment, gc: Governor, privateViews: number | undefined) {
    this.#segment = segment;
    this.#gc = gc;
    this.#privateViews = privateViews;
  }

  /** Runs the steps for as long as `attempt` fails. `code` is its last result, and `needed` the heap space that it takes. */
  run(attempt: () => number, code: number, needed: number, steps: Steps = {}): number {
    const { collects, since, endsWeakPins = since !== undefined && now() - since >= SPACE_POLL_MS } = steps;
    let last = code;
    if (collects !== undefined && isOutOfSpace(last)) last = this.#gc.retry(collects, attempt, last, since);
    for (;;) {
      last = this.#privatize(attempt, this.spill(attempt, last, needed));
      if (!endsWeakPins || !isOutOfSpace(last) || !this.#endWeakPins(last)) return last;
      last = attempt();
    }
  }

  /** Like `run`, for a poll of an asynchronous wait. Only its first run always collects garbage, because polls are frequent. */
  runInPoll(attempt: () => number, code: number, needed: number, since: number, isFirst: boolean): number {
    const collects = isFirst || now() - this.#gc.at >= SPACE_POLL_MS ? "waiter" : undefined;
    return this.run(attempt, code, needed, { collects, since });
  }

  /**
   * Whether space can appear without a wake-up, and must be polled for. That is so when the file system or spill disk
   * is full, because unrelated processes may free space there.
   */
  isUnannounced(code: number): boolean {
    const isDiskFull = this.#spillCode < 0 && this.#spillCode !== Code.SPILL_LIMIT;
    return code === Code.NO_SPACE || (code === Code.STORE_FULL && isDiskFull);
  }

  // Drops a batch of the pins that `JSON.stringify(ref)` left in a store of 0.8 or earlier. Returns false if none would help.
  #endWeakPins(code: number): boolean {
    const end = (shortage: number) => this.#segment.core.plasmid_end_weak_pins(this.#segment.at, shortage) > 0;
    if (code === Code.TABLE_FULL) return end(Shortage.SLOTS);
    if (code === Code.SPILL_LIMIT) return end(Shortage.DISK);
    const isDiskFull = this.#spillCode === Code.SPILL_LIMIT || this.#spillCode === Code.SPILL;
    return end(Shortage.MEMORY) || (isDiskFull && end(Shortage.DISK));
  }

  // Moves views to private memory in batches and retries, until that frees nothing more.
  #privatize(attempt: () => number, code: number): number {
    const { core, at } = this.#segment;
    let last = code;
    this.#privateLimit = "";
    while (last === Code.STORE_FULL || last === Code.NO_SPACE) {
      // Computed only now, because it reads several files.
      this.#privateViews ??= defaultPrivateViews();
      const freed = core.plasmid_privatize(at, this.#privateViews);
      if (freed === Code.NO_MEMORY) this.#privateLimit = String(core.plasmid_detail());
      if (freed <= 0) return last;
      last = attempt();
    }
    return last;
  }

  /** Spills objects in batches and retries, until that frees nothing more. */
  spill(attempt: () => number, code: number, needed: number): number {
    const { core, at } = this.#segment;
    let last = code;
    while (last === Code.STORE_FULL || last === Code.NO_SPACE) {
      const freed = core.plasmid_spill(at, needed);
      if (freed === Code.LOCK_TIMEOUT) return freed;
      this.#spillCode = freed;
      this.#spillReason = freed < 0 ? String(core.plasmid_detail()) : "";
      this.#spillFailure = freed < 0 ? this.#segment.failure(freed) : undefined;
      if (freed <= 0) return last;
      last = attempt();
    }
    return last;
  }

  /** Returns the error for a write of `bytes` that still fails with `code`. */
  error(code: number, bytes: number): Error {
    const failed = code === Code.SPILL_LIMIT ? undefined : this.#spillFailure;
    if (failed !== undefined && this.#spillCode !== Code.SPILL_LIMIT) return failed;
    if (code === Code.NO_SPACE) return this.#segment.failure(code);
    const { name } = this.#segment;
    const rows = holderRows(this.#segment);
    const { largest, quota, charged, capacity, used, maxObjects } = statsOf(this.#segment);
    // The leases of the first row are the pinned objects.
    const pinned = rows[0]!.leased;
    if (code === Code.TABLE_FULL) {
      const names = pinned.count >= maxObjects * PINNED_SHARE ? describeNames(this.#segment, "count") : "";
      const what = `the store's object table is full: its limit is ${maxObjects} objects (maxObjects)`;
      return new TableFullError(what, { store: name }, holdersOf(rows), names);
    }
    // The drafts of the first row are the evictable objects.
    const available = capacity - used + rows[0]!.draft.bytes;
    // With a quota or a full disk, only the core's detail message says which limit was hit.
    const detailed = quota > 0 || code === Code.SPILL_LIMIT;
    const reason = detailed
      ? String(this.#segment.core.plasmid_detail())
      : `the store is full (capacity ${formatBytes(capacity)}${fragmentation(bytes, capacity, available, largest)})`;
    const spilled = failed === undefined ? "" : `, and nothing more can be spilled (${this.#spillReason})`;
    const names = pinned.bytes >= (quota || capacity) * PINNED_SHARE ? describeNames(this.#segment, "bytes") : "";
    const what = `${reason}${spilled}${this.#privateLimit && `; ${this.#privateLimit} (option privateViews)`}`;
    const share = quota > 0 ? { quota, charged } : undefined;
    return new StoreFullError(what, { store: name }, bytes, largest, holdersOf(rows), share, names);
  }
}

/** Large objects start and end at page boundaries, so an extent may have to be this much larger than its object. */
const MAX_PADDING = 2 * 4096;

/** Explains that `bytes` would fit if the free and evictable space were contiguous. Otherwise empty. */
function fragmentation(bytes: number, capacity: number, available: number, largest: number): string {
  const needed = bytes + MAX_PADDING;
  if (bytes === 0 || available < needed || largest >= needed) return "";
  // The space that a resize adds is contiguous. The extra MiB covers the padding for any page size.
  const enough = Math.ceil((capacity + bytes) / 2 ** 20) + 1;
  return `; ${formatBytes(available)} is available but fragmented, and a capacity of "${enough}MiB" would be enough`;
}
