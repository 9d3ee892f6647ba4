import { startTimeout } from "../../base/clock.ts";
import type { VersionError } from "../../base/errors.ts";
import type { WorkerSettings } from "../process/child.ts";
import { workerVersionError } from "../process/worker-version.ts";
import { WORKER_START_RETRY_MS } from "../timeouts.ts";
import { type WorkerEvents, WorkerProcess } from "./worker-process.ts";

/** Workers that end before they are ready, one after another, after which no other one starts. */
const MOST_FALSE_STARTS = 3;

/** The workers that are started for blocked ones. */
const MOST_BLOCKED = 128;

/** When a host replaces a worker that may leak. */
export interface WorkerLimits {
  readonly maxTasksPerWorker?: number;
  /** Bytes. */
  readonly maxMemory?: number;
}

interface WorkerSetEvents extends WorkerEvents {
  /** Whether any job is not done. */
  readonly hasJobs: () => boolean;
  /** A worker was not started: see `WorkerSet.versionError`. */
  readonly onVersionError: () => void;
}

/** The workers of a scheduler. It keeps as many as the pool has, and others for those that are blocked. */
export class WorkerSet {
  readonly #settings: WorkerSettings;
  readonly #limits: WorkerLimits;
  readonly #events: WorkerSetEvents;
  readonly #workers = new Set<WorkerProcess>();
  #falseStarts = 0;
  #isResting = false;
  #isClosed = false;
  #versionError: VersionError | undefined;

  constructor(settings: WorkerSettings, limits: WorkerLimits, events: WorkerSetEvents) {
    this.#settings = settings;
    this.#limits = limits;
    this.#events = events;
  }

  get all(): ReadonlySet<WorkerProcess> {
    return this.#workers;
  }

  /** Set if the last attempt to start a worker found an incompatible copy of the package. All workers are retiring then. */
  get versionError(): VersionError | undefined {
    return this.#versionError;
  }

  startAll(): void {
    this.#falseStarts = 0;
    for (let i = 0; i < this.#settings.open.workers; i++) {
      this.#start();
      if (this.#versionError !== undefined) return;
    }
  }

  #start(): void {
    this.#versionError = workerVersionError(this.#settings.program);
    if (this.#versionError !== undefined) {
      // The remaining workers would import modules of the new copy, and jobs that need all workers would wait forever.
      this.replaceAll();
      this.#events.onVersionError();
      return;
    }
    const { maxTasksPerWorker = Number.POSITIVE_INFINITY } = this.#limits;
    const { onMessage, onExit } = this.#events;
    const worker = new WorkerProcess(this.#settings, maxTasksPerWorker, {
      onMessage,
      onExit: ended => {
        this.#workers.delete(ended);
        onExit(ended);
      },
    });
    this.#workers.add(worker);
  }

  /** A worker can take tasks. */
  isReady(worker: WorkerProcess): void {
    worker.isReady = true;
    this.#falseStarts = 0;
  }

  /** Starts a successor for a worker that has ended. False: workers end before they are ready, and no other one starts. */
  replace({ isReady }: WorkerProcess): boolean {
    if (!isReady && [...this.#workers].some(({ isReady }) => isReady)) {
      // The others go on. Another attempt at once would fail as well.
      startTimeout(() => this.#isClosed || this.#startMissing(), WORKER_START_RETRY_MS).unref();
      return true;
    }
    if (!isReady && ++this.#falseStarts >= MOST_FALSE_STARTS * this.#settings.open.workers) return false;
    this.#startMissing();
    return true;
  }

  /** Lets each worker end after the tasks that it has, and starts others. */
  replaceAll(): void {
    for (const worker of [...this.#workers]) {
      worker.isRetiring = true;
      this.retire(worker);
    }
  }

  /** Lets the workers end, and starts others only for tasks. */
  rest(): void {
    this.#isResting = true;
    this.replaceAll();
  }

  /** Makes place for a worker that can run modules of this bundle, because two versions of a module never meet in one process. */
  retireOne(file: string | undefined): void {
    // Its successor has not come yet.
    if ([...this.#workers].some(({ isReady, isRetiring }) => !isReady || isRetiring)) return;
    const other = [...this.#workers].find(worker => worker.isIdle && !worker.canRun(file));
    if (other === undefined) return;
    other.isRetiring = true;
    this.retire(other);
  }

  /** Lets a worker end that takes too much memory, or no further tasks, once it has none. */
  retire(worker: WorkerProcess): void {
    if (worker.rss > (this.#limits.maxMemory ?? Number.POSITIVE_INFINITY)) worker.isRetiring = true;
    if (worker.isRetiring && worker.jobs.size === 0) void worker.end();
  }

  /** Starts another worker while one is blocked: it may wait for a job that has no worker yet. Later there is one too many. */
  replaceBlocked(): void {
    this.#startMissing();
    const working = this.#working;
    const idle = working.length > this.#settings.open.workers ? working.find(({ isIdle }) => isIdle) : undefined;
    if (idle === undefined) return;
    idle.isRetiring = true;
    this.retire(idle);
  }

  get #working(): WorkerProcess[] {
    return [...this.#workers].filter(({ isBlocked, isRetiring }) => !isBlocked && !isRetiring);
  }

  #startMissing(): void {
    if (this.#isResting && !this.#events.hasJobs()) return;
    const { workers } = this.#settings.open;
    if (this.#working.length < workers && this.#workers.size < workers + MOST_BLOCKED) this.#start();
  }

  /** Ends all workers. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#workers].map(worker => worker.end()));
  }
}
