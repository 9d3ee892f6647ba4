import { checkInteger, checkOnlyOptions, shown } from "../../base/arguments.ts";
import { startTimeout } from "../../base/clock.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { REDUCE } from "../../codec/classes/serializers.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { Definitions, type Identity, withoutFingerprints } from "../protocol/definitions.ts";
import { currentPool, type OpenPool } from "./current.ts";
import type { RefStream } from "./stream.ts";

/** The ref to the result of a task, the refs to its results, or those of a generator. */
export type RefsOfCall = ObjectRef | ObjectRef[] | RefStream;

/** Accepts calls of tasks: a pool, or a worker of one. */
export interface TaskPool extends OpenPool {
  /** @internal See `Task.submit`. */
  submit(task: Task, args: readonly unknown[], options?: SubmitOptions): RefsOfCall;
  /** @internal See `Task.submitAsync`. */
  submitAsync(task: Task, args: readonly unknown[], options?: SubmitOptions): Promise<RefsOfCall>;
}

const taskPool = (): TaskPool => currentPool() as TaskPool;

/**
 * A parameter, or a ref to it.
 *
 * @example `const parameter: OrRef<number> = pool.store.put(1);`
 */
export type OrRef<T> = T | ObjectRef<T>;

/**
 * The parameters of a task as `submit` takes them.
 *
 * @example `const parameters: Submitted<[number, string]> = [pool.store.put(1), "a"];`
 */
export type Submitted<A extends readonly unknown[]> = { [K in keyof A]: OrRef<A[K]> };

/** `any` and `never` extend each type, also that of generators. */
type IsAnyOrNever<T> = [T] extends [never] ? true : 0 extends 1 & T ? true : false;

/** TypeScript makes no much longer tuples. */
type MostRefs = 500;

type Repeat<T, N extends number, L extends T[] = []> = number extends N
  ? T[]
  : L["length"] extends N
    ? L
    : L["length"] extends MostRefs
      ? T[]
      : Repeat<T, N, [...L, T]>;

/** The length of a tuple, or any number. */
type LengthOf<V> = V extends readonly unknown[] ? V["length"] : number;

type RefsOf<V, N extends number> = V extends readonly unknown[]
  ? number extends V["length"]
    ? Repeat<ObjectRef<V[number]>, N>
    : { -readonly [K in keyof V]: ObjectRef<V[K]> }
  : never;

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

const TASK_OPTION_NAMES = new OptionNames<TaskOptions>("task", {
  retries: 1,
  idempotent: 1,
  retryOn: 1,
  returns: 1,
  code: 1,
  cpus: 1,
  resources: 1,
});

const SUBMIT_OPTION_NAMES = new OptionNames<SubmitOptions>("with", {
  pool: 1,
  timeoutMs: 1,
  signal: 1,
  near: 1,
  cpus: 1,
  resources: 1,
});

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
 * A function that runs in the workers of a pool.
 *
 * @example
 * ```ts
 * console.log(double.run(21)); // 42, in this process
 * console.log(await pool.get(double.submit(21))); // 42, in a worker
 * ```
 */
export class Task<A extends unknown[] = never[], R = unknown, N extends number | undefined = undefined>
  implements BoundTask<A, R, N>
{
  /** The name within its module. */
  readonly name: string;
  /** The path of the module that defines it. */
  readonly module: string;
  /** The function. A call runs it here. */
  readonly run: (...args: A) => R;
  /** @internal */
  readonly options: TaskOptions;
  /** @internal */
  readonly identity: Identity;

  /** @internal Made by `task`. */
  constructor(module: string, identity: Identity, run: (...args: A) => R, options: TaskOptions) {
    this.module = module;
    this.identity = identity;
    this.name = withoutFingerprints(identity.key);
    this.run = run;
    this.options = options;
  }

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
  submit(...args: Submitted<A>): Results<R, N> {
    return taskPool().submit(this as unknown as Task, args) as Results<R, N>;
  }

  /**
   * As `submit`, but waits while the pool has too many tasks, or the store no space for the parameters.
   *
   * @throws (rejects) as `submit`, without TaskQueueFullError; StoreFullError after 10 minutes.
   * @example
   * ```ts
   * for (let i = 0; i < 10; i++) await double.submitAsync(i);
   * ```
   */
  async submitAsync(...args: Submitted<A>): Promise<Results<R, N>> {
    return (await taskPool().submitAsync(this as unknown as Task, args)) as Results<R, N>;
  }

  /** @internal A task can be a parameter. The other process finds it by its name, or can only submit it. */
  [REDUCE](): unknown[] {
    const { module, run, options } = this;
    const name = this.identity.key;
    if (options.code) return [sentTask, [{ module, name, options, run }]];
    const { retryOn, ...rest } = options;
    // Its worker finds the rule for errors in the module.
    const retries = retryOn === undefined ? {} : { retries: retriesOf(options) };
    return [sentTask, [{ module, name, options: { ...rest, ...retries }, isStream: isGenerator(run) }]];
  }

  /**
   * The same task with options for one call.
   *
   * @throws InvalidArgumentError if the options are no object, or `pool` is no pool.
   * @example
   * ```ts
   * await pool.get(slow.with({ timeoutMs: 10 }).submit(60_000)); // throws a TaskCancelledError
   * ```
   */
  with(options: SubmitOptions): BoundTask<A, R, N> {
    checkOnlyOptions(options, "{ timeoutMs: 5000 }", SUBMIT_OPTION_NAMES);
    if (options?.pool !== undefined && typeof options.pool?.submit !== "function")
      throw new InvalidArgumentError(`pool is ${shown(options.pool)}`, {}, "give the result of await Pool.open(name)");
    const self = this as unknown as Task;
    const pool = () => options?.pool ?? taskPool();
    return {
      submit: (...args) => pool().submit(self, args, options) as Results<R, N>,
      submitAsync: async (...args) => (await pool().submitAsync(self, args, options)) as Results<R, N>,
    };
  }
}

/** Each result needs an entry of the store. */
const MOST_RESULTS = 10_000;

const tasks = new Definitions<Task>();

/** The functions of the tasks that were defined in this turn of the event loop. */
const fresh = new Map<string, unknown>();

/**
 * Defines a task. Workers import the module and find the task by its name, so define it at the top of the module. A module that opens a pool
 * does that only `if (import.meta.main)`.
 *
 * @param meta the module's `import.meta`
 * @param name the task's name, which is unique in the module unless the task has the option `code`
 * @throws InvalidArgumentError if an argument is invalid.
 * @example `const resize = task(import.meta, "resize", (image: Uint8Array) => image.subarray(0, 10), { idempotent: true });`
 */
export function task<A extends unknown[], R, N extends number | undefined = undefined>(
  meta: ImportMeta,
  name: string,
  run: (...args: A) => R,
  options?: TaskOptions & { returns?: N & LengthOf<Awaited<R>> },
): Task<A, R, N>;
export function task(meta: ImportMeta, name: string, run: (...args: never[]) => unknown, options: TaskOptions = {}) {
  if (typeof meta?.path !== "string")
    throw new InvalidArgumentError("a task needs its module first", {}, 'write task(import.meta, "name", function)');
  if (typeof name !== "string" || name === "" || typeof run !== "function")
    throw new InvalidArgumentError(
      "a task needs a name and a function",
      {},
      'write task(import.meta, "name", function)',
    );
  checkOnlyOptions(options, "{ retries: 3 }", TASK_OPTION_NAMES);
  if (options.retryOn !== undefined && typeof options.retryOn !== "function")
    throw new InvalidArgumentError(
      `retryOn is ${shown(options.retryOn)}`,
      {},
      "give a function, such as error => true",
    );
  if (options.returns !== undefined && isGenerator(run))
    throw new InvalidArgumentError(
      `the generator "${name}" has the option returns`,
      {},
      "leave it out, or return a list",
    );
  for (const [option, least] of [
    ["retries", 0],
    ["returns", 1],
    ["cpus", 0],
  ] as const) {
    const value = options[option];
    if (value !== undefined) checkInteger(value, option, least);
  }
  if ((options.returns ?? 0) > MOST_RESULTS)
    throw new InvalidArgumentError(`returns is ${options.returns}`, {}, `give at most ${MOST_RESULTS}`);
  const create = (identity: Identity) => new Task(meta.path, identity, run, options);
  // Nobody finds such a task by its name, so a loop or a function may define it again and again.
  if (options.code) return create({ key: name });
  const key = `${meta.path}\n${name}`;
  // A module that is evaluated again, as with --hot, defines its tasks again.
  if (fresh.has(key) && fresh.get(key) !== run)
    throw new InvalidArgumentError(`two tasks have the name "${name}" in ${meta.path}`, {}, "give each its own name");
  if (fresh.size === 0) startTimeout(() => fresh.clear(), 0);
  fresh.set(key, run);
  return tasks.add(meta, name, run, create);
}

const RETRIES = 3;

/** How often a task may run again. */
export function retriesOf({ retries, idempotent = false, retryOn }: TaskOptions): number {
  return retries ?? (idempotent || retryOn !== undefined ? RETRIES : 0);
}

/** A task as a value. */
interface SentTask {
  readonly module: string;
  readonly name: string;
  readonly options: TaskOptions;
  /** Only with the option `code`. */
  readonly run?: (...args: never[]) => unknown;
  /** The function is a generator. */
  readonly isStream?: boolean;
}

/** @internal Messages name this function, so that a task can be a parameter. */
export function sentTask({ module, name, options, run, isStream = false }: SentTask): Task {
  if (run !== undefined) return new Task(module, { key: name }, run, options);
  const missing = missingFunction(module, withoutFingerprints(name), isStream);
  return findTask(module, name) ?? new Task(module, { key: name }, missing, options);
}

/** Stands for a function of a module that this process has not imported. It is a generator if that is, because a pool looks for this. */
function missingFunction(module: string, name: string, isStream: boolean): () => unknown {
  const refuse = (): never => {
    const advice = `import ${module} to run it here, or submit it`;
    throw new InvalidArgumentError(`task "${name}" is not defined in this process`, {}, advice);
  };
  if (!isStream) return refuse;
  return function* () {
    yield refuse();
  };
}

/** Whether a function has several results. */
export function isGenerator(run: unknown): boolean {
  return /Generator/.test(Object.prototype.toString.call(run));
}

/** The task of this process with that key. */
export function findTask(module: string, key: string): Task | undefined {
  return tasks.find(module, key);
}

/** See `Definitions.conflictOf`. */
export function taskConflictOf(module: string, key: string): string | undefined {
  return tasks.conflictOf(module, key);
}
