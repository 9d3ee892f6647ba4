import { readFileSync } from "node:fs";
import { now } from "mitata/src/lib.mjs";
import type { Store } from "../../src/index.ts";
import type { Barrier } from "../run/barrier.ts";
import { nowNs } from "../run/limits.ts";
import type { HistogramJson } from "../stats/histogram.ts";
import type { Absences } from "./absences.ts";
import { StepLog } from "./step-log.ts";
import { arithmetic, WORKS, type WorkName } from "./works.ts";

/** The task of a thread in one window: a work of the store, or only arithmetic. */
export type Task = WorkName | "arithmetic";

/** Asks for one window, in which these threads work at once. */
export interface Order {
  task: Task;
  threads: readonly number[];
  ms: number;
  /** Whether each thread can have a core. Then only the time counts in which all of them had one. */
  together: boolean;
}

/** The result of one thread in a window. */
export interface Share {
  calls: number;
  /** The nanoseconds of these calls. */
  ns: number;
  /** The nanoseconds in which the thread had a core. */
  coreNs: number;
  /** The nanoseconds of single calls. */
  waits: HistogramJson;
}

/** The longest that a thread waits for the others. */
const BARRIER_MS = 20_000;
/** A step that takes longer may be an absence: another program had the core, or the thread has slept. */
const LONG_NS = 100_000;

/** One thread of the benchmark, with a store for each work. */
export class Contender {
  readonly #barrier: Barrier;
  readonly #absences: Absences;
  readonly #thread: number;
  readonly #tasks = new Map<Task, { run: (count: number) => void; every: number }>();
  readonly #log = new StepLog();

  constructor(barrier: Barrier, absences: Absences, thread: number, stores: ReadonlyMap<WorkName, Store>) {
    this.#barrier = barrier;
    this.#absences = absences;
    this.#thread = thread;
    this.#tasks.set("arithmetic", { run: arithmetic, every: 64 });
    for (const [name, store] of stores) {
      this.#tasks.set(name, { run: WORKS[name].start(store, thread), every: WORKS[name].every });
    }
  }

  /** Repeats each task so often that its code is compiled. */
  warmUp(calls: number): void {
    for (const { run } of this.#tasks.values()) run(calls);
  }

  /** Works for one window, which starts when all threads are ready. Returns undefined if the benchmark has ended meanwhile. */
  take({ task, threads, ms, together }: Order): Share | undefined {
    const { run, every } = this.#tasks.get(task)!;
    this.#absences.clear(this.#thread);
    const startNs = this.#barrier.join(threads.length, BARRIER_MS);
    if (startNs === undefined) return undefined;
    const untilNs = startNs + ms * 1e6;
    const before = scheduled();
    this.#work(run, every, startNs, untilNs);
    const coreNs = scheduled().coreNs - before.coreNs;
    // The absences of the others are complete when they are here.
    if (this.#barrier.join(threads.length, BARRIER_MS) === undefined) return undefined;
    const { steps, ns, waits } = this.#log.count(together ? this.#absences.of(threads) : [], untilNs);
    return { calls: steps * every, ns: together ? ns : ms * 1e6, coreNs, waits: waits.toJSON() };
  }

  #work(run: (count: number) => void, every: number, startNs: number, untilNs: number): void {
    // This clock costs less than the one that all processes share.
    const offset = nowNs() - now();
    let { delayNs } = scheduled();
    let at = now();
    this.#absences.add(this.#thread, { from: startNs, to: at + offset });
    this.#log.start(at + offset);
    while (at + offset < untilNs && !this.#log.isFull) {
      run(1);
      const wait = now() - at;
      run(every - 1);
      const end = now();
      this.#log.add(end + offset, wait);
      if (end - at > LONG_NS) {
        const later = scheduled().delayNs;
        // A thread that has slept was waiting for the lock, which is a part of the work.
        if (later - delayNs > (end - at) / 2) this.#absences.add(this.#thread, { from: at + offset, to: end + offset });
        delayNs = later;
        // Reading the file takes some 50 µs. They are no part of the next call, whose step would be long again.
        at = now();
      } else {
        at = end;
      }
    }
  }
}

/** How long this thread had a core since its start, and how long it has waited for one. */
function scheduled(): { coreNs: number; delayNs: number } {
  const [coreNs, delayNs] = readFileSync("/proc/thread-self/schedstat", "latin1").split(" ").map(Number);
  return { coreNs: coreNs!, delayNs: delayNs! };
}
