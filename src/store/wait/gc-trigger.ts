import { edenGC, heapSize } from "bun:jsc";
import { now } from "../../base/clock.ts";
import { awaitCompiler, installCompiledCode } from "../../engine/jit-roots.ts";
import type { Segment } from "../../native/segment.ts";
import { CollectableObjects } from "./collectable-objects.ts";

/** Every Nth collection is a full one, because survivors of young collections are promoted to the old generation. */
const FULL_EVERY = 16;

/** A full GC is assumed fast if the last took under FAST_GC_MS or, if none has run yet, the heap is below this size. */
const SMALL_HEAP_BYTES = 2 ** 25;
const FAST_GC_MS = 10;
const SLOW_GC_DELAY_MS = 100;

/** Rate limit: after a collection, wait this many times its duration before the next one. */
const COOLDOWN_FACTOR = 10;

/**
 * Triggers garbage collections in this thread, because uncollected refs and views retain store objects. Other processes
 * request a collection when they need space. A request wakes this thread's event loop, and calls that may block the
 * loop check for one with `serveRequest`. All times are on the `now()` clock.
 */
export class GcTrigger {
  readonly collectable: CollectableObjects;
  readonly #segment: Segment;
  #at = -Infinity;
  #retries = 0;
  #youngHelps = true;
  /** True if the last `collectBriefly` call collected only the young generation, and that released objects. */
  #lastWasYoung = false;
  /** Earliest time for the next rate-limited full collection. */
  #nextFullAt = -Infinity;
  #fullMs = Number.NaN;
  /** Earliest time at which `retryBriefly` may collect garbage again for a put that is waiting for space. */
  #nextBriefAt = -Infinity;
  /** Earliest time at which this thread may wait for the JIT compiler again. */
  #nextCompilerWaitAt = -Infinity;

  /** Called when another process requests a collection. */
  onRequest: () => void = () => undefined;

  constructor(segment: Segment) {
    this.#segment = segment;
    this.collectable = new CollectableObjects(segment, this);
  }

  /** When the last collection finished. */
  get at(): number {
    return this.#at;
  }

  /** Runs a full collection, then frees the store memory that it released. Returns the core's result code. */
  collect(): number {
    const { core, at } = this.#segment;
    // Clear the pending request before collecting, so that one that arrives during the collection is not lost.
    core.plasmid_collection_asked(at);
    const begin = now();
    installCompiledCode();
    const code = this.#collectBy(() => Bun.gc(true));
    const end = now();
    this.#fullMs = end - begin;
    this.#nextFullAt = end + COOLDOWN_FACTOR * this.#fullMs;
    return code;
  }

  /** Like `collect`, for the young generation only. */
  collectYoung(): number {
    return this.#collectBy(edenGC);
  }

  /**
   * Collects garbage and retries `attempt`. Tries a young-generation collection first, because it is much faster than a
   * full one and keeps compiled code. Once a young collection fails to help, later calls run full ones, because only a
   * full collection frees objects that were recently read through a WeakRef.
   */
  retry(attempt: () => number): number {
    this.#retries = (this.#retries + 1) % FULL_EVERY;
    if (this.#retries === 0) {
      this.#youngHelps = true;
    } else if (this.#youngHelps) {
      this.#segment.check(this.collectYoung());
      const code = attempt();
      if (code >= 0) return code;
      this.#youngHelps = false;
    }
    this.#segment.check(this.collect());
    return attempt();
  }

  /**
   * Waits for the JIT compiler to release its references, runs a full collection and retries `attempt`. Failed calls
   * are limited to a tenth of the thread's time: during the cooldown, this returns `code` without doing anything.
   */
  retryCompiled(attempt: () => number, code: number): number {
    const begin = now();
    if (begin < this.#nextCompilerWaitAt) return code;
    awaitCompiler();
    this.#segment.check(this.collect());
    const last = attempt();
    const end = now();
    if (last < 0) this.#nextCompilerWaitAt = end + COOLDOWN_FACTOR * (end - begin);
    return last;
  }

  /** Runs a young-generation garbage collection, then calls `attempt` again. */
  retryYoung(attempt: () => number): number {
    this.#segment.check(this.collectYoung());
    return attempt();
  }

  /**
   * Collects garbage without stalling the event loop for long, and retries `attempt`. Full collections are limited to a
   * tenth of the time, and slow ones run only once `SLOW_GC_DELAY_MS` has passed after `since`. Thousands of callers
   * may time out at once, so a failure starts a cooldown, during which this just returns the previous code, `last`.
   */
  retryBriefly(attempt: () => number, last: number, since: number): number {
    const begin = now();
    if (begin < this.#nextBriefAt) return last;
    const code = this.retryYoung(attempt);
    const time = now();
    if (code < 0) this.#nextBriefAt = time + COOLDOWN_FACTOR * (time - begin);
    const isFast = Number.isNaN(this.#fullMs) ? heapSize() < SMALL_HEAP_BYTES : this.#fullMs < FAST_GC_MS;
    if (code >= 0 || time < this.#nextFullAt || (!isFast && time - since < SLOW_GC_DELAY_MS)) return code;
    this.#segment.check(this.collect());
    return attempt();
  }

  /** Asks all other processes to collect garbage, unless a recent request freed nothing. */
  requestFromOthers(): void {
    const { core, at } = this.#segment;
    if (core.plasmid_collection_due(at) !== 1) return;
    core.plasmid_request_collection(at);
    core.plasmid_collection_asked(at);
  }

  /** Runs `collectBriefly` if another process or thread has requested a collection, or collects if that is due. */
  serveRequest(): void {
    const { core, at } = this.#segment;
    if (core.plasmid_collection_asked(at) === 1) {
      this.onRequest();
      if (this.#collectBriefly()) core.plasmid_collection_helped(at);
    }
    this.collectable.pollIfBlocked();
  }

  /**
   * Runs a young-generation GC, then a rate-limited full one if that released nothing or the previous call skipped it.
   * Returns whether any store object was released. No-op if this thread holds no store objects.
   */
  #collectBriefly(): boolean {
    const { core, at } = this.#segment;
    const before = core.plasmid_tokens(at);
    if (before <= 0) return false;
    this.collectYoung();
    const young = core.plasmid_tokens(at) < before && !this.#lastWasYoung;
    this.#lastWasYoung = young;
    if (!young && now() >= this.#nextFullAt) this.collect();
    return core.plasmid_tokens(at) < before;
  }

  #collectBy(collect: () => void): number {
    const { core, at } = this.#segment;
    const begin = now();
    collect();
    this.#at = now();
    core.plasmid_count_collection(at, collect === edenGC ? 0 : 1, Math.ceil((this.#at - begin) * 1000));
    return core.plasmid_drain(at);
  }
}
