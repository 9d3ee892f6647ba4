// The public API of plasmid-store/tasks, written by `bun run types`.
/// <reference lib="esnext.disposable" />
declare global {
  interface AbortSignal {}
}

import type {
  Duration,
  InvalidArgumentError,
  ObjectRef,
  OpenOptions,
  PlasmidError,
  Size,
  Store,
  ValueOf,
  WaitOptions,
} from "./index.js";

export { inspectSerializability } from "./codec.js";

/**
 * A class whose instances each run in their own process. Use it for state that cannot be stored, such as a connection
 * or a lock.
 *
 * @example `const Counter = actor(import.meta, "Counter", class { count = () => 1; });`
 */
export declare class Actor<C extends ActorType> {
  #private;
  /** The actor's name within its module. */
  readonly name: string;
  /** The path of the module that defines it. */
  readonly module: string;
  /** The class itself. */
  readonly type: C;
  /** @internal */
  constructor(internal: never);
  /**
   * Lists the live actors of a pool or server. In a cluster, lists those of the local node.
   *
   * @example `for (const { name, isOutdated } of await Actor.list()) console.log(name, isOutdated);`
   */
  static list(options?: ActorPoolOptions): Promise<ActorInfo[]>;
  /**
   * Starts a process that holds one instance of the class.
   *
   * @throws (rejects) TaskError if the constructor throws or no node has the resources; ActorNameTakenError; DirectoryUnavailableError if the
   * cluster cannot check the name.
   * @example `await using counter = await Counter.create({ name: "visitors", restarts: 2 });`
   */
  create(...[options]: CreateParameters<ConstructorParameters<C>>): Promise<ActorProxy<InstanceType<C>>>;
  /**
   * Starts `size` actors behind one handle. Each call goes to the actor with the fewest calls, so calls may finish in any
   * order. The group works while any of its actors lives. If one fails to start, all are stopped.
   *
   * @throws (rejects) the errors of `create`; InvalidArgumentError if the pool has too few resources for all actors.
   * @example
   * ```ts
   * await using counters = await Counter.createGroup({ size: 2, restarts: 3 });
   * await counters.add(1); // on one of them
   * await Promise.all([...counters].map(counter => counter.add(1))); // on each
   * ```
   */
  createGroup(options: GroupOptions<ConstructorParameters<C>>): Promise<ActorGroup<InstanceType<C>>>;
  /**
   * Returns the actor with this name, and creates it if there is none. Of any number of concurrent callers on a pool,
   * server or cluster, exactly one creates it, and only that caller's options apply. Set `detached` if the actor must
   * outlive that caller.
   *
   * @throws (rejects) ActorNameTakenError if an actor of another class has the name; else as `create` and `lookup`.
   * @example `const counter = await Counter.getOrCreate({ name: "requests", detached: true });`
   */
  getOrCreate(options: NamedOptions<ConstructorParameters<C>>): Promise<ActorProxy<InstanceType<C>>>;
  /**
   * Finds a named actor, from any process of the pool. Warns if it runs outdated code: after a deployment if it is
   * detached, or after a reload by `bun --hot`.
   *
   * @throws (rejects) ActorNotFoundError; in a cluster, DirectoryUnavailableError, NodeUnavailableError.
   * @example `const again = await Counter.lookup("counter");`
   */
  lookup(name: string, options?: ActorPoolOptions): Promise<ActorProxy<InstanceType<C>>>;
}

/**
 * Limits for the calls of an actor. A call that exceeds one fails with a TaskCancelledError at once. If it is queued it
 * never runs, and if it is running its `taskContext().signal` is aborted. Only an actor of an `idempotent` group is killed
 * if it ignores a timeout.
 */
export interface ActorCallOptions {
  /**
   * Maximum time for each call, including its wait behind other calls: milliseconds, or a string like `"5s"`. In a
   * map, only the item's own run counts. Default: no limit.
   */
  timeout?: Duration;
  /** Cancels the calls when it is aborted. Its reason is the `cause` of their errors. No default. */
  signal?: AbortSignal;
}

/** An actor's methods, in the form that returns refs to future results. A generator returns a `RefStream`. */
export type ActorCalls<T> = {
  readonly [K in Methods<T>]: T[K] extends (...args: infer A) => infer R
    ? (...args: Submitted<A>) => StreamOr<R, ObjectRef<Awaited<R>>>
    : never;
};

/** Options for defining an actor. */
export interface ActorDefinitionOptions<A extends unknown[] = never[], T extends object = object> {
  /**
   * Creates the instance in place of `new`, from the `args` of `Actor.create`. It is called with the class as `this`, and
   * awaited before the first call and after each restart. Default: the constructor.
   */
  create: (...args: A) => T | PromiseLike<T>;
}

/**
 * An actor's process or node was lost before the call returned. The call may have partly run. Create the actor again, or
 * give it `restarts`. If a restart has failed, `cause` is what the constructor threw.
 */
export declare class ActorDiedError extends CallError {
  readonly code: "ERR_PLASMID_ACTOR_DIED";
  constructor(what: string, place: TaskPlace, cause?: unknown);
}

/**
 * A handle to a group of actors, which works like that of one actor. Iterating over it yields its actors, and disposing of
 * it stops them all.
 */
export type ActorGroup<T> = ActorProxy<T> & Iterable<ActorProxy<T>>;

/** Options for creating a group. Those of `ActorOptions` apply to each of its actors. */
export interface ActorGroupOptions<A extends unknown[] = unknown[]> extends Omit<ActorOptions<A>, "name" | "detached"> {
  /** The number of actors, from 1 to 1,000. No default. */
  size: number;
  /**
   * The methods are safe to run twice, so a call whose actor dies runs again, alone, at most twice. An actor that ignores
   * a timeout is killed and restarted, and a result that is lost with a node is computed again. Default: false, and such a
   * call fails with ActorDiedError.
   */
  idempotent?: boolean;
}

/** The status of a live actor. */
export interface ActorInfo {
  /** The name of its class. */
  readonly type: string;
  /** The name under which `lookup` finds it, if any. */
  readonly name: string | undefined;
  /** The ID of its process, or 0 while it has none. */
  readonly pid: number;
  /** The number of pending calls. */
  readonly calls: number;
  /** The name of the node that it runs on, if that is not the one that created it. */
  readonly node?: string;
  /** How often it has restarted. */
  readonly restarts: number;
  /** Whether it is detached, and its module or anything that the module imports has changed since it started. */
  readonly isOutdated: boolean;
}

/**
 * Another actor has the name. Use `getOrCreate` or `lookup`.
 *
 * @example `await Counter.create({ name: "counter" }); // throws an ActorNameTakenError`
 */
export declare class ActorNameTakenError extends InvalidArgumentError {}

/**
 * No live actor has the name. Create it first, or use `getOrCreate`.
 *
 * @example `await Counter.lookup("nobody"); // throws an ActorNotFoundError`
 */
export declare class ActorNotFoundError extends InvalidArgumentError {}

/** Options for creating an actor. */
export interface ActorOptions<A extends unknown[] = unknown[]> extends ActorPoolOptions {
  /** The arguments of the constructor, or of `create`. Refs among them are replaced by their values. Default: none. */
  args?: A;
  /** A name under which `lookup` finds the actor. Default: none. */
  name?: string;
  /**
   * Maximum restarts after a crash or the loss of the actor's node, or `Infinity`. Each restart is delayed like a
   * task's retry, and runs the constructor again, then `onRestart` if defined. Default: 0.
   */
  restarts?: number;
  /**
   * Maximum concurrent calls, for async methods. A call counts while it waits, and a generator until it ends. Default: 1,
   * so calls run in order.
   */
  concurrency?: number;
  /** Outlives the process that created it, until it is disposed or its pool closes. Needs a `name`. Default: false. */
  detached?: boolean;
  /**
   * The number of workers that the actor reserves for its lifetime. If this option, `resources` or `near` is set, the
   * actor is scheduled like a task, and may run on any node. Default: 0.
   */
  cpus?: number;
  /** The amounts of named resources that the actor holds for its lifetime. Default: none. */
  resources?: Readonly<Record<string, number>>;
  /** In a cluster, starts the actor on the node that holds this object. Default: none. */
  near?: ObjectRef;
}

/** Selects the pool in which an actor is created or looked up. */
export interface ActorPoolOptions {
  /** The pool to use. Default: `Pool.current`. */
  pool?: PoolClient;
}

/**
 * A handle to an actor: its methods, and `with`, which applies a timeout or a signal to calls. Disposing of any handle
 * stops the actor.
 *
 * @example
 * ```ts
 * await using counter = await Counter.create();
 * console.log(await counter.add(2)); // 2
 * console.log(await counter.with({ timeout: 5000 }).add(1)); // 3
 * ```
 */
export type ActorProxy<T> = BoundActor<T> &
  AsyncDisposable &
  ("with" extends Methods<T>
    ? unknown
    : {
        with(options: ActorCallOptions): BoundActor<T>;
      });

/** A class that can be used as an actor. */
export type ActorType = new (...args: never[]) => object;

/** An actor's methods, which return promises, or a `RefStream` for a generator. The same methods under `call` return refs. */
export type BoundActor<T> = {
  readonly [K in Methods<T>]: T[K] extends (...args: infer A) => infer R
    ? (...args: Submitted<A>) => StreamOr<R, Promise<Awaited<R>>>
    : never;
} & {
  readonly call: ActorCalls<T>;
};

/** A task bound to call options by `Task.with`. */
export interface BoundTask<A extends unknown[], R, N extends number | undefined = undefined> {
  /** See `Task.submit`. */
  submit(...args: Submitted<A>): Results<R, N>;
  /** See `Task.submitAsync`. */
  submitAsync(...args: Submitted<A>): Promise<Results<R, N>>;
}

/** Options for `pool.close`. */
export interface CloseOptions {
  /**
   * With false, cancels the unfinished calls at once. With true, waits for them without a default limit, resolves even
   * after the `timeout`, and leaves the store open, so that you can read the results. Default: wait, then close the store.
   */
  drain?: boolean;
  /**
   * How long to wait before the unfinished calls are cancelled: milliseconds, or a string like `"1m"`. Default: 30,000,
   * or no limit with `drain: true`.
   */
  timeout?: Duration;
}

/** Options for `Pool.connect`. They extend those of `Store.open`. */
export interface ConnectOptions extends OpenOptions {
  /** The Unix socket of `plasmid serve`. Default: `serve.sock` in the store directory. */
  socket?: string;
  /** Maximum number of this client's unfinished tasks. Default: 100,000. */
  queue?: number;
  /** Draws a progress bar while this client's tasks run, if stderr is a terminal. Default: false. */
  progress?: boolean;
  /** Also prints the console output of this client's tasks and actors in this process. Default: true. */
  logs?: boolean;
  /** With false, the pool keeps its process alive only while calls are pending, and need not be closed. Default: true. */
  keepAlive?: boolean;
  /**
   * How long a call waits for a stopped server to come back: milliseconds, or a string like `"1m"`. With 0, calls throw
   * while it is away, and no task is resubmitted. The pool keeps trying to reconnect in any case. Default: 30,000.
   */
  reconnectTimeout?: Duration;
  /**
   * How long `Pool.connect` waits for a server that has not started yet: milliseconds, or a string like `"30s"`. Default:
   * 0, or no limit if there is a `signal`.
   */
  timeout?: Duration;
  /** Aborts that wait with an AbortedError. It has no effect once the pool is connected. Default: none. */
  signal?: AbortSignal;
}

/**
 * A client of a server's worker pool. See `Pool.connect`.
 *
 * @example `await using pool = await Pool.connect("features");`
 */
export declare class ConnectedPool extends LinkedPool implements AsyncDisposable {
  #private;
  private constructor();
  /**
   * Whether the server is accepting this client's calls. False from its shutdown until the pool has reconnected.
   *
   * @example
   * ```ts
   * await using pool = await Pool.connect("features");
   * console.log(pool.isConnected);
   * ```
   */
  get isConnected(): boolean;
  /**
   * Counts this client's tasks and actor calls, excluding nested ones. The running count can be up to 100 ms old, the others 5 ms.
   *
   * @example
   * ```ts
   * await using pool = await Pool.connect("features");
   * console.log(pool.progress().done);
   * ```
   */
  progress(): Progress;
  /**
   * Returns when and where the server's last 10,000 tasks and actor calls ran, for all clients, in Chrome's trace event format.
   *
   * @throws (rejects) NodeUnavailableError if the server has stopped and does not come back in time.
   * @example
   * ```ts
   * import { writeFile } from "node:fs/promises";
   * await using pool = await Pool.connect("features");
   * await writeFile("trace.json", JSON.stringify(await pool.trace()));
   * ```
   */
  trace(): Promise<TraceEvent[]>;
  /**
   * Waits for this client's tasks and actor calls, then closes the connection and the store.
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
   * const pool = await Pool.connect("features");
   * await pool.close({ timeout: "1m" });
   * ```
   */
  close(options?: CloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Carries one kind of context into tasks and actor calls. See `propagateContext`. */
export interface ContextPropagator<T = unknown> {
  /** Returns the caller's context as a value that can be stored, or undefined if there is none. */
  capture(): T | undefined;
  /**
   * Calls `run` once within the captured context, in the process of the task. The promise of `run` settles when the
   * attempt has finished, and rejects with what its function or generator threw, or with why its result could not be
   * stored. Nothing that happens after `run` changes the result.
   */
  restore(captured: T, run: () => Promise<void>, task: TaskContext): unknown;
}

/** Options of `mapIterable`. */
export interface MapIterableOptions<
  Refs extends boolean = boolean,
  Item = unknown,
  Batch extends number | undefined = undefined,
> extends MapOptions<Item, Batch> {
  /** With false, yields the results as they finish. Default: true, which is the order of the items. */
  ordered?: boolean;
  /** Yields a ref to each result instead of its value. Default: false. */
  refs?: Refs;
}

/** Options of `map`. */
export interface MapOptions<Item = unknown, Batch extends number | undefined = undefined> {
  /** How many small items travel to a worker together. It changes only the speed. Default: 1. */
  chunk?: number;
  /** Calls the function with arrays of this many items. Only the last is shorter. Default: with each item. */
  batch?: Batch;
  /**
   * Is called and awaited for an item that threw, crashed its process, timed out or could not be encoded. The item is then
   * left out, and the map goes on. An error of `onError` ends the map. Default: the first failure ends the map.
   */
  onError?(
    error: PlasmidError & {
      readonly index: number;
    },
    item: Item,
  ): unknown;
  /**
   * Cancels the whole `map` after this many milliseconds, or after a time like `"1m"`. For each item, use `with`.
   * Default: no timeout.
   */
  timeout?: Duration;
  /** Aborting this signal cancels the `map`. Default: none. */
  signal?: AbortSignal;
}

/** An argument value, or a ref to it. */
export type OrRef<T> = T | ObjectRef<T>;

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
export declare class Pool extends PoolClient implements AsyncDisposable {
  #private;
  /** The store that holds arguments and results. */
  readonly store: Store;
  /** The number of workers. */
  readonly workers: number;
  private constructor();
  /**
   * The most recently opened pool; in a worker, the pool that the worker belongs to.
   *
   * @throws InvalidArgumentError if there is none.
   * @example `const { store } = Pool.current;`
   */
  static get current(): PoolClient;
  /**
   * Opens or creates the named store and starts the workers.
   *
   * @throws InvalidArgumentError for invalid options or when called in a worker; the errors of `Store.open`.
   * @example `await using pool = await Pool.open("images", { workers: 1, capacity: "64MiB" });`
   */
  static open(name: string, options?: PoolOptions): Promise<Pool>;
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
  /**
   * Returns the current counts of tasks and actor calls.
   *
   * @example
   * ```ts
   * const { done, waiting } = pool.progress();
   * ```
   */
  progress(): Progress;
  /**
   * Returns when and where the last 10,000 tasks ran, in Chrome's trace event format.
   *
   * @example
   * ```ts
   * import { writeFile } from "node:fs/promises";
   * await writeFile("trace.json", JSON.stringify(pool.trace()));
   * ```
   */
  trace(): TraceEvent[];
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
  close(options?: CloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * The pool API that is available both in applications and inside tasks.
 *
 * @example `console.log(await Pool.current.run(double, 21)); // 42`
 */
export declare abstract class PoolClient {
  #private;
  /** The store that holds arguments and results. */
  abstract readonly store: Store;
  /** The number of workers. */
  abstract readonly workers: number;
  /**
   * Cancels a task, whose result becomes a TaskCancelledError. A queued task never runs. A running task has its signal
   * aborted (see `taskContext`); if it keeps running, a second `cancel` kills its worker. No-op for a finished task.
   * Actor calls can be cancelled too, but an actor's process is never killed for that.
   *
   * @example `pool.cancel(ref);`
   */
  cancel(result: ObjectRef): void;
  /**
   * Waits for and returns a task's result, or any other object in the store. Given an array of refs, returns an array
   * of values.
   *
   * @throws (rejects) TaskError, WorkerDiedError, TaskCancelledError, TaskUnknownError; for an actor's call,
   * ActorDiedError; the errors of `Store.get`.
   * @example
   * ```ts
   * const value = await pool.get(double.submit(21));
   * const [two, four] = await pool.get([double.submit(1), double.submit(2)]);
   * ```
   */
  get<T>(ref: ObjectRef<T>, options?: WaitOptions): Promise<T>;
  get<T>(refs: readonly ObjectRef<T>[], options?: WaitOptions): Promise<T[]>;
  get<const R extends ObjectRef | readonly ObjectRef[]>(refs: R, options?: WaitOptions): Promise<ValueOf<R>>;
  /**
   * Runs a task in this pool and returns its value. Waits like `submitAsync` if the queue or the store is full. The
   * result does not stay in the store, except for the bytes of large arrays while you use them.
   *
   * @throws (rejects) the errors of `submitAsync` and `get`; InvalidArgumentError for a generator.
   * @example
   * ```ts
   * console.log(await pool.run(double, 21)); // 42
   * console.log(await pool.run(double.with({ timeout: 5000 }), 4)); // 8
   * ```
   */
  run<A extends unknown[], R, N extends number | undefined = undefined>(
    this: NoGenerator<R, "pool.run cannot run a generator: write for await (const ref of task.submit(...))">,
    task: Task<A, R, N> | BoundTask<A, R, N>,
    ...args: NoInfer<Submitted<A>>
  ): Promise<Awaited<R>>;
  /**
   * Yields refs in the order they become ready, including those of failed tasks.
   *
   * @throws (rejects) TimedOutError if no further ref becomes ready within `timeout`; AbortedError.
   * @example `for await (const done of pool.asCompleted(refs)) console.log(await pool.get(done));`
   */
  asCompleted<T>(refs: Iterable<ObjectRef<T>>, options?: WaitOptions): AsyncGenerator<ObjectRef<T>, void>;
  /**
   * Runs a task, or a method of an actor or a group, on each item and returns the results in order. A generator adds each
   * of its values. Items are consumed as workers become free, so a long source does not fill the store. Items that are refs
   * are resolved. Without `onError`, a failure cancels the remaining calls. The options of `with` apply to each item. The
   * option `args` has further arguments, which follow the item in each call. They are stored once, and read for each item.
   *
   * An iterator's items are captured as they are yielded. Those of an array, Set or Map are captured at the call, up to
   * 32 MiB of waiting items. If one beyond that has changed before its turn, the call rejects with InvalidArgumentError.
   *
   * @throws (rejects) the first error of any item, with its `index`; TaskCancelledError after `timeout` or `signal`;
   * InvalidArgumentError.
   * @example `const doubled = await pool.map(double, [1, 2, 3], { chunk: 2 });`
   */
  map<T, R, A extends unknown[] = [], Given = undefined, Batch extends number | undefined = undefined, Item = unknown>(
    this: MapCheck<A, Given>,
    task: Mapper<T, A, R>,
    items: NoInfer<MapItems<T, Batch>> & (Iterable<Item> | AsyncIterable<Item>),
    options?: MapOptions<NoInfer<FailedItem<Item, Batch>>, Batch> & MapArguments<A, Given>,
  ): Promise<MapResult<R>[]>;
  /**
   * Like `map`, but yields the results, as `for await (const item of items) yield await task(item)` would. It starts with the
   * loop, captures each item when its turn comes, and stays only a bounded number of items and bytes ahead. A failure
   * cancels the later calls, and is thrown after the earlier results. Leaving the loop closes the source and cancels all
   * calls. With `refs: true` it can be the source of another map, which then releases each ref.
   *
   * @throws InvalidArgumentError; in the loop, the errors of `map`.
   * @example `for await (const doubled of pool.mapIterable(double, [1, 2, 3], { ordered: false })) console.log(doubled);`
   */
  mapIterable<
    T,
    R,
    A extends unknown[] = [],
    Given = undefined,
    Refs extends boolean = false,
    Batch extends number | undefined = undefined,
    Item = unknown,
  >(
    this: MapCheck<A, Given>,
    task: Mapper<T, A, R>,
    items: NoInfer<MapItems<T, Batch>> & (Iterable<Item> | AsyncIterable<Item>),
    options?: MapIterableOptions<Refs, NoInfer<FailedItem<Item, Batch>>, Batch> & MapArguments<A, Given>,
  ): AsyncGenerator<Refs extends true ? ObjectRef<MapResult<R>> : MapResult<R>, void>;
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

/** The counts of a pool's tasks and actor calls. */
export interface Progress {
  /** Those not yet assigned to a worker, or queued behind other calls of their actor. */
  readonly waiting: number;
  /** Those assigned to a worker, or started by their actor. */
  readonly running: number;
  /** Finished ones, including failed and cancelled ones. */
  readonly done: number;
  /** The finished ones that have failed or timed out. Cancelled ones don't count. */
  readonly failed: number;
}

/**
 * The values of a generator task or of an actor's generator method, as refs. They arrive while the task runs, which stays at most 32 values ahead of the
 * reader (two if they are large). A stream can be read once, by one reader, which may be another task or an actor. The
 * generator is cancelled once nothing holds a copy of the stream that could still be read.
 *
 * @example
 * ```ts
 * for await (const ref of count.submit(3)) console.log(await pool.get(ref));
 * ```
 */
export declare class RefStream<T = unknown> implements AsyncIterable<ObjectRef<T>> {
  #private;
  /** @internal */
  constructor(internal: never);
  /**
   * A ref to the number of values, ready when the task finishes. Pass it to `cancel` to stop the task.
   *
   * @example `pool.cancel(stream.done);`
   */
  get done(): ObjectRef<number>;
  /**
   * Yields a ref to each value. Closing the iterator cancels the generator at once, also before its next value.
   *
   * @throws TaskError or another task error, after the preceding values; InvalidArgumentError for a second reader.
   */
  [Symbol.asyncIterator](): AsyncGenerator<ObjectRef<T>, void>;
}

/**
 * What `submit` returns for a function that returns `R`: a ref to the future result, a `RefStream` for a generator, or
 * an array of N refs for a task with `returns: N`.
 */
export type Results<R, N extends number | undefined = undefined> = [N] extends [number]
  ? RefsOf<Awaited<R>, N>
  : IsAnyOrNever<R> extends true
    ? ObjectRef<R>
    : [R] extends [Yielding<infer T>]
      ? RefStream<T>
      : ObjectRef<Awaited<R>>;

/** Options for a single call of a task. */
export interface SubmitOptions {
  /** The pool to submit to. Default: the most recently opened one; in a worker, the worker's pool. */
  pool?: TaskPool;
  /** Cancels the task this long after it starts: milliseconds, or a string like `"5s"`. Default: no timeout. */
  timeout?: Duration;
  /** Aborting this signal cancels the task. Default: none. */
  signal?: AbortSignal;
  /** In a cluster, runs the task on the node that holds this object. Default: the node with the most argument bytes. */
  near?: ObjectRef;
  /** Overrides `TaskOptions.priority`. Default: the task's value. */
  priority?: number;
  /** Overrides `TaskOptions.cpus`. Default: the task's value. */
  cpus?: number;
  /** Overrides `TaskOptions.resources`. Default: the task's value. */
  resources?: Readonly<Record<string, number>>;
}

/** A task's arguments as `submit` accepts them: each one can be a value or a ref, and a ref arrives as its value. */
export type Submitted<A extends readonly unknown[]> = {
  [K in keyof A]:
    | IfSome<
        A[K],
        ObjectRef,
        | Exclude<A[K], ObjectRef>
        | "a ref argument arrives as its value: declare the parameter as that value, or nest the ref, as in { ref }",
        A[K]
      >
    | ObjectRef<A[K]>;
};

/**
 * A function that runs in the workers of a pool.
 *
 * @example
 * ```ts
 * console.log(double.run(21)); // 42, in this process
 * console.log(await pool.get(double.submit(21))); // 42, in a worker
 * ```
 */
export declare class Task<A extends unknown[] = never[], R = unknown, N extends number | undefined = undefined>
  implements BoundTask<A, R, N>
{
  /** The task's name within its module. */
  readonly name: string;
  /** The path of the module that defines it. */
  readonly module: string;
  /** The underlying function. Calling it runs it in the current process. */
  readonly run: (...args: A) => R;
  #private;
  /** @internal */
  constructor(internal: never);
  /**
   * Queues the function to run in a worker and immediately returns a ref to its future result. Any argument can be a
   * ref, even to a pending result; the task starts once that is ready.
   *
   * @throws InvalidArgumentError if no pool is open; TaskQueueFullError; EncodeError; StoreFullError.
   * @example
   * ```ts
   * const five = sum.submit(2, 3);
   * console.log(await pool.get(sum.submit(five, 4))); // 9
   * ```
   */
  submit(...args: Submitted<A>): Results<R, N>;
  /**
   * Like `submit`, but waits while the queue is full or the store has no space for the arguments.
   *
   * @throws (rejects) the errors of `submit` except TaskQueueFullError; StoreFullError only after 10 minutes.
   * @example
   * ```ts
   * for (let i = 0; i < 10; i++) await double.submitAsync(i);
   * ```
   */
  submitAsync(...args: Submitted<A>): Promise<Results<R, N>>;
  /**
   * Binds call options to the task. `returns` overrides `TaskOptions.returns`.
   *
   * @throws InvalidArgumentError if `options` is not an object, `pool` is not a pool, or `returns` is invalid.
   * @example
   * ```ts
   * await pool.get(slow.with({ timeout: 10 }).submit(60_000)); // throws a TaskCancelledError
   * ```
   */
  with<M extends number | undefined = N>(options: SubmitOptions & Returns<R, M>): BoundTask<A, R, NoInfer<M>>;
}

/** The task was cancelled or exceeded its `timeout`. */
export declare class TaskCancelledError extends CallError {
  readonly code: "ERR_PLASMID_TASK_CANCELLED";
  constructor(what: string, place: TaskPlace, cause?: unknown);
}

/**
 * Information about the running task, available inside its function.
 *
 * @example
 * ```ts
 * const poll = task(import.meta, "poll", async () => {
 *   while (!taskContext()?.signal.aborted) await new Promise(resolve => setTimeout(resolve, 10));
 * });
 * ```
 */
export interface TaskContext {
  /** The name of the task. */
  readonly task: string;
  /** Aborted when the task is cancelled. */
  readonly signal: AbortSignal;
  /** The name of the node that runs the task. Undefined outside a cluster. */
  readonly node: string | undefined;
  /** 1 for the first attempt, and one more for each retry, on whichever node. */
  readonly attempt: number;
  /**
   * The indexes of the units that the task holds of each of its `resources`, such as `{ gpu: [1] }`. The list is empty
   * for a resource of which the pool has more than 256.
   */
  readonly resources: Readonly<Record<string, readonly number[]>>;
}

/**
 * A task threw an error, available as `cause`. Every `get` of the task's result throws this.
 *
 * @example
 * ```ts
 * await pool.get(divide.submit(1, 0)); // throws a TaskError
 * ```
 */
export declare class TaskError extends CallError {
  readonly code: "ERR_PLASMID_TASK";
  constructor(what: string, place: TaskPlace, cause?: unknown);
}

/** Options of a task definition. */
export interface TaskOptions {
  /** Maximum retries after a worker crash or a `retryOn` error. Default: 3 with `idempotent` or `retryOn`, else 0. */
  retries?: number;
  /**
   * The delay before the first retry, in milliseconds or as a string like `"1s"`. It doubles with each retry, up to 10
   * seconds, and is lengthened by up to half at random. Default: 100.
   */
  retryDelay?: Duration;
  /** The task is safe to run twice, so it is retried if its worker dies. Default: false. */
  idempotent?: boolean;
  /** Decides whether to retry after an error. Runs in the worker. Default: errors are not retried. */
  retryOn?: (error: unknown) => boolean;
  /** The function returns an array of this length, and `submit` returns a ref per element. Default: a single ref. */
  returns?: number;
  /**
   * Serializes the function and its captured variables instead of referring to its module, so the task can be defined
   * anywhere. See `capture`. Default: false.
   */
  code?: boolean;
  /** Queued calls with a higher priority start first. Default: that of the submitting task, or 0. */
  priority?: number;
  /** Workers reserved per call, for multithreaded functions. Use 0 for a task that only waits. Default: 1. */
  cpus?: number;
  /** How much of the pool's `resources` each call reserves. Default: none. */
  resources?: Readonly<Record<string, number>>;
}

/** Identifies a failed task and the process it ran in. */
export interface TaskPlace {
  /** The name of the task. */
  readonly task: string;
  /** The process ID, or 0 if the task never ran. */
  readonly pid: number;
  /** In a cluster, the name of the node on which the task ran, if it is known. */
  readonly node?: string | undefined;
}

/** The pool's `queue` limit is reached. Use `submitAsync` to wait for space. */
export declare class TaskQueueFullError extends PlasmidError {
  readonly code: "ERR_PLASMID_TASK_QUEUE_FULL";
  constructor(limit: number, reason?: "tasks" | "actor refs" | "stalled actor");
}

/** A worker imported the task's module, but the module does not define the task. Define tasks at the top level. */
export declare class TaskUnknownError extends CallError {
  readonly code: "ERR_PLASMID_TASK_UNKNOWN";
  constructor(what: string, place: TaskPlace, cause?: unknown);
}

/** One task run, in the trace format of Chrome (`chrome://tracing`) and Perfetto. */
export interface TraceEvent {
  /** The name of the task. */
  readonly name: string;
  /** The event type: a complete event, which has a duration. */
  readonly ph: "X";
  /** The start time in microseconds since the Unix epoch. */
  readonly ts: number;
  /** The duration in microseconds. */
  readonly dur: number;
  /** The worker's process ID. */
  readonly pid: number;
  /** Same as `pid`. */
  readonly tid: number;
  /** Details that the viewer shows for the selected task. */
  readonly args: {
    readonly failed: boolean;
  };
}

/**
 * A pool was closed or an actor was disposed of, and `count` calls did not finish in time. They were cancelled, and the
 * pool or actor has stopped. Await the calls first, or pass `timeout` or `drain: false` to `close`.
 */
export declare class UnfinishedCallsError extends PlasmidError {
  readonly code: "ERR_PLASMID_UNFINISHED_CALLS";
  /** The number of calls that were cancelled. */
  readonly count: number;
  constructor(count: number, what: string, advice: string);
}

/** A worker died before finishing its task. Only `idempotent` tasks are retried after that. */
export declare class WorkerDiedError extends CallError {
  readonly code: "ERR_PLASMID_WORKER_DIED";
  constructor(what: string, place: TaskPlace);
}

/** A number of workers that follows the load. Workers start when tasks are queued, and exit when they are idle. */
export interface WorkerRange {
  /** The number of workers that stay when the pool is idle. Default: 0. */
  min?: number;
  /** The number of tasks that may compute at once. Default: one per CPU, or `min` if that is more. */
  max?: number;
  /** A worker beyond `min` exits after this idle time: milliseconds, or a string like `"1m"`. Default: 10,000. */
  idle?: Duration;
}

/**
 * Defines an actor class. Actor processes import the module, so define it at the top level.
 *
 * @param meta the module's `import.meta`, or `module` in CommonJS
 * @param name the name of the class; must be unique in the module
 * @throws InvalidArgumentError if an argument is invalid.
 * @example
 * ```ts
 * class Stopwatch {
 *   #since = Date.now();
 *   age() {
 *     return Date.now() - this.#since;
 *   }
 * }
 * const Clock = actor(import.meta, "Clock", Stopwatch);
 * ```
 */
export declare function actor<C extends ActorType>(
  meta:
    | ImportMeta
    | {
        readonly filename: string;
      }
    | {
        readonly url: string;
      },
  name: string,
  type: C,
): Actor<C>;

/**
 * Defines an actor class with an asynchronous start: `create` replaces `new`, so the constructor may be private.
 *
 * @example
 * ```ts
 * class Greeter {
 *   greeting = "";
 *   static async load(greeting: string) {
 *     return Object.assign(new Greeter(), { greeting });
 *   }
 * }
 * const Greeting = actor(import.meta, "Greeting", Greeter, { create: Greeter.load });
 * ```
 */
export declare function actor<T extends object, A extends unknown[]>(
  meta:
    | ImportMeta
    | {
        readonly filename: string;
      }
    | {
        readonly url: string;
      },
  name: string,
  type: NewableFunction & {
    readonly prototype: object;
  },
  options: ActorDefinitionOptions<A, T>,
): Actor<Extract<new (...args: A) => T, ActorType>>;

/**
 * Whether this process is a pool's worker or an actor. Those import the modules that define tasks, so run the rest of
 * such a module under `if (!isWorker)`. Unlike `import.meta.main`, that also works under PM2 and in a bundle.
 */
export declare const isWorker: boolean;

/** Lets task modules finish asynchronous work, such as exporting spans, before their process exits. */
/**
 * Calls `hook` before this worker or actor process exits, unless the process is killed or the result is disposed. All
 * hooks run at once, and get five seconds. Their errors are logged. `pool.close()` and `process.exit()` wait for them.
 *
 * In the application's own process, hooks run only when a pool with `workers: 0` closes, once for each such pool.
 *
 * @throws InvalidArgumentError if `hook` is not a function.
 * @example
 * ```ts
 * const lines: string[] = [];
 * using _flush = onWorkerStop(() => console.log(lines.join("\n")));
 * ```
 */
export declare function onWorkerStop(hook: () => unknown): Disposable;

/**
 * Carries context from `submit`, `run`, `map` and actor calls into the functions that they run, until the result is
 * disposed. Workers need the propagator too, so call this in a module that your tasks' modules import, or in a preload.
 * Without it, a call that has this context fails.
 *
 * @param name identifies the propagator across processes; a later one with the same name replaces it
 * @throws InvalidArgumentError if an argument is invalid.
 * @example
 * ```ts
 * import { AsyncLocalStorage } from "node:async_hooks";
 *
 * const user = new AsyncLocalStorage<string>();
 * using _user = propagateContext("user", { capture: () => user.getStore(), restore: (id, run) => user.run(id, run) });
 * ```
 */
export declare function propagateContext<T>(name: string, propagator: ContextPropagator<T>): Disposable;

/**
 * Defines a task. Workers import the module and look the task up by name, so define it at the top level. If the module
 * also opens a pool, guard that with `if (!isWorker)`.
 *
 * @param meta the module's `import.meta`, or `module` in CommonJS
 * @param name the task's name; must be unique in the module unless the task has the `code` option
 * @throws InvalidArgumentError if an argument is invalid.
 * @example `const resize = task(import.meta, "resize", (image: Uint8Array) => image.subarray(0, 10), { idempotent: true });`
 */
export declare function task<A extends unknown[], R, N extends number | undefined = undefined>(
  meta:
    | ImportMeta
    | {
        readonly filename: string;
      }
    | {
        readonly url: string;
      },
  name: string,
  run: (...args: A) => R,
  options?: TaskOptions & Returns<R, N>,
): Task<A, R, N>;

/**
 * Returns the context of the current task, or undefined outside a task.
 *
 * @example `const signal = taskContext()?.signal;`
 */
export declare function taskContext(): TaskContext | undefined;

/** The failure of a call, which is stored in place of its result. */
declare abstract class CallError extends PlasmidError implements TaskPlace {
  readonly task: string;
  readonly pid: number;
  readonly node?: string | undefined;
  /** From a map, the position of the item among all items. For a batch, that of its first item. */
  readonly index?: number;
  constructor(code: string, what: string, { task, pid, node }: TaskPlace, options?: ErrorOptions);
}

/** The parameters of `Actor.create`. The options are optional if the constructor needs no arguments. */
type CreateParameters<A extends unknown[]> = [] extends A
  ? [options?: ActorOptions<Submitted<A>>]
  : [
      options: ActorOptions<Submitted<A>> & {
        args: Submitted<A>;
      },
    ];

/** What `onError` gets, if the source yields `Item`. */
type FailedItem<Item, Batch> = [Batch] extends [undefined] ? Item : Item[];

type GroupOptions<A extends unknown[]> = ActorGroupOptions<Submitted<A>> &
  ([] extends A
    ? unknown
    : {
        args: Submitted<A>;
      });

/**
 * `Yes` if a member of `T` is a `Kind`, and `No` otherwise. A conditional type would accept no value while `T` is a type
 * parameter, which would break generic wrappers. An indexed type then accepts what its index signature does.
 */
type IfSome<T, Kind, Yes, No> = ({
  yes: Yes;
} & {
  [key: string]: No;
})[IsAnyOrNever<Extract<T, Kind>> extends true ? string : "yes"];

/** Detects `any` and `never`, which would otherwise match the generator branch of `Results`. */
type IsAnyOrNever<T> = [T] extends [never] ? true : 0 extends 1 & T ? true : false;

/** The length of a tuple type, or `number` for other types. */
type LengthOf<V> = V extends readonly unknown[] ? V["length"] : number;

/** A pool whose host is in another process: a server's pool, or a worker's own pool as its tasks see it. */
declare class LinkedPool extends PoolClient {
  #private;
  /** @internal */
  constructor(internal: never);
  /**
   * The store that holds arguments and results.
   *
   * @example `const { store } = Pool.current;`
   */
  get store(): Store;
  /**
   * The number of workers.
   *
   * @example `const { workers } = Pool.current;`
   */
  get workers(): number;
}

/** The option `args`. `Given` records whether it was passed. */
type MapArguments<A extends unknown[], Given> = {
  args?: NoInfer<Readonly<Submitted<A>>>;
} & {
  args?: Given;
};

/** The type of `this` for a map, which turns a mistake into advice. */
type MapCheck<A, Given> = IfSome<
  [Given, A],
  [undefined, [unknown, ...unknown[]]],
  "pass the other arguments as { args: [...] }",
  unknown
>;

/** An item of a map as a value or a ref, if the function takes a `T`. */
type MapItem<T, Batch> = [Batch] extends [undefined]
  ? Submitted<[T]>[0]
  : T extends readonly (infer E)[]
    ? Submitted<[E]>[0]
    : never;

/** The items of a map. */
type MapItems<T, Batch = undefined> = Iterable<MapItem<T, Batch>> | AsyncIterable<MapItem<T, Batch>>;

/** What a map yields for a function that returns `R`: the values of a generator, and otherwise the result. See `StreamOr`. */
type MapResult<R> =
  IsAnyOrNever<R> extends true
    ? Awaited<R>
    : [R, true] extends [Yielding<infer T>, infer IsKnown]
      ? IsKnown extends true
        ? T
        : never
      : Awaited<R>;

/** What `map` and `mapIterable` call for each item: a task, or a method of an actor or a group. */
type Mapper<T, A extends unknown[], R> =
  | Task<[T, ...A], R>
  | BoundTask<[T, ...A], R>
  | ((item: OrRef<T>, ...args: A) => ObjectRef<R> | Promise<R> | RefStream<R>);

/** The longest tuple that `Repeat` builds, to stay within TypeScript's recursion limit. */
type MaxTupleLength = 500;

type Method = (...args: never[]) => unknown;

type Methods<T> = {
  [K in keyof T]: T[K] extends Method ? K : never;
}[keyof T] &
  string;

/** The options of `Actor.getOrCreate`: a name, and `args` unless the constructor needs none. */
type NamedOptions<A extends unknown[]> = ActorOptions<Submitted<A>> & {
  name: string;
} & ([] extends A
    ? unknown
    : {
        args: Submitted<A>;
      });

/** The type of `this` for a method that cannot call a function that returns `R` if that is a generator. */
type NoGenerator<R, Advice> = IfSome<Awaited<R>, Yielding, Advice, unknown>;

/** The interface that every registered pool provides. */
interface OpenPool {
  /** The store that holds arguments and results. */
  readonly store: Store;
}

type RefsOf<V, N extends number> = V extends readonly unknown[]
  ? number extends V["length"]
    ? Repeat<ObjectRef<V[number]>, N>
    : {
        -readonly [K in keyof V]: ObjectRef<V[K]>;
      }
  : never;

type Repeat<T, N extends number, L extends T[] = []> = number extends N
  ? T[]
  : L["length"] extends N
    ? L
    : L["length"] extends MaxTupleLength
      ? T[]
      : Repeat<T, N, [...L, T]>;

/** The option `returns`, which must fit `R`. In `N & LengthOf<…>`, `N` would not be inferred from a `number`. */
type Returns<R, N> = {
  returns?: N;
} & {
  returns?: LengthOf<Awaited<R>>;
};

/**
 * `RefStream` if `R` is what a generator function returns, and otherwise `Else`. While `R` is a type parameter, `IsKnown` is
 * not inferred, so generic code can use the result as `Else`.
 */
type StreamOr<R, Else> =
  IsAnyOrNever<R> extends true
    ? Else
    : [R, true] extends [Yielding<infer T>, infer IsKnown]
      ? IsKnown extends true
        ? RefStream<T>
        : never
      : Else;

/** Accepts task submissions: a pool, or a worker's link to its pool. */
interface TaskPool extends OpenPool {}

/** What a generator function returns. */
type Yielding<T = unknown> = (Iterator<T> & Iterable<T>) | (AsyncIterator<T> & AsyncIterable<T>);

export {};
