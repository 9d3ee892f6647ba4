import { availableParallelism } from "node:os";
import { join } from "node:path";
import { Barrier } from "../run/barrier.ts";
import { Child } from "../run/child.ts";
import type { Task, WindowRequest, WindowResult } from "./contender.ts";
import { Preemptions } from "./preemptions.ts";
import type { WorkloadName } from "./workloads.ts";

/** The threads that run concurrently: one per process, or all as Workers of one process. */
export interface Team {
  kind: "processes" | "Workers";
  count: number;
}

/** The settings of a child process. */
export interface ContenderSettings {
  /** Paths of the two memory-mapped files that all threads share: the start barrier and the log of preemptions. */
  barrier: string;
  preemptions: string;
  /** The store name of each workload. */
  stores: [WorkloadName, string][];
  /** The index of this process's first thread among all threads of the benchmark. */
  thread: number;
  /** The number of Workers; with 0, the main thread does the work. */
  workers: number;
  /** Warm-up calls per workload. */
  warmUp: number;
}

export interface ContenderPoolOptions {
  /** A directory for the files that the processes share. */
  directory: string;
  stores: ReadonlyMap<WorkloadName, string>;
  processes: number;
  workers: number;
  warmUp: number;
  /** How long a child may take to start, or to respond to a request: 1 minute by default. */
  timeoutMs?: number;
  env?: Record<string, string>;
}

const TIMEOUT_MS = 60_000;

/** The benchmark's child processes, which are reused for all measurements. */
export class ContenderPool implements AsyncDisposable {
  readonly #barrier: Barrier;
  readonly #processes: Child[] = [];
  #host: Child | undefined;
  /**
   * The index of the first process to use in the next measurement. It rotates so that all processes are used equally,
   * because some end up with faster JIT code than others.
   */
  #first = 0;

  private constructor(barrier: Barrier) {
    this.#barrier = barrier;
  }

  /** Starts the processes in batches of one per core, because warming up all at once is slower. */
  static async start(options: ContenderPoolOptions): Promise<ContenderPool> {
    const { directory, stores, processes, workers, warmUp, timeoutMs = TIMEOUT_MS, env = {} } = options;
    const shared = { barrier: join(directory, "barrier"), preemptions: join(directory, "preemptions") };
    Preemptions.create(shared.preemptions, processes + workers);
    const pool = new ContenderPool(Barrier.create(shared.barrier));
    const start = (thread: number, own: number) => {
      const settings: ContenderSettings = { ...shared, stores: [...stores], thread, workers: own, warmUp };
      return new Child("contender", [JSON.stringify(settings)], { timeoutMs, env });
    };
    try {
      while (pool.#processes.length < processes) {
        const batchSize = Math.min(availableParallelism(), processes - pool.#processes.length);
        const children = Array.from({ length: batchSize }, (_, i) => start(pool.#processes.length + i, 0));
        pool.#processes.push(...children);
        await pool.#all(children.map(child => child.receive()));
      }
      if (workers > 0) {
        pool.#host = start(processes, workers);
        await pool.#host.receive();
      }
    } catch (error) {
      await pool[Symbol.asyncDispose]();
      throw error;
    }
    return pool;
  }

  get #children(): Child[] {
    return this.#host === undefined ? [...this.#processes] : [...this.#processes, this.#host];
  }

  /** The child processes' ids, in the order in which they were started. */
  get pids(): number[] {
    return this.#processes.map(child => child.pid);
  }

  /**
   * Runs `task` for `ms` milliseconds on `count` processes or Workers concurrently.
   * @throws if a process has exited or
   * does not respond
   */
  async work(task: Task, { kind, count }: Team, ms: number): Promise<WindowResult[]> {
    const all = this.#processes;
    const first = kind === "Workers" ? all.length : this.#first;
    const threads = Array.from({ length: count }, (_, i) =>
      kind === "Workers" ? first + i : (first + i) % all.length,
    );
    const request: WindowRequest = { task, threads, ms, together: count <= availableParallelism() };
    if (kind === "Workers") return await this.#host!.request<WindowResult[]>(request);
    this.#first = (first + 1) % all.length;
    return (await this.#all(threads.map(thread => all[thread]!.request<WindowResult[]>(request)))).flat();
  }

  /** Waits for all responses. On a failure, cancels the barrier so that the others don't block on it. */
  async #all<T>(responses: Promise<T>[]): Promise<T[]> {
    try {
      return await Promise.all(responses);
    } catch (error) {
      this.#barrier.end();
      throw error;
    }
  }

  /** Stops all processes. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#barrier.end();
    await Promise.all(this.#children.map(child => child[Symbol.asyncDispose]()));
  }
}
