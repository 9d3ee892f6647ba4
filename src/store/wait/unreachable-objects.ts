import type { Governor } from "../../gc/governor.ts";
import { type Generation, GROWTH, MIN_BUDGET, refsLimitOf } from "../../gc/policy.ts";
import { Code, ItemFlag } from "../../native/code.ts";
import type { RefId } from "../../native/ref-id.ts";
import type { Segment } from "../../native/segment.ts";
import { sharing } from "../../native/unshared-ids.ts";

/** Smaller objects stay until they are evicted. */
const MIN_REUSED_BYTES = 1 << 18;
/** The share of the budget that is written between two scans, which visit every candidate. */
const SCAN_SHARE = 1 / 8;

interface Candidate extends RefId {
  readonly bytes: number;
  /** The store's count of events before the object was created. */
  readonly events: number;
}

/**
 * Removes the large objects of this Store that nobody can reach, so that later puts reuse their memory. The core knows
 * whether any process has called `shareId` for one.
 */
export class UnreachableObjects {
  readonly #segment: Segment;
  readonly #gc: Governor;
  #candidates: Candidate[] = [];
  /** The size of the candidates that were added since the last scan, or that it found unreachable. */
  #addedBytes = 0;
  #unreachableBytes = 0;
  /** The candidates that it found held, and those that were still held after each kind of collection. */
  readonly #held = { bytes: 0, young: 0, full: 0, capacity: 0, budget: 0 };

  constructor(segment: Segment, gc: Governor) {
    this.#segment = segment;
    this.#gc = gc;
    sharing.core = segment.core;
  }

  /** Returns the `ItemFlag` with which to create an unnamed object of this size. */
  static flagFor(bytes: number): number {
    return bytes < MIN_REUSED_BYTES ? 0 : ItemFlag.UNSHARED;
  }

  /** Read this before creating an object of this size, and pass it to `add`. */
  eventsBefore(bytes: number): number {
    return bytes < MIN_REUSED_BYTES ? -1 : this.#segment.core.plasmid_event_count(this.#segment.at);
  }

  /** Call with a new, unnamed object. */
  add({ slot, a, b, c, d }: RefId, bytes: number, events: number): void {
    if (events < 0 || bytes < MIN_REUSED_BYTES) return;
    this.#candidates.push({ slot, a, b, c, d, bytes, events });
    this.#addedBytes += bytes;
  }

  /**
   * Keeps all processes from removing unshared objects, until the returned function is called. It subscribes to no kind of
   * event, which has that effect because events pass ids on. If no subscription is left, the store has subscribers already.
   */
  suspend(): () => void {
    const { core, at } = this.#segment;
    const number = this.#segment.checkLock(core.plasmid_subscribe(at, 0, 0));
    return () => void (number >= 0 && core.plasmid_unsubscribe(at, number));
  }

  /** Removes the unreachable objects if they exceed the budget, and a write of `bytes` would take new pages. */
  removeBefore(bytes: number): void {
    if (this.#addedBytes === 0) return;
    const { core, at, capacityMiB } = this.#segment;
    const held = this.#held;
    // Objects are first held by garbage and then unreachable, so each state gets half of the budget.
    const budget = Math.max(MIN_BUDGET, this.#gc.budget / 2);
    held.budget = budget;
    held.capacity = capacityMiB * 2 ** 20;
    const garbage = this.#addedBytes + this.#unreachableBytes;
    if (garbage < budget && garbage + held.bytes < refsLimitOf(held)) return;
    if (this.#addedBytes < budget * SCAN_SHARE) return;
    if (core.plasmid_await_resident(at, bytes, 0) !== 0) {
      // Keep the list short while writes need no new pages.
      if (this.#addedBytes > held.capacity) this.#scan();
      return;
    }
    if (this.#remove(budget)) return;
    // Refs that were dropped hold their objects until they are collected.
    const unshared = { unreachable: this.#unreachableBytes, heldBefore: held.bytes };
    const collect = (generation: Generation) => {
      const hasRun = this.#gc.collectRefs(generation, { held, unshared });
      if (hasRun) this.#remove(budget / GROWTH);
      return hasRun;
    };
    if (!collect("young")) return;
    // The rest may be views in workers, which cannot tell that they are garbage until this process has dropped its refs.
    if (held.bytes >= budget / GROWTH) this.#gc.hintOthers();
    if (collect("full")) held.full = held.bytes;
    held.young = held.bytes;
  }

  // Removes the unreachable objects if they have at least this size, and returns whether they had.
  #remove(minBytes: number): boolean {
    const unreachable = this.#scan();
    if (this.#unreachableBytes < minBytes) return false;
    this.#unreachableBytes = 0;
    for (const candidate of unreachable) this.#call(candidate, true);
    return true;
  }

  // Forgets the candidates that are gone or shared, and returns those that are unreachable.
  #scan(): Candidate[] {
    const unreachable: Candidate[] = [];
    let isLocked = false;
    const held = this.#held;
    this.#addedBytes = held.bytes = this.#unreachableBytes = 0;
    this.#candidates = this.#candidates.filter(candidate => {
      const code = isLocked ? Code.LOCK_TIMEOUT : this.#call(candidate, false);
      isLocked = code === Code.LOCK_TIMEOUT;
      if (code === 0) held.bytes += candidate.bytes;
      else if (code === 1) {
        this.#unreachableBytes += candidate.bytes;
        unreachable.push(candidate);
      }
      return code >= 0 || isLocked;
    });
    held.young = Math.min(held.young, held.bytes);
    held.full = Math.min(held.full, held.bytes);
    return unreachable;
  }

  #call({ slot, a, b, c, d, events }: Candidate, removes: boolean): number {
    return this.#segment.core.plasmid_unreachable(this.#segment.at, slot, a, b, c, d, events, +removes);
  }
}
