import { HeldBy } from "../native/code.ts";
import type { Segment } from "../native/segment.ts";
import {
  IS_DELAYED_BY_VIEWS,
  releaseKeptObjects,
  type Weak,
  weakRef,
  YOUNG_CLEARS_WEAK_REFS,
} from "../runtime/collector/collector.ts";
import { GUARDS_IO } from "../runtime/core/ffi.ts";
import { inNextTurn, now, startTimeout, type Timeout } from "../runtime/time/clock.ts";
import { Frames, MIN_FRAME_BYTES } from "./frames.ts";
import {
  BATCH_SHARE,
  budgetOf,
  type Cause,
  decide,
  type GcMode,
  type Generation,
  GROWTH,
  MIN_BUDGET,
  MIN_LARGE_BYTES,
  type Situation,
  skipsYoung,
} from "./policy.ts";
import { collect, delayEngine, isEngineDelayed, isHeapSmall, lastRuns, NO_RUN, register } from "./thread.ts";

const GENERATIONS = ["young", "full"] as const;
/** After a search for collectable objects, wait this many times its duration. */
const SCAN_PAUSE = 20;
/** New collectable objects of this Store are checked in batches of at least this size, and this share of the others. */
const MIN_BATCH_BYTES = 2 ** 20;
const BATCHES = 16;
/** If the timer is overdue by this much, the event loop is assumed to be blocked, and store calls poll instead. */
const BLOCKED_LOOP_MS = 5;
const STREAM_POLL_MS = 1000;

/**
 * Reports the state of one Store to the policy, and runs the collections that it allows. Objects without a name or
 * pin, and freed ones, are *collectable*: their memory is released with their last ref or view.
 */
export class Governor {
  readonly mode: GcMode;
  readonly close: () => void;
  /** Called when another process requests a collection. */
  onRequest: (isHint: boolean) => void = () => undefined;
  /** Differs between two polls if any object of the store may have become collectable in between. */
  changes = 0;
  readonly frames = new Frames();
  readonly #segment: Segment;
  /** The large objects that got a view since the last collection, and their size. */
  readonly #viewed = new Set<number>();
  #viewedBytes = 0;
  /** The same size when it was last compared with the budget. */
  #checkedBytes = 0;
  #isCheckDue = false;
  /** The core counts no change for a new object. This Store counts one for each batch of its own, and sums the next. */
  #ownChanges = 0;
  #ownBytes = 0;
  /** Tracked per store, so that one full store can't use up the GC budget and make puts into another store fail. */
  readonly #last = { young: NO_RUN, full: NO_RUN };
  #failedLastResort = NO_RUN;
  #shortages = 0;
  #futileYoung = 0;
  #hasYoungHelped = false;
  readonly #held = { bytes: 0, young: 0, full: 0, capacity: 0, budget: 0 };
  #heldSince = 0;
  #futileFull = 0;
  /** Objects that survive a full GC get one early retry, which becomes "pending" at the next read of a large value. */
  #retry: "none" | "after-read" | "pending" = "none";
  #nextScanAt = -Infinity;
  #dueAt = Infinity;
  #timer: Timeout | undefined;
  #timerAt = Infinity;

  constructor(segment: Segment, mode: GcMode) {
    this.#segment = segment;
    this.mode = mode;
    this.close = register(segment, mode);
    // In mode "never", the engine must count views itself to release dropped ones. In-process stores return copies.
    segment.hidesViews = !IS_DELAYED_BY_VIEWS && mode !== "never" && segment.core.host === undefined;
    if (mode === "auto" && segment.core.host === undefined) segment.onView = (key, bytes) => this.#onView(key, bytes);
  }

  /** How many bytes of the store may be garbage; see `budgetOf`. */
  get budget(): number {
    // An in-process store never returns memory, so a stream gets no larger budget there.
    if (this.#segment.core.host !== undefined) return budgetOf(0, this.#capacity, 0);
    return this.frames.budget(this.#capacity);
  }

  get #capacity(): number {
    return Math.max(1, this.#segment.capacityMiB) * 2 ** 20;
  }

  /** When the last collection for this store ended. */
  get at(): number {
    return Math.max(this.#last.young.endedAt, this.#last.full.endedAt);
  }

  /** Returns the size of the collectable objects whose holders match `heldBy`; 0 after a close. */
  bytesHeld(heldBy: number): number {
    return Math.max(0, this.#segment.core.plasmid_collectable(this.#segment.at, heldBy)) * 1024;
  }

  /** Repeats `attempt`, which has failed with `code`, after each collection that is allowed. Returns its last code. */
  retry(cause: Cause, attempt: () => number, code: number, since?: number): number {
    const isFullsTurn = cause === "shortage" && skipsYoung(++this.#shortages);
    // V8 promotes a view only after two young GCs, so with a large heap, defer the full GC until a young one fails.
    const startsFull = isFullsTurn && (IS_DELAYED_BY_VIEWS || isHeapSmall());
    if (startsFull) this.#futileYoung = 0;
    const last = cause === "last-resort" ? { ...this.#last, full: this.#failedLastResort } : this.#last;
    const begin = now();
    let result = code;
    for (const generation of GENERATIONS) {
      if (!this.#collectIfDue(generation, cause, { last, since, skipsYoung: startsFull, futile: this.#futileYoung }))
        continue;
      this.#segment.check(this.#segment.core.plasmid_drain(this.#segment.at));
      result = attempt();
      if (generation === "young") this.#futileYoung = result < 0 ? this.#futileYoung + 1 : 0;
      if (result >= 0) break;
      if (cause === "last-resort") this.#failedLastResort = { endedAt: now(), costMs: now() - begin };
    }
    return result;
  }

  /** Releases the refs that the application has dropped recently, if the mode allows a collection. */
  releaseDroppedRefs(): void {
    const { core, at } = this.#segment;
    // An in-process store learns of dropped refs through WeakRefs.
    const generation = core.host === undefined || YOUNG_CLEARS_WEAK_REFS ? "young" : "full";
    if (this.#collectIfDue(generation, "dropped", {})) core.plasmid_drain(at);
  }

  /** Asks all other threads and processes to collect. Unless `isUrgent`, requests that free nothing back off. */
  requestFromOthers(isUrgent = false): void {
    const { core, at } = this.#segment;
    if (core.plasmid_collection_due(at) !== 1 && !isUrgent) return;
    core.plasmid_request_collection(at);
    core.plasmid_collection_asked(at);
  }

  /** Asks all processes of the store for a collection, including this one. */
  collectAll(): void {
    this.#segment.core.plasmid_request_collection(this.#segment.at);
    this.serveRequest();
  }

  /** Serves a pending request, and polls if a blocked event loop delays the timer. Only for slow calls. */
  serveRequest(): void {
    const { core, at } = this.#segment;
    if (core.plasmid_collection_asked(at) === 1) this.#serve();
    if (this.#viewedBytes > 0 && this.#hasViewed(GROWTH)) this.#checkViews();
    this.pollSoon();
    if (this.#dueAt !== Infinity && now() >= this.#timerAt + BLOCKED_LOOP_MS) this.poll();
  }

  /** Collects now if the amount of collectable memory requires it. */
  poll(): void {
    this.#readChanges();
    if (this.#dueAt !== Infinity && now() >= this.#dueAt) this.check("collectable");
    this.#startTimer();
  }

  /** Like `poll`, but on a timer, so that the application can finish the current event and drop old values first. */
  pollSoon(): void {
    this.#readChanges();
    this.#startTimer();
  }

  /** Call when the application gets the only ref to a new object. */
  addCollectable(bytes: number): void {
    this.#ownBytes += bytes;
    // A check visits all that this process holds, so the batches grow with that.
    if (this.#ownBytes < Math.max(MIN_BATCH_BYTES, this.#held.bytes / BATCHES)) return;
    this.#ownBytes = 0;
    this.#ownChanges++;
    this.pollSoon();
  }

  /** Call when the application receives a large value. It may replace one that survived the last collection. */
  afterRead(): void {
    if (this.#retry !== "after-read") return;
    this.#retry = "pending";
    this.#held.full = 0;
    this.#dueAt = Math.min(this.#dueAt, this.#nextScanAt);
    this.#startTimer();
  }

  /** Measures the collectable objects, runs the collections that are due, and schedules the next check. */
  check(cause: "collectable" | "write"): void {
    if (this.mode !== "auto") return;
    this.#measure();
    const facts = () => ({ last: lastRuns, held: this.#held, since: this.#heldSince, futile: this.#futileFull });
    for (const generation of GENERATIONS) if (this.#collectIfDue(generation, cause, facts())) this.#measure(generation);
    const times = GENERATIONS.map(generation => this.#decide(generation, "collectable", facts()));
    // What a stream's larger budget allows is due once the stream has ended, and no event reports that.
    if (this.#held.budget > MIN_BUDGET && this.#held.bytes >= MIN_LARGE_BYTES) times.push(now() + STREAM_POLL_MS);
    this.#dueAt = Math.max(Math.min(...times), this.#nextScanAt);
    this.#startTimer();
  }

  /** Whether the views since the last check amount to this many budgets, or to a batch. */
  #hasViewed(budgets: number): boolean {
    const batch = this.#segment.hidesViews ? this.#capacity * BATCH_SHARE : Infinity;
    return this.#viewedBytes - this.#checkedBytes >= Math.min(budgets * this.budget, batch);
  }

  #onView(key: number, bytes: number): void {
    if (bytes < MIN_FRAME_BYTES || this.#viewed.has(key)) return;
    const wasDue = this.#isCheckDue;
    this.frames.add(bytes);
    // A single view never uses up the budget. Further ones of its object do, because each occupies a mapping.
    if (this.#viewed.add(key).size > 1) this.#viewedBytes += bytes;
    this.#isCheckDue = this.#hasViewed(1);
    if (this.frames.isFlowing) delayEngine(budgetOf(this.frames.frameBytes, this.#capacity));
    // By the next turn, the application is usually done with this frame, and the next has not arrived.
    if (this.#isCheckDue && !wasDue)
      inNextTurn(() => {
        if (this.#isCheckDue && this.#segment.capacityMiB >= 0) this.#checkViews();
      });
  }

  #checkViews(): void {
    const { hidesViews, retiringBytes } = this.#segment;
    this.#isCheckDue = false;
    this.#checkedBytes = this.#viewedBytes;
    this.#measure();
    const hiddenBytes = hidesViews ? this.#viewedBytes - retiringBytes : isEngineDelayed() ? Infinity : 0;
    const facts = { held: this.#held, hiddenBytes };
    if (this.#decide("young", "views", facts) === Infinity) {
      if (!hidesViews) this.#resetViews();
    } else if (this.#collectIfDue("young", "views", facts)) {
      this.#measure("young");
      // The core counts no change when a channel's message is received, so schedule what is due for the survivors.
      if (this.#held.bytes >= MIN_LARGE_BYTES) this.check("collectable");
    }
  }

  #resetViews(): void {
    this.#viewed.clear();
    this.#viewedBytes = this.#checkedBytes = 0;
    this.#isCheckDue = false;
  }

  #serve(): void {
    const { core, at } = this.#segment;
    const cause = core.plasmid_collection_hinted(at) === 1 ? "hint" : "request";
    this.onRequest(cause === "hint");
    const tokens = core.plasmid_tokens(at);
    if (tokens <= 0 || !this.#collectIfDue("young", cause, { held: this.#held })) return;
    this.#measure("young");
    // Skip the full GC for at most every other request, because on a busy thread a young GC always frees something.
    this.#hasYoungHelped = !this.#hasYoungHelped && core.plasmid_tokens(at) < tokens;
    const facts = { held: this.#held, hasYoungHelped: this.#hasYoungHelped };
    if (this.#collectIfDue("full", cause, facts)) this.#measure("full");
    if (core.plasmid_tokens(at) < tokens) core.plasmid_collection_helped(at);
  }

  #decide(generation: Generation, cause: Cause, facts: Partial<Situation>, time = now()): number {
    // Measuring the heap also pauses the thread. Skip it below `MIN_LARGE_BYTES`, where the result doesn't matter.
    const isSmall = (facts.held?.bytes ?? Infinity) >= MIN_LARGE_BYTES && isHeapSmall();
    const own = { last: this.#last, isHeapSmall: isSmall, hasEndedViews: this.#segment.hasEndedViews };
    // Retired arrays must not make any process's put fail, and on Bun, often only a full collection releases them.
    const mode = this.mode === "never" && GUARDS_IO && own.hasEndedViews ? "on-pressure" : this.mode;
    return decide(generation, { mode, cause, now: time, ...own, ...facts });
  }

  #collectIfDue(generation: Generation, cause: Cause, facts: Partial<Situation>): boolean {
    const time = now();
    if (this.#decide(generation, cause, facts, time) > time) return false;
    // This also serves a pending request. Clear it first, so that one that arrives during the collection is not lost.
    if (generation === "full") this.#segment.core.plasmid_collection_asked(this.#segment.at);
    // Mode "never" still allows a young GC for revoked views. An in-process store may need a full one instead.
    const { host } = this.#segment.core;
    const needsFull = host !== undefined && this.mode === "never";
    // What a WeakRef has returned stays alive until the turn ends, and a loop of puts may never end its turn. Views are
    // read through WeakRefs, and so are the buffers of an in-process store.
    if (host !== undefined || (cause === "write" && GUARDS_IO)) releaseKeptObjects();
    this.#last[generation] = collect(needsFull ? "full" : generation);
    host?.releaseCollected();
    this.#resetViews();
    return true;
  }

  // Updates `#held`. If `after` is set, the remaining bytes are recorded as survivors of that collection.
  #measure(after?: Generation): void {
    const { core, at, retiringBytes } = this.#segment;
    if (after !== undefined) core.plasmid_drain(at);
    const held = this.#held;
    const begin = now();
    // Versions that `retireAfter` will release need no collection.
    const bytes = Math.max(0, this.bytesHeld(HeldBy.HERE) - retiringBytes);
    this.#nextScanAt = begin + SCAN_PAUSE * (now() - begin);
    if (bytes !== held.bytes) this.#heldSince = begin;
    if (Math.abs(bytes - held.full) >= MIN_LARGE_BYTES) this.#futileFull = 0;
    else if (after === "full") this.#futileFull++;
    const hadNewObjects = this.#retry !== "pending" && held.bytes - held.full >= MIN_LARGE_BYTES;
    if (after === "full") this.#retry = hadNewObjects && bytes > 0 ? "after-read" : "none";
    held.bytes = bytes;
    held.young = after === undefined ? Math.min(held.young, bytes) : bytes;
    held.full = after === "full" ? bytes : Math.min(held.full, bytes);
    held.capacity = core.plasmid_capacity_mib(at) * 2 ** 20;
    held.budget = this.budget;
  }

  #readChanges(): void {
    const changes = this.#segment.core.plasmid_collectable_changes(this.#segment.at) + this.#ownChanges;
    if (changes === this.changes) return;
    this.changes = changes;
    if (this.mode === "auto") this.#dueAt = Math.min(this.#dueAt, this.#nextScanAt);
  }

  #startTimer(): void {
    if (this.#dueAt === Infinity) return;
    const time = now();
    const at = Math.max(this.#dueAt, time);
    if (at >= this.#timerAt) return;
    this.#timer?.cancel();
    this.#timerAt = at;
    this.#timer = Governor.#startWeakTimer(weakRef(this), at - time);
  }

  // Starts a timer that keeps neither the process nor a dropped store alive.
  static #startWeakTimer(target: Weak<Governor>, ms: number): Timeout {
    const timer = startTimeout(() => {
      const governor = target.deref();
      if (governor === undefined) return;
      governor.#timerAt = Infinity;
      governor.poll();
    }, ms);
    timer.unref();
    return timer;
  }
}
