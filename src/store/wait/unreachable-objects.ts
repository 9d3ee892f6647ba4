import type { Governor } from "../../gc/governor.ts";
import { GROWTH, MIN_BUDGET } from "../../gc/policy.ts";
import { Code, ItemFlag } from "../../native/code.ts";
import type { RefId } from "../../native/ref-id.ts";
import type { Segment } from "../../native/segment.ts";
import { sharing } from "../../native/unshared-ids.ts";

/** Smaller objects stay until they are evicted. */
const MIN_REUSED_BYTES = 1 << 18;
/** The share of the budget that is written between two scans, which visit every candidate. */
const SCAN_SHARE = 1 / 8;
/** Refs that survive a young collection are usually in use, so only this much of them justifies a full one. */
const FULL_COLLECTION_BYTES = 128 << 20;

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
  /** The size of the candidates that were added since the last scan, or that it found unreachable or held. */
  #addedBytes = 0;
  #unreachableBytes = 0;
  #heldBytes = 0;
  /** The size of the candidates that were still held after the last collection, and after the last full one. */
  #keptBytes = 0;
  #usedBytes = 0;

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

  /** Removes the unreachable objects if they exceed the budget, and a write of `bytes` would take new pages. */
  removeBefore(bytes: number): void {
    if (this.#addedBytes === 0) return;
    const budget = Math.max(MIN_BUDGET, this.#gc.budget);
    const { core, at, capacityMiB } = this.#segment;
    const fullAt = Math.max(
      Math.min(FULL_COLLECTION_BYTES, (capacityMiB * 2 ** 20) / 2),
      this.#usedBytes + budget,
      GROWTH * this.#usedBytes,
    );
    const garbage = this.#addedBytes + this.#unreachableBytes;
    if ((garbage < budget && garbage + this.#heldBytes < fullAt) || this.#addedBytes < budget * SCAN_SHARE) return;
    if (core.plasmid_await_resident(at, bytes, 0) !== 0) {
      // Keep the list short while writes need no new pages.
      if (this.#addedBytes > capacityMiB * 2 ** 20) this.#scan();
      return;
    }
    if (this.#remove(budget)) return;
    // Refs that were dropped hold their objects until they are collected.
    const mayNeedFull = this.#heldBytes >= fullAt;
    const youngAt = Math.max(this.#keptBytes + budget - this.#unreachableBytes, GROWTH * this.#keptBytes);
    const isLarge = this.#heldBytes + this.#unreachableBytes >= fullAt && this.#keptBytes < fullAt;
    if (!(this.#heldBytes >= youngAt || isLarge) || !this.#gc.collectRefs()) return;
    this.#remove(budget / GROWTH);
    // Each young collection promotes the refs that are in use just then, so they pile up even if it releases the others.
    const held = { bytes: this.#heldBytes, young: fullAt, full: this.#usedBytes };
    if (mayNeedFull && this.#heldBytes >= fullAt / GROWTH && this.#gc.collectRefs(held)) {
      this.#remove(budget / GROWTH);
      this.#usedBytes = this.#heldBytes;
    }
    this.#keptBytes = this.#heldBytes;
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
    this.#addedBytes = this.#heldBytes = this.#unreachableBytes = 0;
    this.#candidates = this.#candidates.filter(candidate => {
      const code = isLocked ? Code.LOCK_TIMEOUT : this.#call(candidate, false);
      isLocked = code === Code.LOCK_TIMEOUT;
      if (code === 0) this.#heldBytes += candidate.bytes;
      else if (code === 1) {
        this.#unreachableBytes += candidate.bytes;
        unreachable.push(candidate);
      }
      return code >= 0 || isLocked;
    });
    this.#keptBytes = Math.min(this.#keptBytes, this.#heldBytes);
    this.#usedBytes = Math.min(this.#usedBytes, this.#heldBytes);
    return unreachable;
  }

  #call({ slot, a, b, c, d, events }: Candidate, removes: boolean): number {
    return this.#segment.core.plasmid_unreachable(this.#segment.at, slot, a, b, c, d, events, +removes);
  }
}
