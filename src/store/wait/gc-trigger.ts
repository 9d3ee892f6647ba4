import { edenGC, heapSize, numberOfDFGCompiles } from "bun:jsc";
import { now } from "../../base/clock.ts";
import { makeCode } from "../../codec/jit/code.ts";
import type { Segment } from "../../native/segment.ts";

/** One of so many collections is a full one, because objects that survive the young collections are old. */
const FULL_EVERY = 16;

/** An event loop does not notice a full collection of a smaller heap, or one that took less time than this before. */
const SMALL_HEAP = 2 ** 25;
const SHORT_MS = 10;
const PATIENCE_MS = 100;

/** After a full collection for others, the next one waits for so many times as long as that one took. */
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
 * Triggers garbage collections of this thread, because its garbage keeps objects of the store. Other processes ask for them when they need
 * space. The event loop is woken for that; calls that may keep a thread from its event loop look for it themselves.
 */
export class GcTrigger {
  readonly #segment: Segment;
  #at = -Infinity;
  #turn = 0;
  #youngHelps = true;
  /** The last collection for others was of young objects only. */
  #answeredYoung = false;
  /** When the next full collection for others may be, of `performance.now()`. */
  #fullFrom = -Infinity;
  #fullMs = Number.NaN;
  /** When the next collection for a waiting put may be, of `performance.now()`. */
  #briefFrom = -Infinity;
  /** When this thread may wait for the compiler again, of `performance.now()`. */
  #compilerFrom = -Infinity;

  /** Called when another process asks for a collection. */
  onAsked: () => void = () => undefined;

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  /** When the last collection ended, of `performance.now()`. */
  get at(): number {
    return this.#at;
  }

  /** Collects everything now. Returns the code of the release; a later call, or the notifier thread, repeats a failed one. */
  collect(): number {
    const { core, at } = this.#segment;
    // Take the request first: a later one may be about garbage that this collection misses.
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
   * Collects and attempts again. Young objects take a fraction of the time, and `Bun.gc` also drops compiled code. But only `Bun.gc` frees
   * objects that the running job has read through a WeakRef. So after a young collection that was not enough, the next ones are full.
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
   * Waits until the engine's compiler keeps no arguments, collects everything and attempts again. If that did not help, further waits take at
   * most a tenth of the time; in between it returns `code`, of the last attempt.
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

  /** Collects the young objects and attempts again. */
  retryYoung(attempt: () => number): number {
    this.#segment.check(this.#collectBy(edenGC));
    return attempt();
  }

  /**
   * Collects as much as an event loop can afford, and attempts again. Young objects take a millisecond; full collections take at most a tenth
   * of the time. A long one is only for a caller that has waited for a while, since `since`. Thousands of callers may give up at once. So after
   * a collection that did not help, this returns `last`, of the last attempt, for ten times as long as it took.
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

  /** Asks all other processes for a collection, unless they were just asked in vain. */
  ask(): void {
    const { core, at } = this.#segment;
    if (core.plasmid_collection_due(at) !== 1) return;
    core.plasmid_request_collection(at);
    core.plasmid_collection_asked(at);
  }

  /** Collects as `collectBriefly` if another process or thread asks for it. */
  answer(): void {
    const { core, at } = this.#segment;
    if (core.plasmid_collection_asked(at) !== 1) return;
    this.onAsked();
    if (this.collectBriefly()) core.plasmid_collection_helped(at);
  }

  /**
   * Collects the young objects. A full collection follows if that released nothing, or was not enough the last time; it takes at most a tenth
   * of this thread's time. A thread without objects of the store does not collect. Returns whether this released something.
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
