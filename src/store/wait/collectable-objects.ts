import { now, startTimeout, type Timeout } from "../../base/clock.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { objectInfoOf } from "../admin/object-info.ts";
import { BLOCKED_LOOP_MS, LAZY_COLLECTION_DELAY_MS } from "../timeouts.ts";

/** From this many collectable bytes on, collecting them is cheaper than touching as many new pages. */
export const URGENT_BYTES = 2 ** 24;
/** After an attempt that left objects behind, the next urgent one needs this many times their size. */
export const GROWTH = 1.5;

// The pause after a collection or a scan is a multiple of its cost, which bounds their share of the thread's time.
const CHEAP_COLLECTION_MS = 50;
const MAX_URGENT_PAUSE = 10;
const MIN_LAZY_PAUSE = 50;
const MAX_LAZY_PAUSE = 1000;
const SCAN_PAUSE = 20;

/** Limits the share of time that one kind of collection takes. */
class Pace {
  /** When the last collection ended, and its cost. */
  #at = -Infinity;
  #costMs = 0;

  get isCheap(): boolean {
    return this.#costMs < CHEAP_COLLECTION_MS;
  }

  /** Returns the time at which `pause` times the last collection's cost has passed since its end. */
  after(pause: number): number {
    return this.#at + pause * this.#costMs;
  }

  /** When the next urgent collection may start. The pause grows with the cost, so that a slow one has no cliff. */
  get urgentAt(): number {
    return this.after(Math.min(Math.max(1, this.#costMs / CHEAP_COLLECTION_MS), MAX_URGENT_PAUSE));
  }

  run(collect: () => void): void {
    const begin = now();
    const usage = process.cpuUsage();
    collect();
    const { user, system } = process.cpuUsage(usage);
    this.#at = now();
    // On a busy machine, even a cheap collection can take long, so judge it by its processor time.
    this.#costMs = Math.min(this.#at - begin, (user + system) / 1000);
  }
}

// All stores of a thread share these, because they share its heap.
const young = new Pace();
const full = new Pace();

export interface Collector {
  collectYoung(): number;
  collect(): number;
}

/**
 * Collects garbage when this process holds *collectable* objects: replaced versions, task results and freed objects,
 * whose memory is released with their last ref or view. The engine doesn't know that, and may not collect for a long
 * time, or at all while the thread is idle. The application may also still use them, so retries back off.
 */
export class CollectableObjects {
  readonly #segment: Segment;
  readonly #collector: Collector;
  #changes = 0;
  /** Bytes that survived the last collection. */
  #kept = 0;
  /** The part of `#kept` that survived for the first time. It gets one prompt retry, marked by `#isRetry`. */
  #newlyKept = 0;
  #isRetry = false;
  /** The last argument of `expectVersion`, until the timer fires. */
  #version: ObjectRef | undefined;
  #lazyPause = MIN_LAZY_PAUSE;
  /** Earliest time for a collection that is not urgent; Infinity while this process holds nothing collectable. */
  #lazyAt = Infinity;
  #nextScanAt = -Infinity;
  /** When to check again; Infinity if there is no reason to. */
  #dueAt = Infinity;
  #timer: Timeout | undefined;
  #timerAt = Infinity;

  constructor(segment: Segment, collector: Collector) {
    this.#segment = segment;
    this.#collector = collector;
  }

  /** A counter that differs between two polls if any object of the store may have become collectable in between. */
  get changes(): number {
    return this.#changes;
  }

  /** Returns the size of the collectable objects that this process holds, or that others do; 0 after a close. */
  bytesHeld(where: "here" | "elsewhere"): number {
    return Math.max(0, this.#segment.core.plasmid_collectable(this.#segment.at, where === "here" ? 1 : 0)) * 1024;
  }

  /** Collects now if that is due. */
  poll(): void {
    this.#readChanges();
    if (this.#dueAt === Infinity) return;
    if (now() >= this.#dueAt) this.#check();
    this.#startTimer();
  }

  /** Like `poll`, but from a timer, when the application has handled the current event and dropped what it replaces. */
  pollSoon(): void {
    this.#readChanges();
    this.#startTimer();
  }

  /** Like `pollSoon`, but collects now if the event loop gets no turn. For calls that take microseconds anyway. */
  pollIfBlocked(): void {
    this.#readChanges();
    if (this.#dueAt === Infinity) return;
    if (now() >= this.#timerAt + BLOCKED_LOOP_MS) this.poll();
    else this.#startTimer();
  }

  /** Call when the application is about to receive a name's new version, which probably makes garbage of about its size. */
  expectVersion(version: ObjectRef): void {
    this.#version = version;
    this.#checkSoon();
  }

  /** Call when the application receives a large value. It may replace one that survived the last collection. */
  afterRead(): void {
    if (this.#newlyKept === 0) return;
    this.#kept = Math.max(0, this.#kept - this.#newlyKept);
    this.#newlyKept = 0;
    this.#isRetry = true;
    this.#checkSoon();
  }

  /** Runs an urgent collection without its pause, if that is cheap. */
  collectIfCheap(): void {
    if (young.isCheap && this.#isUrgent(this.bytesHeld("here"))) this.#collect(true);
  }

  #checkSoon(): void {
    this.#dueAt = Math.min(this.#dueAt, this.#nextScanAt);
    this.#startTimer();
  }

  #readChanges(): void {
    const changes = this.#segment.core.plasmid_collectable_changes(this.#segment.at);
    if (changes === this.#changes) return;
    this.#changes = changes;
    this.#dueAt = Math.min(this.#dueAt, this.#nextScanAt);
  }

  #startTimer(): void {
    const time = now();
    const at = Math.max(this.#dueAt, time);
    if (at >= this.#timerAt) return;
    this.#timer?.cancel();
    this.#timerAt = at;
    this.#timer = CollectableObjects.#startWeakTimer(new WeakRef(this), at - time);
  }

  // Starts a timer that keeps neither the process nor a dropped store alive.
  static #startWeakTimer(target: WeakRef<CollectableObjects>, ms: number): Timeout {
    const timer = startTimeout(() => {
      const objects = target.deref();
      if (objects !== undefined) objects.#onTimer();
    }, ms);
    timer.unref();
    return timer;
  }

  #onTimer(): void {
    const version = this.#version;
    this.#version = undefined;
    this.#timerAt = Infinity;
    if (version !== undefined && this.#kept > 0) {
      this.#kept = Math.max(0, this.#kept - this.#sizeOf(version));
      this.#dueAt = Math.min(this.#dueAt, this.#nextScanAt);
    }
    this.poll();
  }

  // Returns the object's size in the heap, or 0 if it is gone or the store is closed, destroyed or locked.
  #sizeOf(ref: ObjectRef): number {
    try {
      return objectInfoOf(this.#segment, ref)?.extent ?? 0;
    } catch {
      return 0;
    }
  }

  #check(): void {
    const begin = now();
    const bytes = this.bytesHeld("here");
    this.#nextScanAt = begin + SCAN_PAUSE * (now() - begin);
    if (bytes !== this.#kept) this.#lazyPause = MIN_LAZY_PAUSE;
    this.#kept = Math.min(this.#kept, bytes);
    // The engine often collects soon anyway, so the delay starts when the objects are first seen.
    this.#lazyAt = bytes === 0 ? Infinity : Math.min(this.#lazyAt, begin + LAZY_COLLECTION_DELAY_MS);
    const isUrgent = this.#isUrgent(bytes);
    this.#dueAt = isUrgent ? urgentDueAt() : this.#lazyDueAt();
    if (begin < this.#dueAt) return;
    this.#collect(isUrgent);
    this.#lazyAt = this.#kept === 0 ? Infinity : now() + LAZY_COLLECTION_DELAY_MS;
    this.#lazyPause = this.#kept < bytes ? MIN_LAZY_PAUSE : Math.min(2 * this.#lazyPause, MAX_LAZY_PAUSE);
    this.#dueAt = this.#lazyDueAt();
  }

  #isUrgent(bytes: number): boolean {
    return bytes >= Math.max(this.#kept + URGENT_BYTES, GROWTH * this.#kept);
  }

  #lazyDueAt(): number {
    return Math.max(this.#lazyAt, young.after(this.#lazyPause), full.after(this.#lazyPause));
  }

  // Collects the young generation, and everything if that is not enough and the time can be spared.
  #collect(isUrgent: boolean): void {
    young.run(() => this.#collector.collectYoung());
    let kept = this.bytesHeld("here");
    if (isUrgent ? this.#isUrgent(kept) && (full.isCheap || now() >= full.urgentAt) : kept > 0) {
      full.run(() => this.#collector.collect());
      kept = this.bytesHeld("here");
    }
    this.#newlyKept = this.#isRetry ? 0 : Math.max(0, kept - this.#kept);
    this.#isRetry = false;
    this.#kept = kept;
  }
}

function urgentDueAt(): number {
  return Math.max(young.urgentAt, full.isCheap ? full.urgentAt : -Infinity);
}
