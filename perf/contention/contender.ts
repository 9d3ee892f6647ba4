import { readFileSync } from "node:fs";
import { now } from "mitata/src/lib.mjs";
import type { Store } from "../../src/index.ts";
import type { Barrier } from "../run/barrier.ts";
import { nowNs } from "../run/limits.ts";
import type { HistogramJson } from "../stats/histogram.ts";
import type { Preemptions } from "./preemptions.ts";
import { StepLog } from "./step-log.ts";
import { arithmetic, WORKLOADS, type WorkloadName } from "./workloads.ts";

/** What a thread runs during a measurement: a store workload, or a CPU-only arithmetic loop as the baseline. */
export type Task = WorkloadName | "arithmetic";

/** A request to run `task` on all `threads` concurrently for `ms` milliseconds (one measurement window). */
export interface WindowRequest {
  task: Task;
  threads: readonly number[];
  ms: number;
  /** Whether each thread can have its own core. If so, only the time when all threads were running is measured. */
  together: boolean;
}

/** One thread's results for one measurement window. */
export interface WindowResult {
  calls: number;
  /** The total duration of those calls. */
  ns: number;
  /** The thread's CPU time. */
  coreNs: number;
  /** Latencies of the sampled calls, in ns. */
  waits: HistogramJson;
}

/** How long a thread waits at the barrier for the others. */
const BARRIER_MS = 20_000;
/** If a batch of calls takes longer than this, it suggests that the thread was preempted or slept. */
const LONG_NS = 100_000;

/** One thread of the benchmark, with one store per workload. */
export class Contender {
  readonly #barrier: Barrier;
  readonly #preemptions: Preemptions;
  readonly #thread: number;
  readonly #tasks = new Map<Task, { run: (count: number) => void; every: number }>();
  readonly #log = new StepLog();

  constructor(barrier: Barrier, preemptions: Preemptions, thread: number, stores: ReadonlyMap<WorkloadName, Store>) {
    this.#barrier = barrier;
    this.#preemptions = preemptions;
    this.#thread = thread;
    this.#tasks.set("arithmetic", { run: arithmetic, every: 64 });
    for (const [name, store] of stores) {
      this.#tasks.set(name, { run: WORKLOADS[name].start(store, thread), every: WORKLOADS[name].every });
    }
  }

  /** Runs each task `calls` times to JIT-compile it. */
  warmUp(calls: number): void {
    for (const { run } of this.#tasks.values()) run(calls);
  }

  /**
   * Runs a task for `ms` milliseconds, starting when all threads are ready. Returns undefined if the benchmark was
   * stopped.
   */
  runWindow({ task, threads, ms, together }: WindowRequest): WindowResult | undefined {
    const { run, every } = this.#tasks.get(task)!;
    this.#preemptions.clear(this.#thread);
    const startNs = this.#barrier.join(threads.length, BARRIER_MS);
    if (startNs === undefined) return undefined;
    const untilNs = startNs + ms * 1e6;
    const before = scheduled();
    this.#work(run, every, startNs, untilNs);
    const coreNs = scheduled().coreNs - before.coreNs;
    // After this barrier, the other threads have recorded all of their preemptions.
    if (this.#barrier.join(threads.length, BARRIER_MS) === undefined) return undefined;
    const { steps, ns, waits } = this.#log.count(together ? this.#preemptions.of(threads) : [], untilNs);
    return { calls: steps * every, ns: together ? ns : ms * 1e6, coreNs, waits: waits.toJSON() };
  }

  #work(run: (count: number) => void, every: number, startNs: number, untilNs: number): void {
    // The process-local clock is cheaper to read than the shared one.
    const offset = nowNs() - now();
    let { delayNs } = scheduled();
    let at = now();
    this.#preemptions.add(this.#thread, { from: startNs, to: at + offset });
    this.#log.start(at + offset);
    while (at + offset < untilNs && !this.#log.isFull) {
      run(1);
      const wait = now() - at;
      run(every - 1);
      const end = now();
      this.#log.add(end + offset, wait);
      if (end - at > LONG_NS) {
        const later = scheduled().delayNs;
        // Record a preemption only if the thread spent most of this batch waiting for a core. Sleeping on the store's
        // lock is not a preemption: it is part of the workload being measured.
        if (later - delayNs > (end - at) / 2)
          this.#preemptions.add(this.#thread, { from: at + offset, to: end + offset });
        delayNs = later;
        // Reading schedstat takes about 50 µs. Restart the clock so that this time is not added to the next batch.
        at = now();
      } else {
        at = end;
      }
    }
  }
}

/** This thread's total CPU time and run queue delay. */
function scheduled(): { coreNs: number; delayNs: number } {
  const [coreNs, delayNs] = readFileSync("/proc/thread-self/schedstat", "latin1").split(" ").map(Number);
  return { coreNs: coreNs!, delayNs: delayNs! };
}
