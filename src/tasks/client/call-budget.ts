import { timeouts } from "../../base/timeouts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { attachmentOf, gateOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { isPending } from "../protocol/arguments.ts";
import { BUDGET_SHARE } from "../protocol/budget.ts";

/** Bounds the list of sent calls, which each check reads. */
const MAX_GROUPS = 1024;

/** Keeps the arguments of a caller's unfinished calls within its budget. */
export class ByteWindow {
  /** The unfinished calls. Small calls are grouped, and the last one stands for all. */
  sent: { readonly result: ObjectRef; readonly bytes: number }[] = [];
  #groupBytes = 0;
  #widenedBytes = 0;
  #changedAt = 0;
  readonly capacity: number;

  constructor(readonly store: Store) {
    this.capacity = attachmentOf(store).segment.capacityMiB * 2 ** 20;
  }

  /** Whether a call may be sent now. A lone call always may. `concurrency` is how many can run at once. */
  admits(bytes: number, concurrency: number): boolean {
    if (this.#groupBytes + bytes < this.capacity / MAX_GROUPS || this.prune() === 0) return true;
    const { capacity = this.capacity, used = capacity } = gateOf(this.store).ifUnlocked(store => store.stats()) ?? {};
    const free = capacity - used;
    // A call that exceeds the store goes to disk, or fails. One that can start at once only has to leave a budget free.
    if (bytes > capacity || (this.sent.length < concurrency && bytes <= free - BUDGET_SHARE * capacity)) return true;
    // The budget shrinks as the store fills, so that callers leave room without knowing of each other. The calls that
    // keep the workers busy get all of it, because the store may be full of evictable objects.
    const own = this.#sentBytes;
    const room = this.sent.length < 2 * concurrency ? capacity : free + own;
    return own + bytes <= Math.max(BUDGET_SHARE * room, this.#widenedBytes);
  }

  add(result: ObjectRef, bytes: number): void {
    this.#groupBytes += bytes;
    if (this.#groupBytes < this.capacity / MAX_GROUPS) return;
    if (this.sent.length === 0) this.#changedAt = now();
    this.sent.push({ result: refsOf(this.store).borrow(result), bytes: this.#groupBytes });
    this.#groupBytes = 0;
  }

  /** Forgets the finished calls, and returns how many are left. */
  prune(): number {
    const { sent } = this;
    this.sent = gateOf(this.store).ifUnlocked(store => sent.filter(({ result }) => isPending(store, result))) ?? sent;
    if (this.sent.length === sent.length) return sent.length;
    this.#changedAt = now();
    this.#widenedBytes = 0;
    return this.sent.length;
  }

  /** Whether no call has finished for a while. The sent calls may then be waiting for held ones. */
  get isStalled(): boolean {
    return now() - this.#changedAt >= timeouts.stalledCallsMs;
  }

  /** Admits as much again as has been sent, and at least the next call, until a call finishes. */
  widen(nextBytes: number): void {
    this.#widenedBytes = this.#sentBytes + Math.max(this.#sentBytes, nextBytes);
    this.#changedAt = now();
  }

  get #sentBytes(): number {
    return this.sent.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}
