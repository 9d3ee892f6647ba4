// The public API of plasmid-store/tasks, written by `bun run types`.
/// <reference lib="esnext.disposable" />
declare global {
  interface AbortSignal {}
}

import type { ObjectRef, OpenOptions, PlasmidError, Store, WaitOptions } from "./index.js";

export { inspectSerializability } from "./codec.js";

/**
 * A class whose objects live in processes of their own. State that cannot be stored, such as a connection or a lock, belongs there.
 *
 * @example `const Counter = actor(import.meta, "Counter", class { count = () => 1; });`
 */
export declare class Actor<C extends ActorType> {
  /** The name within its module. */
  readonly name: string;
  /** The path of the module that defines it. */
  readonly module: string;
  /** The class itself. */
  readonly type: C;
  #private;
  /** @internal */
  constructor(internal: never);
  /**
   * Starts a process with one object of the class.
   *
   * @throws (rejects) TaskError if the constructor throws; InvalidArgumentError if the name is taken; DirectoryUnavailableError if a cluster cannot check it.
   * @example `await using counter = await Counter.create({ name: "visitors", restarts: 2 });`
   */
  create(...[options]: CreateParameters<ConstructorParameters<C>>): Promise<ActorProxy<InstanceType<C>>>;
  /**
   * The actor with a name, in any process of the pool.
   *
   * @throws (rejects) InvalidArgumentError if there is none; in a cluster also DirectoryUnavailableError and NodeUnavailableError.
   * @example `const again = await Counter.lookup("counter");`
   */
  lookup(name: string): Promise<ActorProxy<InstanceType<C>>>;
}

/**
 * The methods of an actor, which return refs to their future results.
 *
 * @example `const calls: ActorCalls<{ add(by: number): number }> = (await Counter.create()).call;`
 */
export type ActorCalls<T> = {
  readonly [K in Methods<T>]: T[K] extends (...args: infer A) => infer R
    ? (...args: Submitted<A>) => ObjectRef<Awaited<R>>
    : never;
};

/**
 * The process of an actor has ended, so the call has no result. The actor may have begun it.
 *
 * @example `if (error instanceof ActorDiedError) console.error("create the actor again:", error.message);`
 */
export declare class ActorDiedError extends PlasmidError implements TaskPlace {
  readonly code: "ERR_PLASMID_ACTOR_DIED";
  readonly task: string;
  readonly pid: number;
  constructor(what: string, { task, pid }: TaskPlace);
}

/**
 * How an actor is made.
 *
 * @example `const options: ActorOptions<[string]> = { args: ["one"], name: "counter", restarts: 2 };`
 */
export interface ActorOptions<A extends unknown[] = unknown[]> {
  /** The parameters of the constructor. Default: none. */
  args?: A;
  /** The name for `lookup`. Default: none. */
  name?: string;
  /** How often the actor is made again after its process has died. Its constructor then runs again, and after it `onRestart` if there is one. Default: 0. */
  restarts?: number;
  /** Calls that run at once, for methods that wait. Default: 1, so that calls run in order. */
  concurrency?: number;
  /** The actor lives on when the program that created it ends, until its `using` block or its pool does. It needs a name. Default: false. */
  detached?: boolean;
}

/**
 * An actor, as other processes use it. Its methods return promises; those of `call` return refs.
 *
 * @example
 * ```ts
 * await using counter = await Counter.create();
 * console.log(await counter.add(2)); // 2
 * ```
 */
export type ActorProxy<T> = {
  readonly [K in Methods<T>]: T[K] extends (...args: infer A) => infer R
    ? (...args: Submitted<A>) => Promise<Awaited<R>>
    : never;
} & {
  readonly call: ActorCalls<T>;
} & AsyncDisposable;

/**
 * A class that an actor can have.
 *
 * @example `const type: ActorType = class {};`
 */
export type ActorType = new (...args: never[]) => object;

/**
 * A call of a task with options.
 *
 * @example `const bound: BoundTask<[number], number> = double.with({ timeoutMs: 1000 });`
 */
export interface BoundTask<A extends unknown[], R, N extends number | undefined = undefined> {
  /** As `Task.submit`. */
  submit(...args: Submitted<A>): Results<R, N>;
  /** As `Task.submitAsync`. */
  submitAsync(...args: Submitted<A>): Promise<Results<R, N>>;
}

/**
 * How to connect to the workers of a server: the options of `Store.open`, and these.
 *
 * @example `const options: ConnectOptions = { socket: "/run/plasmid/serve.sock" };`
 */
export interface ConnectOptions extends OpenOptions {
  /** The Unix socket of `plasmid serve`. Default: `serve.sock` in the directory of the stores. */
  socket?: string;
  /** The most tasks of this program that are not done. Default: 100,000. */
  queue?: number;
  /** Draws a progress bar while tasks of this program run, if the standard error is a terminal. Default: false. */
  progress?: boolean;
  /** Prints the console lines of this program's tasks and actors here, too. Default: true. */
  logs?: boolean;
}

/**
 * The workers of a server, as a program uses them: see `Pool.connect`.
 *
 * @example `const open = (): Promise<ConnectedPool> => Pool.connect("features");`
 */
export declare class ConnectedPool extends LinkedPool implements AsyncDisposable {
  #private;
  private constructor();
  /**
   * The numbers of this program's tasks, without nested ones. That of running tasks can be 100 ms old.
   *
   * @example
   * ```ts
   * const connected = await Pool.connect("features").catch(() => undefined);
   * console.log(connected?.progress().done);
   * ```
   */
  progress(): Progress;
  /**
   * When and where the server's last 10,000 tasks ran, also those of other programs, in the format of Chrome's trace viewer.
   *
   * @throws (rejects) NodeUnavailableError if the server has ended.
   * @example
   * ```ts
   * const connected = await Pool.connect("features").catch(() => undefined);
   * console.log((await connected?.trace())?.length);
   * ```
   */
  trace(): Promise<TraceEvent[]>;
  /**
   * Ends the connection, and closes the store. The server cancels the tasks of this program that are not done.
   *
   * @example
   * ```ts
   * const connected = await Pool.connect("features").catch(() => undefined);
   * await connected?.close();
   * ```
   */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * A pool in another process: that of a server, or the one to which a worker belongs.
 *
 * @example `const open = (): Promise<LinkedPool> => Pool.connect("features");`
 */
export declare class LinkedPool extends PoolClient {
  #private;
  readonly store: Store;
  readonly workers: number;
  /** @internal */
  constructor(internal: never);
  /**
   * See `PoolClient.cancel`.
   *
   * @example `pool.cancel(slow.submit(1000));`
   */
  cancel(result: ObjectRef): void;
}

/**
 * How `map` divides its items.
 *
 * @example `const options: MapOptions = { chunk: 16 };`
 */
export interface MapOptions {
  /** Items that one task gets. Default: 1. */
  chunk?: number;
}

/**
 * A parameter, or a ref to it.
 *
 * @example `const parameter: OrRef<number> = pool.store.put(1);`
 */
export type OrRef<T> = T | ObjectRef<T>;

/**
 * Processes that run tasks on the objects of a store. Parameters and results are objects: large arrays are read in place.
 *
 * @example
 * ```ts
 * await using two = await Pool.open("more", { workers: 2, lifetime: "last-close", capacity: "16MiB" });
 * const ref = double.submit(21); // a ref to a future result
 * console.log(await two.get(ref)); // 42
 * ```
 */
export declare class Pool extends PoolClient implements AsyncDisposable {
  #private;
  readonly store: Store;
  readonly workers: number;
  private constructor();
  /**
   * The pool that was opened last; in a worker, the pool that it belongs to.
   *
   * @throws InvalidArgumentError if there is none.
   * @example `const { store } = Pool.current;`
   */
  static get current(): PoolClient;
  /**
   * Opens the store of this name, or makes it, and starts the workers.
   *
   * @throws InvalidArgumentError, also in a worker that imports a module which opens a pool; the errors of `Store.open`.
   * @example `await using one = await Pool.open("more", { workers: 1, capacity: "64MiB", lifetime: "last-close" });`
   */
  static open(name: string, options?: PoolOptions): Promise<Pool>;
  /**
   * Uses the workers of `plasmid serve NAME --workers N`. Several programs can share them.
   *
   * @throws NodeUnavailableError if no server with workers answers; the errors of `Store.open`.
   * @example
   * ```ts
   * await Pool.connect("nobody-serves-this"); // throws a NodeUnavailableError
   * ```
   */
  static connect(name: string, options?: ConnectOptions): Promise<ConnectedPool>;
  /**
   * See `PoolClient.cancel`.
   *
   * @example `pool.cancel(slow.submit(1000));`
   */
  cancel(result: ObjectRef): void;
  /**
   * The numbers of tasks.
   *
   * @example
   * ```ts
   * const { done, waiting } = pool.progress();
   * ```
   */
  progress(): Progress;
  /**
   * When and where the last 10,000 tasks ran, in the format of Chrome's trace viewer.
   *
   * @example `await Bun.write("/tmp/trace.json", JSON.stringify(pool.trace()));`
   */
  trace(): TraceEvent[];
  /**
   * Ends the workers, and closes the store. Tasks that are not done are cancelled.
   *
   * @example
   * ```ts
   * const short = await Pool.open("more", { workers: 1, capacity: "16MiB", lifetime: "last-close" });
   * await short.close();
   * ```
   */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * The calls of a pool that programs and tasks share.
 *
 * @example `const client: PoolClient = Pool.current;`
 */
export declare abstract class PoolClient {
  #private;
  /** The store with the parameters and results. */
  abstract readonly store: Store;
  /** The number of workers. */
  abstract readonly workers: number;
  /**
   * Ends a task: one that waits never runs, and one that runs gets a signal (see `taskContext`). A second call ends the worker of a task that
   * goes on. Its result is then a TaskCancelledError. Without effect on a task that is done. The same holds for the call of an actor, but its
   * process never ends for it.
   *
   * @example `pool.cancel(ref);`
   */
  abstract cancel(result: ObjectRef): void;
  /**
   * The result of a task, or any other object of the store.
   *
   * @throws (rejects) TaskError, WorkerDiedError, TaskCancelledError, TaskUnknownError; the errors of `Store.get`.
   * @example `const value = await pool.get(double.submit(21));`
   */
  get<T>(ref: ObjectRef<T>, options?: WaitOptions): Promise<T>;
  /**
   * Gives refs in the order in which their objects are there. Failed tasks count, too. After `timeoutMs` without a result, the loop ends
   * without the remaining refs.
   *
   * @example `for await (const done of pool.asCompleted(refs)) console.log(await pool.get(done));`
   */
  asCompleted<T>(refs: Iterable<ObjectRef<T>>, options?: WaitOptions): AsyncGenerator<ObjectRef<T>, void>;
  /**
   * Calls a task for each item, and returns the results in order. Items are taken as workers become free, so an endless source does not fill
   * the store. The task gets the value of an item that is a ref. After a failure, the remaining tasks are cancelled.
   *
   * An iterator's items are captured as it yields them. Those of an array, Set or Map are captured at the call, up to 32 MiB of waiting
   * items: do not change the objects in a larger collection until the promise settles.
   *
   * @throws (rejects) the error of the first item that fails; InvalidArgumentError.
   * @example `const doubled = await pool.map(double, [1, 2, 3], { chunk: 2 });`
   */
  map<T, R>(
    task: Task<[T], R>,
    items: Iterable<OrRef<NoInfer<T>>> | AsyncIterable<OrRef<NoInfer<T>>>,
    options?: MapOptions,
  ): Promise<Awaited<R>[]>;
}

/**
 * How a pool is opened: the options of `Store.open`, and those of the workers.
 *
 * @example `const options: PoolOptions = { workers: 8, capacity: "4GiB" };`
 */
export interface PoolOptions extends OpenOptions {
  /**
   * Processes that run tasks. 0: tasks run in this process, one after another, for debuggers and tests. Default: one for each processor. It is
   * always 0 where other processes cannot open the store: see `Store.shared`.
   */
  workers?: number;
  /** The most tasks that are not done. Tasks that other tasks submit do not count. Default: 100,000. */
  queue?: number;
  /** The amounts of named resources, of which tasks take a part. Default: none. */
  resources?: Readonly<Record<string, number>>;
  /** Replaces a worker after so many tasks, in case they leak memory. Default: never. */
  maxTasksPerWorker?: number;
  /** Replaces a worker after a task when it takes more bytes of memory. Default: never. */
  maxMemory?: number;
  /** Draws a progress bar while tasks run, if the standard error is a terminal. Default: false. */
  progress?: boolean;
}

/**
 * The numbers of a pool's tasks.
 *
 * @example `const { running, failed }: Progress = pool.progress();`
 */
export interface Progress {
  /** Tasks that no worker has yet. */
  readonly waiting: number;
  /** Tasks that a worker has. */
  readonly running: number;
  /** Tasks that have ended, failed ones included. */
  readonly done: number;
  readonly failed: number;
}

/**
 * The results of a task that is a generator, as refs. They arrive while the task runs, which stays at most 32 values ahead, or two if they
 * are large. One reader can read a stream, once.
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
   * A ref to the number of values, which is there when the task is done. Cancel the task with it.
   *
   * @example `pool.cancel(stream.done);`
   */
  get done(): ObjectRef<number>;
  /**
   * Gives a ref to each value.
   *
   * @throws TaskError and the other errors of tasks, after the values that came before; InvalidArgumentError if there is another reader.
   */
  [Symbol.asyncIterator](): AsyncGenerator<ObjectRef<T>, void>;
}

/**
 * What `submit` returns for a function that returns `R`: a ref to its future result. A generator gives a `RefStream`, and a task with the
 * option `returns: N` a list of N refs.
 *
 * @example `const result: Results<Promise<number>> = double.submit(1);`
 */
export type Results<R, N extends number | undefined = undefined> = [N] extends [number]
  ? RefsOf<Awaited<R>, N>
  : IsAnyOrNever<R> extends true
    ? ObjectRef<R>
    : [R] extends [AsyncGenerator<infer T> | Generator<infer T>]
      ? RefStream<T>
      : ObjectRef<Awaited<R>>;

/**
 * How one call of a task runs.
 *
 * @example `const options: SubmitOptions = { timeoutMs: 5000 };`
 */
export interface SubmitOptions {
  /** The pool. Default: the one that was opened last; in a worker, its own. */
  pool?: TaskPool;
  /** Cancels the task so many milliseconds after it has begun. Default: never. */
  timeoutMs?: number;
  /** Cancels the task when it is aborted. Default: none. */
  signal?: AbortSignal;
  /** In a cluster, runs the task on the node that has this object. Default: on the one that has most bytes of its parameters. */
  near?: ObjectRef;
  /** As in `TaskOptions`. Default: that of the task. */
  cpus?: number;
  /** As in `TaskOptions`. Default: that of the task. */
  resources?: Readonly<Record<string, number>>;
}

/**
 * The parameters of a task as `submit` takes them.
 *
 * @example `const parameters: Submitted<[number, string]> = [pool.store.put(1), "a"];`
 */
export type Submitted<A extends readonly unknown[]> = {
  [K in keyof A]: OrRef<A[K]>;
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
  /** The name within its module. */
  readonly name: string;
  /** The path of the module that defines it. */
  readonly module: string;
  /** The function. A call runs it here. */
  readonly run: (...args: A) => R;
  #private;
  /** @internal */
  constructor(internal: never);
  /**
   * Runs the function in a worker, and returns a ref to its future result at once. Each parameter may be a ref, also to a result that is not
   * there yet; the task then starts when it is.
   *
   * @throws InvalidArgumentError without a pool; TaskQueueFullError; EncodeError if a parameter cannot be encoded; StoreFullError.
   * @example
   * ```ts
   * const five = sum.submit(2, 3);
   * console.log(await pool.get(sum.submit(five, 4))); // 9
   * ```
   */
  submit(...args: Submitted<A>): Results<R, N>;
  /**
   * As `submit`, but waits while the pool has too many tasks, or the store no space for the parameters.
   *
   * @throws (rejects) as `submit`, without TaskQueueFullError; StoreFullError after 10 minutes.
   * @example
   * ```ts
   * for (let i = 0; i < 10; i++) await double.submitAsync(i);
   * ```
   */
  submitAsync(...args: Submitted<A>): Promise<Results<R, N>>;
  /**
   * The same task with options for one call.
   *
   * @throws InvalidArgumentError if the options are no object, or `pool` is no pool.
   * @example
   * ```ts
   * await pool.get(slow.with({ timeoutMs: 10 }).submit(60_000)); // throws a TaskCancelledError
   * ```
   */
  with(options: SubmitOptions): BoundTask<A, R, N>;
}

/**
 * The task was cancelled, or took longer than its `timeoutMs`.
 *
 * @example `if (error instanceof TaskCancelledError) console.log("nobody wants it any more");`
 */
export declare class TaskCancelledError extends PlasmidError implements TaskPlace {
  readonly code: "ERR_PLASMID_TASK_CANCELLED";
  readonly task: string;
  readonly pid: number;
  constructor(what: string, { task, pid }: TaskPlace);
}

/**
 * The running task, as its function sees it.
 *
 * @example
 * ```ts
 * const poll = task(import.meta, "poll", async () => {
 *   while (!taskContext()?.signal.aborted) await Bun.sleep(10);
 * });
 * ```
 */
export interface TaskContext {
  /** The name of the task. */
  readonly task: string;
  /** Aborted when the task is cancelled. */
  readonly signal: AbortSignal;
}

/**
 * A task threw an error, which is the `cause`. Every get of its result throws this.
 *
 * @example
 * ```ts
 * await pool.get(divide.submit(1, 0)); // throws a TaskError
 * ```
 */
export declare class TaskError extends PlasmidError implements TaskPlace {
  readonly code: "ERR_PLASMID_TASK";
  readonly task: string;
  readonly pid: number;
  constructor(what: string, { task, pid }: TaskPlace, cause?: unknown);
}

/**
 * The rules of a task. Its definition has them.
 *
 * @example `const options: TaskOptions = { idempotent: true, retries: 3 };`
 */
export interface TaskOptions {
  /** How often a task may run again after the death of its worker, or after an error of `retryOn`. Default: 3 with `idempotent` or `retryOn`, otherwise 0. */
  retries?: number;
  /** Running the task twice does no harm, so it runs again if its worker dies. Default: false. */
  idempotent?: boolean;
  /** Whether the task runs again after this error. It is called in the worker. Default: never. */
  retryOn?: (error: unknown) => boolean;
  /** The function returns a list of so many values, and `submit` a ref to each. Default: one ref to the whole result. */
  returns?: number;
  /**
   * Sends the function itself, with the variables that it captures, instead of the name of its module. Then the task may be defined anywhere.
   * See `capture`. Default: false.
   */
  code?: boolean;
  /** The workers that one call takes at once, for functions with threads of their own. 0: it only waits, so it takes none. Default: 1. */
  cpus?: number;
  /** The part of the pool's `resources` that one call takes. Default: nothing. */
  resources?: Readonly<Record<string, number>>;
}

/**
 * Where a failed task ran.
 *
 * @example `const { task, pid }: TaskPlace = { task: "double", pid: 4711 };`
 */
export interface TaskPlace {
  /** The name of the task. */
  readonly task: string;
  /** The process; 0 if it never ran. */
  readonly pid: number;
}

/**
 * The pool has as many tasks as its option `queue` permits. `submitAsync` waits for space.
 *
 * @example `if (error instanceof TaskQueueFullError) await double.submitAsync(1);`
 */
export declare class TaskQueueFullError extends PlasmidError {
  readonly code: "ERR_PLASMID_TASK_QUEUE_FULL";
  constructor(limit: number);
}

/**
 * A worker has imported the module of a task, and the module does not define the task.
 *
 * @example `if (error instanceof TaskUnknownError) console.error("Define tasks at the top of their module:", error.message);`
 */
export declare class TaskUnknownError extends PlasmidError implements TaskPlace {
  readonly code: "ERR_PLASMID_TASK_UNKNOWN";
  readonly task: string;
  readonly pid: number;
  constructor(what: string, { task, pid }: TaskPlace, cause?: unknown);
}

/**
 * A task in a trace that Chrome (`chrome://tracing`) and Perfetto show.
 *
 * @example `const [first]: TraceEvent[] = pool.trace();`
 */
export interface TraceEvent {
  /** The task. */
  readonly name: string;
  /** The kind of event: a span of time. */
  readonly ph: "X";
  /** The beginning in microseconds since 1970. */
  readonly ts: number;
  /** The duration in microseconds. */
  readonly dur: number;
  /** The worker's process. */
  readonly pid: number;
  /** As `pid`. */
  readonly tid: number;
  /** The viewer shows this for a selected task. */
  readonly args: {
    readonly failed: boolean;
  };
}

/**
 * The worker of a task ended before the task did. A task runs again only if it is `idempotent`.
 *
 * @example `if (error instanceof WorkerDiedError) console.error(error.pid, error.message);`
 */
export declare class WorkerDiedError extends PlasmidError implements TaskPlace {
  readonly code: "ERR_PLASMID_WORKER_DIED";
  readonly task: string;
  readonly pid: number;
  constructor(what: string, { task, pid }: TaskPlace);
}

/**
 * Defines the class of actors. Their processes import the module, so define it at the top.
 *
 * @param meta the module's `import.meta`
 * @param name the name of the class, which is unique in the module
 * @throws InvalidArgumentError if an argument is invalid.
 * @example
 * ```ts
 * const Clock = actor(import.meta, "Clock", class {
 *   #since = Date.now();
 *   age() {
 *     return Date.now() - this.#since;
 *   }
 * });
 * ```
 */
export declare function actor<C extends ActorType>(meta: ImportMeta, name: string, type: C): Actor<C>;

/**
 * Defines a task. Workers import the module and find the task by its name, so define it at the top of the module. A module that opens a pool
 * does that only `if (import.meta.main)`.
 *
 * @param meta the module's `import.meta`
 * @param name the task's name, which is unique in the module unless the task has the option `code`
 * @throws InvalidArgumentError if an argument is invalid.
 * @example `const resize = task(import.meta, "resize", (image: Uint8Array) => image.subarray(0, 10), { idempotent: true });`
 */
export declare function task<A extends unknown[], R, N extends number | undefined = undefined>(
  meta: ImportMeta,
  name: string,
  run: (...args: A) => R,
  options?: TaskOptions & {
    returns?: N & LengthOf<Awaited<R>>;
  },
): Task<A, R, N>;

/**
 * The task in which this code runs; undefined outside of a worker.
 *
 * @example `const signal = taskContext()?.signal;`
 */
export declare function taskContext(): TaskContext | undefined;

/** The options may be left out if the constructor needs no parameters. */
type CreateParameters<A extends unknown[]> = [] extends A
  ? [options?: ActorOptions<A>]
  : [
      options: ActorOptions<A> & {
        args: A;
      },
    ];

/** `any` and `never` extend each type, also that of generators. */
type IsAnyOrNever<T> = [T] extends [never] ? true : 0 extends 1 & T ? true : false;

/** The length of a tuple, or any number. */
type LengthOf<V> = V extends readonly unknown[] ? V["length"] : number;

type Method = (...args: never[]) => unknown;

/** The names of the methods. */
type Methods<T> = {
  [K in keyof T]: T[K] extends Method ? K : never;
}[keyof T] &
  string;

/** TypeScript makes no much longer tuples. */
type MostRefs = 500;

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
    : L["length"] extends MostRefs
      ? T[]
      : Repeat<T, N, [...L, T]>;

/** Takes the calls of tasks: a pool, or a worker of one. */
interface TaskPool {
  /** The store with the parameters and results. */
  readonly store: Store;
}

export {};
