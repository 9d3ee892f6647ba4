import type { ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { attachmentOf, gateOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { isPending, isStored } from "../protocol/arguments.ts";
import { WIDEN_MS } from "../timeouts.ts";

/** Limits the store space that the arguments of a caller's unfinished calls take, so that their results fit. */
export class ByteWindow {
  /** The unfinished calls. Small calls are added up to 1/1024 of the store, and the last one stands for all. */
  sent: { readonly args: ObjectRef; readonly result: ObjectRef; readonly bytes: number; readonly calls: number }[] = [];
  /** Whether only `widen` has admitted the last call. See `JobOptions.isSurplus`. */
  isSurplus = false;
  #smallBytes = 0;
  #smallCalls = 0;
  #widenedBytes = 0;
  #changedAt = 0;
  readonly capacity: number;

  constructor(readonly store: Store) {
    this.capacity = attachmentOf(store).segment.capacityMiB * 2 ** 20;
  }

  /** Whether a call may be sent now. A lone call always may. `concurrency` is how many can run at once. */
  admits(bytes: number, concurrency: number): boolean {
    if (this.#smallBytes + bytes < this.capacity / 1024 || this.prune() === 0) return true;
    const { total, free, own } = this.#measure();
    this.isSurplus = false;
    // It fails, or goes to disk.
    if (bytes > total) return true;
    // It can start at once, and a running call gives up its arguments if its result needs their space.
    if (this.sent.length < concurrency && bytes <= free - total / 4) return true;
    // The share shrinks as the store fills, so any number of callers leave room without knowing of each other.
    const share = (free * free) / total / 4;
    this.isSurplus = own + bytes > Math.max(share, this.sent.length < 2 * concurrency ? total / 3 : 0);
    return !this.isSurplus || own + bytes <= this.#widenedBytes;
  }

  add(args: ObjectRef, result: ObjectRef, size: number): void {
    if (size === 0) return;
    this.#smallBytes += size;
    this.#smallCalls++;
    if (this.#smallBytes < this.capacity / 1024) return;
    const [refs, bytes, calls] = [refsOf(this.store), this.#smallBytes, this.#smallCalls];
    if (this.sent.length === 0) this.#changedAt = now();
    this.sent.push({ args: refs.borrow(args), result: refs.borrow(result), bytes, calls });
    this.#smallBytes = this.#smallCalls = 0;
  }

  /** Forgets the finished calls, and returns how many are left. */
  prune(): number {
    const { sent } = this;
    this.sent = gateOf(this.store).ifUnlocked(store => sent.filter(({ result }) => isPending(store, result))) ?? sent;
    if (this.sent.length === sent.length) return sent.length;
    this.#changedAt = now();
    this.#widenedBytes = this.sent.length === 0 ? 0 : Math.min(this.#widenedBytes, this.capacity / 3);
    this.isSurplus = false;
    return this.sent.length;
  }

  /**
   * Raises the limit the longer no call finishes, because the sent calls may be waiting for held ones. If some of them
   * have not even started, they are more likely just slow, and half of the room stays free.
   */
  widen(haveAllStarted: boolean, nextBytes: number): void {
    const { total, free, own } = this.#measure();
    const ms = now() - this.#changedAt;
    const [max, halfMs] = haveAllStarted ? [total, WIDEN_MS.started] : [(free + own) / 2, WIDEN_MS.queued];
    const oneStep = own + Math.max(nextBytes, free / 4);
    this.#widenedBytes = Math.max(this.#widenedBytes, Math.min(oneStep, (max * ms) / (ms + halfMs)));
  }

  #measure(): { total: number; free: number; own: number } {
    const stats = gateOf(this.store).ifUnlocked(store => store.stats());
    const { capacity = this.capacity, used = capacity, maxObjects = 1 } = stats ?? {};
    let own = 0;
    // A call whose arguments have left the store still takes two entries of the object table.
    for (const { args, bytes, calls } of this.sent)
      own += !stats || isStored(this.store, args) ? bytes : Math.min(bytes, (2 * calls * capacity) / maxObjects);
    return { total: capacity, free: capacity - used, own };
  }
}
