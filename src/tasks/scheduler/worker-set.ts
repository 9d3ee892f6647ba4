import { startTimeout } from "../../base/clock.ts";
import type { VersionError } from "../../base/errors.ts";
import type { WorkerSettings } from "../process/child.ts";
import { workerVersionError } from "../process/worker-version.ts";
import { WORKER_START_RETRY_MS } from "../timeouts.ts";
import { type WorkerEvents, WorkerProcess } from "./worker-process.ts";

/** The pool stops starting workers once consecutive failed starts reach this number times its worker count. */
const MAX_FAILED_STARTS = 3;

/** Maximum number of extra workers started to stand in for blocked ones. */
const MAX_EXTRA_WORKERS = 128;

/** Limits at which a worker is replaced, to contain memory leaks. */
export interface WorkerLimits {
  readonly maxTasksPerWorker?: number;
  /** Limit on a worker's resident memory, in bytes. */
  readonly maxMemory?: number;
}

interface WorkerSetEvents extends WorkerEvents {
  /** Whether any job is unfinished. */
  readonly hasJobs: () => boolean;
  /** Called when a worker could not be started: see `WorkerSet.versionError`. */
  readonly onVersionError: () => void;
}

/** Keeps the configured number of workers running, plus stand-ins for blocked ones. */
export class WorkerSet {
  readonly #settings: WorkerSettings;
  readonly #limits: WorkerLimits;
  readonly #events: WorkerSetEvents;
  readonly #workers = new Set<WorkerProcess>();
  #failedStarts = 0;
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

  /** Set if the last attempt to start a worker found an incompatible copy of this package. */
  get versionError(): VersionError | undefined {
    return this.#versionError;
  }

  startAll(): void {
    this.#failedStarts = 0;
    for (let i = 0; i < this.#settings.open.workers; i++) {
      this.#start();
      if (this.#versionError !== undefined) return;
    }
  }

  #start(): void {
    this.#versionError = workerVersionError(this.#settings.program);
    if (this.#versionError !== undefined) {
      // Retire the running workers too, because they would import the incompatible copy of the package.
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

  isReady(worker: WorkerProcess): void {
    worker.isReady = true;
    this.#failedStarts = 0;
  }

  /** Replaces a worker that has exited. Returns false after giving up because workers keep dying during startup. */
  replace({ isReady }: WorkerProcess): boolean {
    if (!isReady && [...this.#workers].some(({ isReady }) => isReady)) {
      // Delay the replacement: an immediate retry would probably fail too, and other workers can run the jobs.
      startTimeout(() => this.#isClosed || this.#startMissing(), WORKER_START_RETRY_MS).unref();
      return true;
    }
    if (!isReady && ++this.#failedStarts >= MAX_FAILED_STARTS * this.#settings.open.workers) return false;
    this.#startMissing();
    return true;
  }

  /** Replaces each worker once it has finished its current tasks. */
  replaceAll(): void {
    for (const worker of [...this.#workers]) {
      worker.isRetiring = true;
      this.retire(worker);
    }
  }

  /** Retires all workers, and starts new ones only on demand. */
  rest(): void {
    this.#isResting = true;
    this.replaceAll();
  }

  /** Replaces an idle worker so that a fresh one can load `file`. A process never loads two versions of a module. */
  retireOne(file: string | undefined): void {
    // Do nothing if another worker is already being replaced.
    if ([...this.#workers].some(({ isReady, isRetiring }) => !isReady || isRetiring)) return;
    const other = [...this.#workers].find(worker => worker.isIdle && !worker.canRun(file));
    if (other === undefined) return;
    other.isRetiring = true;
    this.retire(other);
  }

  /** Stops a worker that is retiring or over its memory limit, once it has no jobs. */
  retire(worker: WorkerProcess): void {
    if (worker.rss > (this.#limits.maxMemory ?? Number.POSITIVE_INFINITY)) worker.isRetiring = true;
    if (worker.isRetiring && worker.jobs.size === 0) void worker.end();
  }

  /** Starts an extra worker for each blocked one, which may be waiting for a queued job. Retires unneeded extras. */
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
    if (this.#working.length < workers && this.#workers.size < workers + MAX_EXTRA_WORKERS) this.#start();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#workers].map(worker => worker.end()));
  }
}
