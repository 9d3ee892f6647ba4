import { availableParallelism } from "node:os";
import { join } from "node:path";
import { checkInteger, checkOptions, isCallback } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { type Duration, wholeMsOption } from "../base/units/duration.ts";
import { parseSize, type Size } from "../base/units/size.ts";
import { beforeCollecting } from "../gc/thread.ts";
import { checkShared, isInProcess } from "../native/backend.ts";
import type { ObjectRef } from "../object/ref.ts";
import { findEmptyContext } from "../runtime/context/empty-context.ts";
import { attachmentOf } from "../store/access.ts";
import { directoryOf } from "../store/admin/directory.ts";
import { type OpenOptions, STORE_OPTION_NAMES, storeOptionsOf } from "../store/options.ts";
import { Store } from "../store/store.ts";
import { importClasses } from "./client/class-imports.ts";
import { PoolClient } from "./client/client.ts";
import { currentCaller, currentContext } from "./client/context.ts";
import { currentPool, enterPool } from "./client/current.ts";
import { type Progress, showProgress } from "./client/progress.ts";
import type { Closable, CloseOptions } from "./client/shutdown.ts";
import { checkResources } from "./client/submit-options.ts";
import { releaseFinishedCalls } from "./host/finished-calls.ts";
import { registerPool } from "./host/reloads.ts";
import type { TaskHost } from "./host/task-host.ts";
import { ConnectedPool, type ConnectOptions } from "./link/connected-pool.ts";
import { type Child, checkCanSpawn, POOL_DEFAULTS } from "./process/child.ts";
import { spawnAhead } from "./process/spawn-ahead.ts";
import { checkNotWorker, isWorker } from "./process/worker-mark.ts";
import { putArguments } from "./protocol/arguments.ts";
import type { ActorAddress, ActorId, Answers, Question, Subject } from "./protocol/messages.ts";
import type { MethodCall, NewActor, TaskCall } from "./protocol/task-call.ts";
import type { TraceEvent } from "./protocol/trace.ts";
import { stopReplay } from "./worker/replay.ts";

const MAX_WORKERS = 1000;

/** A number of workers that follows the load. Workers start when tasks are queued, and exit when they are idle. */
export interface WorkerRange {
  /** The number of workers that stay when the pool is idle. Default: 0. */
  min?: number;
  /** The number of tasks that may compute at once. Default: one per CPU, or `min` if that is more. */
  max?: number;
  /** A worker beyond `min` exits after this idle time: milliseconds, or a string like `"1m"`. Default: 10,000. */
  idle?: Duration;
}

const RANGE_NAMES = new OptionNames<WorkerRange>("workers", { min: 1, max: 1, idle: 1 });

/** Validates the option `workers`. @throws InvalidArgumentError */
function workerRangeOf(
  store: string,
  cpus: number,
  workers: number | WorkerRange = cpus,
): { min: number; max: number; idleMs?: number } {
  if (typeof workers !== "object" || workers === null || Array.isArray(workers)) {
    checkInteger(workers as number, "workers", 0, MAX_WORKERS, { store });
    return { min: workers as number, max: workers as number };
  }
  checkOptions(workers, "{ min: 0, max: 8 }", RANGE_NAMES);
  const { min = 0, max = Math.max(min, cpus) } = workers;
  checkInteger(min, "workers.min", 0, MAX_WORKERS, { store });
  checkInteger(max, "workers.max", Math.max(1, min), MAX_WORKERS, { store });
  return { min, max, idleMs: wholeMsOption(workers, "idle", 0, Infinity, { store }) };
}

/** Options of `Pool.open`: those of `Store.open`, plus the worker settings. */
export interface PoolOptions extends OpenOptions {
  /**
   * The number of worker processes, or a range within which it follows the load. With 0, tasks run one at a time in this
   * process, for debugging and tests. Default: one per CPU. Always 0 where other processes cannot open the store: see
   * `Store.shared`.
   */
  workers?: number | WorkerRange;
  /**
   * Limits the worker processes, including the extra ones that start while tasks wait. At the limit, tasks share workers.
   * It is exceeded only to avoid a deadlock, as when all workers block in `getSync`. Default: `workers` plus 128.
   */
  maxProcesses?: number;
  /** Maximum number of unfinished tasks, not counting those submitted by other tasks. Default: 100,000. */
  queue?: number;
  /** The available amounts of named resources that tasks can reserve. Default: none. */
  resources?: Readonly<Record<string, number>>;
  /** Replaces a worker after this many tasks, to contain memory leaks. Default: never. */
  maxTasksPerWorker?: number;
  /**
   * Replaces a worker between tasks once it uses more private memory than this, in bytes or as a string like
   * `"512MiB"`. Default: never.
   */
  maxMemory?: Size;
  /** Draws a progress bar while tasks run, if stderr is a terminal. Default: false. */
  progress?: boolean;
  /** With false, the pool keeps its process alive only while calls are pending, and need not be closed. Default: true. */
  keepAlive?: boolean;
}

const OPEN_OPTION_NAMES = STORE_OPTION_NAMES.extend<PoolOptions>("Pool.open", {
  workers: 1,
  maxProcesses: 1,
  queue: 1,
  resources: 1,
  maxTasksPerWorker: 1,
  maxMemory: 1,
  progress: "boolean",
  keepAlive: "boolean",
});

const CONNECT_OPTION_NAMES = STORE_OPTION_NAMES.extend<ConnectOptions>("Pool.connect", {
  socket: 1,
  queue: 1,
  progress: "boolean",
  logs: "boolean",
  keepAlive: "boolean",
  reconnectTimeout: 1,
  timeout: 1,
  signal: 1,
});

/** The client number of the process that opened the pool. */
const SELF = 0;

/**
 * Worker processes that run tasks on a store. Arguments and results are stored, so large arrays are read in place.
 *
 * @example
 * ```ts
 * await using pool = await Pool.open("images", { workers: 2 });
 * const ref = double.submit(21); // a ref to a future result
 * console.log(await pool.get(ref)); // 42
 * ```
 */
export class Pool extends PoolClient implements AsyncDisposable {
  /** The store that holds arguments and results. */
  readonly store: Store;
  /** The number of workers. */
  readonly workers: number;
  /** @internal */
  override readonly isHost = true;
  /** @internal */
  readonly #host: TaskHost;
  readonly #endProgress: (() => void) | undefined;
  readonly #leave: () => void;
  readonly #unregister: () => void;
  readonly #closable: Closable = {
    store: () => this.store,
    isIdle: () => this.#host.countCalls(undefined, 1, true) === 0,
    countCalls: max => this.#host.countCalls(undefined, max),
    stop: () => this.#stop(),
  };
  readonly #releaseFinished = () => releaseFinishedCalls(this.#host, this.store);
  #isClosed = false;

  private constructor(
    store: Store,
    range: ReturnType<typeof workerRangeOf>,
    directory: string,
    options: PoolOptions,
    spawned: Child[],
  ) {
    super();
    // Loaded late, so that the workers load meanwhile. They import this file too, and never need a host.
    const { TaskHost } = require("./host/task-host.ts") as typeof import("./host/task-host.ts");
    const { min: minWorkers, max: workers, idleMs } = range;
    const { queue = 100_000, resources, maxTasksPerWorker, code, keepAlive } = options;
    this.queueLimit = queue;
    this.store = store;
    importClasses(store);
    this.workers = workers;
    const limits = { workers, minWorkers, idleMs, resources, maxTasksPerWorker, maxMemory: maxMemoryOf(options) };
    this.#host = new TaskHost(store, {
      ...limits,
      maxWorkers: options.maxProcesses,
      directory,
      inlineStore: store,
      code,
      spawned,
      keepAlive,
    });
    if (keepAlive === false) this.shutdown.keepAliveWhileBusy(this.#closable);
    this.#host.onEnd = () => this.tasks.wake(1);
    this.#host.onAllowance = (owner, count) => owner === SELF && this.tasks.allow(count);
    if (options.progress) this.#endProgress = showProgress(() => this.progress());
    attachmentOf(store).pendingReads.beforeBlocking.push((missing, deadline) => {
      const { scheduler, actorRegistry } = this.#host;
      const refuse = (why: string) => {
        const what = `getSync would deadlock: ${why} while this thread is blocked`;
        throw new InvalidArgumentError(what, { store: store.name }, "write await pool.get(ref)");
      };
      if (missing.some(ref => scheduler.isWaiting(store, ref, deadline)))
        refuse("the task cannot be assigned to a worker");
      if (!actorRegistry.flushBlocking(store, missing, deadline)) refuse("the actor cannot start the call");
    });
    beforeCollecting.add(this.#releaseFinished);
    attachmentOf(store).staysOpen = true;
    this.#leave = enterPool(this);
    this.#unregister = registerPool(join(directory, store.name), this.#host.scheduler);
  }

  /**
   * The most recently opened pool; in a worker, the pool that the worker belongs to.
   *
   * @throws InvalidArgumentError if there is none.
   * @example `const { store } = Pool.current;`
   */
  static get current(): PoolClient {
    return currentPool() as PoolClient;
  }

  /**
   * Opens or creates the named store and starts the workers.
   *
   * @throws InvalidArgumentError for invalid options or when called in a worker; the errors of `Store.open`.
   * @example `await using pool = await Pool.open("images", { workers: 1, capacity: "64MiB" });`
   */
  static open(name: string, options?: PoolOptions): Promise<Pool>;
  static async open(name: string, options: PoolOptions = {}, list?: unknown): Promise<Pool> {
    if (isCallback(list)) options = {};
    options ??= {};
    checkOptions(options, "{ workers: 8 }", OPEN_OPTION_NAMES);
    const { workers, queue, resources, maxTasksPerWorker, maxProcesses } = options;
    const storeOptions = storeOptionsOf(options);
    if (isWorker) await stopReplay();
    checkNotWorker(name);
    checkLimits(name, { maxProcesses });
    const requested = workerRangeOf(name, Math.min(availableParallelism(), maxProcesses ?? Infinity), workers);
    checkInteger(maxProcesses ?? requested.max, "maxProcesses", requested.max, Infinity, { store: name });
    const maxMemory = maxMemoryOf(options);
    checkLimits(name, { queue, maxTasksPerWorker, maxMemory });
    if (resources !== undefined) checkResources(resources);
    for (const [resource, amount] of Object.entries(resources ?? {}))
      if (!(Number.isFinite(amount) && amount >= 0))
        throw new InvalidArgumentError(`the amount of "${resource}" is ${amount}`, { store: name }, "use 0 or more");
    // If other processes cannot open the store, fall back to running tasks in this process, one at a time.
    const range = isInProcess() ? { min: 0, max: 0 } : requested;
    if (range.max > 0) checkCanSpawn();
    const directory = directoryOf(storeOptions);
    const spawned = spawnAhead(range.min);
    let store: Store | undefined;
    try {
      store = Store.open(name, { ...storeOptions, ...POOL_DEFAULTS });
      const pool = new Pool(store, range, directory, options, spawned);
      if (range.max === 0) await findEmptyContext();
      return pool;
    } catch (error) {
      store?.close();
      throw error;
    } finally {
      // The host removes the workers that it adopts, so any that remain here are left over from a failed start.
      for (const child of spawned.splice(0)) child.kill();
    }
  }

  /**
   * Connects to the workers of `plasmid serve NAME --workers N`. Several applications can share them. With `timeout`
   * or `signal`, it waits for a server that is still starting.
   *
   * @throws NodeUnavailableError if no server with workers responds in time; AbortedError; the errors of `Store.open`.
   * @example
   * ```ts
   * await using pool = await Pool.connect("features", { timeout: "30s" });
   * console.log(await pool.run(double, 21)); // 42
   * ```
   */
  static connect(name: string, options?: ConnectOptions): Promise<ConnectedPool>;
  static async connect(name: string, options: ConnectOptions = {}, list?: unknown): Promise<ConnectedPool> {
    if (isCallback(list)) options = {};
    if (isWorker) await stopReplay();
    checkNotWorker(name);
    checkShared("Pool.connect");
    options ??= {};
    checkOptions(options, "{ queue: 1000 }", CONNECT_OPTION_NAMES);
    checkLimits(name, { queue: options.queue });
    return await ConnectedPool.open(name, options);
  }

  /** @internal */
  get unfinishedCount(): number {
    return this.#host.scheduler.state.topLevelCount;
  }

  /** @internal */
  protected override awaitLone(result: ObjectRef): Promise<void> | undefined {
    return result.watcher === null ? undefined : this.#host.scheduler.awaitLone(result);
  }

  /** @internal */
  protected cancelSent(result: ObjectRef): void {
    if (!this.#isClosed) this.#host.cancel(this.store, result);
  }

  /** @internal See `Canceller`. */
  hasCall(result: ObjectRef): boolean {
    const { scheduler, actorRegistry } = this.#host;
    return scheduler.producerOf(result) !== undefined || actorRegistry.targets.some(({ queue }) => queue.find(result));
  }

  /**
   * Returns the current counts of tasks and actor calls.
   *
   * @example
   * ```ts
   * const { done, waiting } = pool.progress();
   * ```
   */
  progress(): Progress {
    const { progress } = this.#host;
    return { ...progress, waiting: progress.waiting + this.sender.deferred.all.size };
  }

  /**
   * Returns when and where the last 10,000 tasks ran, in Chrome's trace event format.
   *
   * @example
   * ```ts
   * import { writeFile } from "node:fs/promises";
   * await writeFile("trace.json", JSON.stringify(pool.trace()));
   * ```
   */
  trace(): TraceEvent[] {
    return this.#host.scheduler.history.trace;
  }

  /** @internal */
  protected async startActor({ rules, ...actor }: NewActor): Promise<ActorId> {
    const args = await putArguments(this.store, actor.args);
    return await this.#host.createActor(this.store, { ...actor, args }, rules, SELF);
  }

  /** @internal */
  async ask<Q extends Question>(question: Q, about: Subject<Q>): Promise<Answers[Q]> {
    return await this.#host.answers[question](about, SELF, currentContext()?.actor);
  }

  /** @internal */
  protected sendCall(actor: ActorAddress, call: MethodCall): void {
    const host = this.#host;
    if (call.caller === 0) return void host.callActor(actor, call);
    // Without workers, the caller may be a task or an actor in this process.
    const job = call.caller === currentCaller() ? host.scheduler.inline?.caller : undefined;
    const origin = job ? host.originOf(job.number) : host.actorRegistry.get(+call.caller)?.originOf(call.actorCall);
    host.callActor(actor, { ...call, origin });
  }

  /**
   * Waits for the tasks and actor calls that the pool has accepted, then stops the workers and closes the store.
   *
   * New calls are refused. After 30 seconds or `timeout`, the unfinished calls are cancelled, and the promise rejects.
   * `drain: false` cancels them at once, also during an earlier `close`. `drain: true` leaves the store open for reading
   * results, until a later `close()`.
   *
   * Disposal does the same as `close()`, also when an error ends its block.
   *
   * @throws (rejects) UnfinishedCallsError, after the pool has closed; InvalidArgumentError
   * @example
   * ```ts
   * const pool = await Pool.open("images", { workers: 1 });
   * await pool.close({ timeout: "1m" });
   * ```
   */
  close(options?: CloseOptions): Promise<void> {
    return this.shutdown.close(this.#closable, options);
  }

  async #stop(): Promise<void> {
    this.sender.close();
    this.#isClosed = true;
    this.queueLimit = Infinity;
    this.#leave();
    this.#unregister();
    beforeCollecting.delete(this.#releaseFinished);
    this.#endProgress?.();
    try {
      await this.#host.close(0);
      // Deliver the errors of the calls that have just failed to their waiters, before the store closes.
      if (!this.store.closed) attachmentOf(this.store).waits.poll();
    } finally {
      attachmentOf(this.store).staysOpen = false;
      this.tasks.wake(Infinity);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** @internal */
  add(call: TaskCall): void {
    this.#host.scheduler.add(call, SELF);
    // The caller may be an actor, because actors run in this process if no other process can open the store.
    const context = this.workers === 0 ? currentContext() : undefined;
    if (context?.actor !== undefined)
      this.#host.actorRegistry.get(context.actor)?.queue.addSubtask(this.store, context.call, call.results[0]!);
  }

  /** @internal */
  flush(): void {
    this.#host.scheduler.dispatch();
  }

  /** @internal */
  override checkOpen(): void {
    if (this.#isClosed) throw new InvalidArgumentError("the pool is closed", { store: this.store.name });
  }
}

function maxMemoryOf({ maxMemory }: PoolOptions): number | undefined {
  return typeof maxMemory === "string" ? parseSize(maxMemory, "maxMemory") : maxMemory;
}

function checkLimits(store: string, limits: Readonly<Record<string, number | undefined>>): void {
  for (const [option, value] of Object.entries(limits))
    if (value !== undefined) checkInteger(value, option, 1, Infinity, { store });
}
