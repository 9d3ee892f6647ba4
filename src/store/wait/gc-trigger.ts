import { edenGC, heapSize, numberOfDFGCompiles } from "bun:jsc";
import { now } from "../../base/clock.ts";
import { makeCode } from "../../codec/jit/code.ts";
import type { Segment } from "../../native/segment.ts";

/** Every Nth collection is a full one, because survivors of young collections are promoted to the old generation. */
const FULL_EVERY = 16;

/**
 * A full collection is cheap enough for the event loop if the heap is smaller than this, or the last one was shorter.
 */
const SMALL_HEAP = 2 ** 25;
const SHORT_MS = 10;
const PATIENCE_MS = 100;

/** Rate limit: after a collection, wait this many times its duration before the next one. */
const PAUSE_FACTOR = 10;

/** The longest wait for the engine's compiler, and the number of looks before the thread sleeps between them. */
const COMPILER_MS = 100;
const COMPILER_SPINS = 20;

let texts = 0;

/**
 * Releases the arguments that the engine's compiler keeps. While another thread compiles a function, the engine keeps the arguments of the call
 * that started it, refs and views among them, until it installs the code. It does that when other code becomes hot, and a program that only
 * waits for space may have none. Functions that are still being compiled keep their arguments.
 */
function installCompiledCode(): (() => number) | null {
  // A new text each time, because the engine caches the code of known ones.
  const text = `return () => { let sum = ${texts++}; for (let i = 0; i < 4000; i++) sum += i; return sum; }`;
  const hot = makeCode<() => number>({}, text);
  hot?.();
  return hot;
}

/** As `installCompiledCode`, but first waits for all functions that are being compiled: new code is compiled after them. */
function awaitCompiler(): void {
  const hot = installCompiledCode();
  if (hot === null) return;
  const deadline = now() + COMPILER_MS;
  for (let looks = 0; numberOfDFGCompiles(hot) === 0 && now() < deadline; looks++) {
    if (looks >= COMPILER_SPINS) Bun.sleepSync(1);
    hot();
  }
}

/**
 * Triggers garbage collections in this thread, because uncollected refs and views retain store objects. Other processes
 * request a collection when they need space. That wakes the event loop, and calls that may block the loop poll for
 * requests with `serveRequest`. All times are on the `now()` clock.
 */
export class GcTrigger {
  readonly #segment: Segment;
  #at = -Infinity;
  #turn = 0;
  #youngHelps = true;
  /** Whether the last `collectBriefly` was a young collection only. */
  #answeredYoung = false;
  /** Earliest time for the next rate-limited full collection. */
  #fullFrom = -Infinity;
  #fullMs = Number.NaN;
  /** Earliest time for the next collection on behalf of a waiting put. */
  #briefFrom = -Infinity;
  /** Earliest time at which this thread may wait for the JIT compiler again. */
  #compilerFrom = -Infinity;

  /** Called when another process requests a collection. */
  onAsked: () => void = () => undefined;

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  /** When the last collection finished. */
  get at(): number {
    return this.#at;
  }

  /**
   * Runs a full collection and returns the drain's code. A later call or the notifier thread retries a failed drain.
   */
  collect(): number {
    const { core, at } = this.#segment;
    // Consume the request first: a later request may concern garbage that this collection misses.
    core.plasmid_collection_asked(at);
    const begin = now();
    installCompiledCode();
    const code = this.#collectBy(() => Bun.gc(true));
    const end = now();
    this.#fullMs = end - begin;
    this.#fullFrom = end + PAUSE_FACTOR * this.#fullMs;
    return code;
  }

  /**
   * Collects and retries. A young collection is tried first, because it is much faster and `Bun.gc` also drops compiled
   * code. But only `Bun.gc` frees objects that the current job has read through a WeakRef, so once a young collection
   * fails to help, the following ones are full.
   */
  retry(attempt: () => number): number {
    this.#turn = (this.#turn + 1) % FULL_EVERY;
    if (this.#turn === 0) {
      this.#youngHelps = true;
    } else if (this.#youngHelps) {
      this.#segment.check(this.#collectBy(edenGC));
      const code = attempt();
      if (code >= 0) return code;
      this.#youngHelps = false;
    }
    this.#segment.check(this.collect());
    return attempt();
  }

  /**
   * Waits for the JIT compiler to release its references, runs a full collection and retries. After a failure this is
   * limited to a tenth of the thread's time, and returns `code` unchanged in between.
   */
  retryCompiled(attempt: () => number, code: number): number {
    const begin = now();
    if (begin < this.#compilerFrom) return code;
    awaitCompiler();
    this.#segment.check(this.collect());
    const last = attempt();
    const end = now();
    if (last < 0) this.#compilerFrom = end + PAUSE_FACTOR * (end - begin);
    return last;
  }

  /** Runs a young collection and retries. */
  retryYoung(attempt: () => number): number {
    this.#segment.check(this.#collectBy(edenGC));
    return attempt();
  }

  /**
   * Collects as much as an event loop can afford, and retries. A young collection takes about 1 ms. Full ones are
   * limited to a tenth of the time, and slow ones to callers that have waited `SLOW_GC_DELAY_MS` since `since`.
   * Thousands of callers may time out at once, so after a failure this returns `last` during a cooldown.
   */
  retryBriefly(attempt: () => number, last: number, since: number): number {
    const begin = now();
    if (begin < this.#briefFrom) return last;
    const code = this.retryYoung(attempt);
    const time = now();
    if (code < 0) this.#briefFrom = time + PAUSE_FACTOR * (time - begin);
    const isShort = Number.isNaN(this.#fullMs) ? heapSize() < SMALL_HEAP : this.#fullMs < SHORT_MS;
    if (code >= 0 || time < this.#fullFrom || (!isShort && time - since < PATIENCE_MS)) return code;
    this.#segment.check(this.collect());
    return attempt();
  }

  /** Asks all other processes to collect garbage, unless a recent request freed nothing. */
  ask(): void {
    const { core, at } = this.#segment;
    if (core.plasmid_collection_due(at) !== 1) return;
    core.plasmid_request_collection(at);
    core.plasmid_collection_asked(at);
  }

  /** Runs `collectBriefly` if another process or thread has requested a collection. */
  answer(): void {
    const { core, at } = this.#segment;
    if (core.plasmid_collection_asked(at) !== 1) return;
    this.onAsked();
    if (this.collectBriefly()) core.plasmid_collection_helped(at);
  }

  /**
   * Runs a young collection, then a rate-limited full one if that released nothing or the previous call was young-only.
   * Skipped if this thread holds no store objects. Returns whether anything was released.
   */
  collectBriefly(): boolean {
    const { core, at } = this.#segment;
    const before = core.plasmid_tokens(at);
    if (before <= 0) return false;
    this.#collectBy(edenGC);
    const young = core.plasmid_tokens(at) < before && !this.#answeredYoung;
    this.#answeredYoung = young;
    if (!young && now() >= this.#fullFrom) this.collect();
    return core.plasmid_tokens(at) < before;
  }

  #collectBy(collect: () => void): number {
    const { core, at } = this.#segment;
    collect();
    this.#at = now();
    return core.plasmid_drain(at);
  }
}
