import { checkFunction, checkInteger, checkOptions, showValue } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { type Duration, wholeMsOption } from "../../base/units/duration.ts";
import { REDUCE } from "../../codec/classes/serializers.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { keptAcrossReloads } from "../../runtime/modules/hot-reload.ts";
import { startTimeout } from "../../runtime/time/clock.ts";
import {
  bundledMetaAdvice,
  Definitions,
  type Identity,
  localPathOf,
  type ModuleMeta,
  pathOf,
  withoutFingerprints,
} from "../protocol/definitions.ts";
import { MAX_RESULTS } from "../protocol/messages.ts";
import { currentPool, type OpenPool } from "./current.ts";
import type { RefStream } from "./stream.ts";

/** What a submission returns: one ref, a ref per result (`returns`), or the stream of a generator. */
export type RefsOfCall = ObjectRef | ObjectRef[] | RefStream;

/** Accepts task submissions: a pool, or a worker's link to its pool. */
export interface TaskPool extends OpenPool {
  /** @internal See `Task.submit`. */
  submit(task: Task, args: readonly unknown[], options?: SubmitOptions): RefsOfCall;
  /** @internal See `Task.submitAsync`. */
  submitAsync(task: Task, args: readonly unknown[], options?: SubmitOptions): Promise<RefsOfCall>;
}

const taskPool = (): TaskPool => currentPool() as TaskPool;

/** An argument value, or a ref to it. */
export type OrRef<T> = T | ObjectRef<T>;

/**
 * `Yes` if a member of `T` is a `Kind`, and `No` otherwise. A conditional type would accept no value while `T` is a type
 * parameter, which would break generic wrappers. An indexed type then accepts what its index signature does.
 */
export type IfSome<T, Kind, Yes, No> = ({ yes: Yes } & { [key: string]: No })[IsAnyOrNever<
  Extract<T, Kind>
> extends true
  ? string
  : "yes"];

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

/** What a generator function returns. */
type Yielding<T = unknown> = (Iterator<T> & Iterable<T>) | (AsyncIterator<T> & AsyncIterable<T>);

/** The type of `this` for a method that cannot call a function that returns `R` if that is a generator. */
export type NoGenerator<R, Advice> = IfSome<Awaited<R>, Yielding, Advice, unknown>;

/**
 * `RefStream` if `R` is what a generator function returns, and otherwise `Else`. While `R` is a type parameter, `IsKnown` is
 * not inferred, so generic code can use the result as `Else`.
 */
export type StreamOr<R, Else> =
  IsAnyOrNever<R> extends true
    ? Else
    : [R, true] extends [Yielding<infer T>, infer IsKnown]
      ? IsKnown extends true
        ? RefStream<T>
        : never
      : Else;

/** What a map yields for a function that returns `R`: the values of a generator, and otherwise the result. See `StreamOr`. */
export type MapResult<R> =
  IsAnyOrNever<R> extends true
    ? Awaited<R>
    : [R, true] extends [Yielding<infer T>, infer IsKnown]
      ? IsKnown extends true
        ? T
        : never
      : Awaited<R>;

/** Detects `any` and `never`, which would otherwise match the generator branch of `Results`. */
type IsAnyOrNever<T> = [T] extends [never] ? true : 0 extends 1 & T ? true : false;

/** The longest tuple that `Repeat` builds, to stay within TypeScript's recursion limit. */
type MaxTupleLength = 500;

type Repeat<T, N extends number, L extends T[] = []> = number extends N
  ? T[]
  : L["length"] extends N
    ? L
    : L["length"] extends MaxTupleLength
      ? T[]
      : Repeat<T, N, [...L, T]>;

/** The length of a tuple type, or `number` for other types. */
type LengthOf<V> = V extends readonly unknown[] ? V["length"] : number;

/** The option `returns`, which must fit `R`. In `N & LengthOf<…>`, `N` would not be inferred from a `number`. */
type Returns<R, N> = { returns?: N } & { returns?: LengthOf<Awaited<R>> };

type RefsOf<V, N extends number> = V extends readonly unknown[]
  ? number extends V["length"]
    ? Repeat<ObjectRef<V[number]>, N>
    : { -readonly [K in keyof V]: ObjectRef<V[K]> }
  : never;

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

/** Validated `TaskOptions`. */
export interface TaskSettings extends TaskOptions {
  retryDelayMs?: number;
}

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

const TASK_OPTION_NAMES = new OptionNames<TaskOptions>(
  "task",
  {
    retries: 1,
    retryDelay: 1,
    priority: 1,
    idempotent: "boolean",
    retryOn: 1,
    returns: 1,
    code: "boolean",
    cpus: 1,
    resources: 1,
  },
  { timeout: "Set it on the call: myTask.with({ timeout })." },
);

/** All options of `Task.with`. `returns` is apart because it determines the type of the result. */
export type CallOptions = SubmitOptions & Pick<TaskOptions, "returns">;

const SUBMIT_OPTION_NAMES = new OptionNames<CallOptions>("with", {
  returns: 1,
  pool: 1,
  timeout: 1,
  signal: 1,
  near: 1,
  priority: 1,
  cpus: 1,
  resources: 1,
});

/** A task bound to call options by `Task.with`. */
export interface BoundTask<A extends unknown[], R, N extends number | undefined = undefined> {
  /** See `Task.submit`. */
  submit(...args: Submitted<A>): Results<R, N>;
  /** See `Task.submitAsync`. */
  submitAsync(...args: Submitted<A>): Promise<Results<R, N>>;
}

export interface TaskWithOptions {
  readonly task: Task;
  readonly options: CallOptions;
}

/** The key under which a result of `Task.with` holds its task and options. */
const BINDING = Symbol.for("plasmid.boundTask");

/** Unwraps the task that was passed to `method`. @throws InvalidArgumentError */
export function unbind(given: unknown, method: "map" | "mapIterable" | "run", pool: TaskPool): TaskWithOptions {
  const bound = (given as { [BINDING]?: TaskWithOptions } | undefined)?.[BINDING];
  const found: TaskWithOptions = bound ?? { task: given as Task, options: {} };
  // The handle of an actor may have a method `run` too.
  if (typeof found.task?.run !== "function" || typeof found.task.module !== "string") {
    const advice = `define one with task()${method === "run" ? "" : ", or pass a method of an actor, as in model.call.predict"}`;
    throw new InvalidArgumentError(`${method} needs a task, but got ${showValue(given)}`, {}, advice);
  }
  if ((found.options.pool ?? pool) !== pool)
    throw new InvalidArgumentError(`"${found.task.name}" is bound to another pool`, {}, `call that pool's ${method}`);
  if (method !== "run" || !isGenerator(found.task.run)) return found;
  throw new InvalidArgumentError(
    `run cannot run the generator "${found.task.name}"`,
    {},
    "submit it, or return an array",
  );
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
  /** The task's name within its module. */
  readonly name: string;
  /** The path of the module that defines it. */
  readonly module: string;
  /** The underlying function. Calling it runs it in the current process. */
  readonly run: (...args: A) => R;
  /** @internal */
  readonly options: TaskSettings;
  /** @internal */
  readonly identity: Identity;

  /** @internal Use `task`. */
  constructor(module: string, identity: Identity, run: (...args: A) => R, options: TaskSettings) {
    this.module = module;
    this.identity = identity;
    this.name = withoutFingerprints(identity.key);
    this.run = run;
    this.options = options;
  }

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
  submit(...args: Submitted<A>): Results<R, N> {
    return taskPool().submit(this as unknown as Task, args) as Results<R, N>;
  }

  /**
   * Like `submit`, but waits while the queue is full or the store has no space for the arguments.
   *
   * @throws (rejects) the errors of `submit` except TaskQueueFullError; StoreFullError only after 10 minutes.
   * @example
   * ```ts
   * for (let i = 0; i < 10; i++) await double.submitAsync(i);
   * ```
   */
  async submitAsync(...args: Submitted<A>): Promise<Results<R, N>> {
    return (await taskPool().submitAsync(this as unknown as Task, args)) as Results<R, N>;
  }

  /** @internal Serializes the task. A receiver that has not imported its module can submit it, but not run it. */
  [REDUCE](): unknown[] {
    const { module, run, options } = this;
    const name = this.identity.key;
    if (options.code) return [sentTask, [{ module, name, options, run }]];
    const { retryOn, ...rest } = options;
    // `retryOn` is not sent: the worker gets it by importing the module.
    const retries = retryOn === undefined ? {} : { retries: retriesOf(options) };
    return [sentTask, [{ module, name, options: { ...rest, ...retries }, isStream: isGenerator(run) }]];
  }

  /**
   * Binds call options to the task. `returns` overrides `TaskOptions.returns`.
   *
   * @throws InvalidArgumentError if `options` is not an object, `pool` is not a pool, or `returns` is invalid.
   * @example
   * ```ts
   * await pool.get(slow.with({ timeout: 10 }).submit(60_000)); // throws a TaskCancelledError
   * ```
   */
  with<M extends number | undefined = N>(options: SubmitOptions & Returns<R, M>): BoundTask<A, R, NoInfer<M>> {
    options ??= {};
    checkOptions(options, "{ timeout: 5000 }", SUBMIT_OPTION_NAMES);
    checkReturns(options, this.name, this.run);
    if (options.pool !== undefined && typeof options.pool?.submit !== "function")
      throw new InvalidArgumentError(
        `pool is ${showValue(options.pool)}`,
        {},
        "pass the result of await Pool.open(name)",
      );
    const self = this as unknown as Task;
    const pool = () => options.pool ?? taskPool();
    const bound: BoundTask<A, R, M> & { [BINDING]: TaskWithOptions } = {
      submit: (...args) => pool().submit(self, args, options) as Results<R, M>,
      submitAsync: async (...args) => (await pool().submitAsync(self, args, options)) as Results<R, M>,
      [BINDING]: { task: self, options },
    };
    return bound;
  }
}

/** @internal */
export const definedTasks: Definitions<Task> = keptAcrossReloads("tasks", () => new Definitions());

/** The task functions defined in the current event loop turn, to detect duplicate names. */
const definedThisTurn = new Map<string, unknown>();

let reloadListener: (() => void) | undefined;
let lastReloaded: ModuleMeta | undefined;

/** Calls `listener` whenever a module with tasks is evaluated again, as by a development server. */
export function whenTasksReload(listener: () => void): void {
  reloadListener = listener;
}

function reportReload(meta: ModuleMeta): void {
  if (meta !== lastReloaded) reloadListener?.();
  lastReloaded = meta;
}

/**
 * Defines a task. Workers import the module and look the task up by name, so define it at the top level. If the module
 * also opens a pool, guard that with `if (!isWorker)`.
 *
 * @param meta the module's `import.meta`, or `module` in CommonJS
 * @param name the task's name; must be unique in the module unless the task has the `code` option
 * @throws InvalidArgumentError if an argument is invalid.
 * @example `const resize = task(import.meta, "resize", (image: Uint8Array) => image.subarray(0, 10), { idempotent: true });`
 */
export function task<A extends unknown[], R, N extends number | undefined = undefined>(
  meta: ImportMeta | { readonly filename: string } | { readonly url: string },
  name: string,
  run: (...args: A) => R,
  options?: TaskOptions & Returns<R, N>,
): Task<A, R, N>;
export function task(meta: ModuleMeta, name: string, run: (...args: never[]) => unknown, options: TaskOptions = {}) {
  const usage = 'write task(import.meta, "name", function)';
  const module = pathOf(meta);
  if (module === undefined)
    throw new InvalidArgumentError(
      "the first argument must be import.meta, or module in CommonJS",
      {},
      `${usage}. ${bundledMetaAdvice()}`,
    );
  if (typeof name !== "string" || name === "" || typeof run !== "function")
    throw new InvalidArgumentError("a task needs a name and a function", {}, usage);
  options ??= {};
  checkOptions(options, "{ retries: 3 }", TASK_OPTION_NAMES);
  if (options.retryOn !== undefined) checkFunction(options.retryOn, "retryOn");
  checkReturns(options, name, run);
  if (options.retries !== undefined) checkInteger(options.retries, "retries", 0);
  if (options.cpus !== undefined) checkInteger(options.cpus, "cpus", 0);
  const retryDelayMs = wholeMsOption(options, "retryDelay", 0);
  const settings = retryDelayMs === undefined ? (options as TaskSettings) : { ...options, retryDelayMs };
  const create = (identity: Identity) => new Task(module, identity, run, settings);
  // A task with the `code` option is never looked up by name, so it can be defined repeatedly, such as in a loop.
  if (options.code) return create({ key: name });
  const key = `${module}\n${name}`;
  if (definedTasks.isReload(meta, name)) reportReload(meta);
  // A duplicate name is an error only within one event loop turn, because a factory may redefine a task later.
  else if (definedThisTurn.has(key) && definedThisTurn.get(key) !== run)
    throw new InvalidArgumentError(`two tasks are named "${name}" in ${module}`, {}, "use a unique name for each");
  if (definedThisTurn.size === 0) startTimeout(() => definedThisTurn.clear(), 0);
  definedThisTurn.set(key, run);
  return definedTasks.add(meta, name, run, create);
}

function checkReturns({ returns }: Pick<TaskOptions, "returns">, name: string, run: unknown): void {
  if (returns === undefined) return;
  if (isGenerator(run))
    throw new InvalidArgumentError(`generator "${name}" cannot use returns`, {}, "omit it, or return an array");
  checkInteger(returns, "returns", 1);
  if (returns > MAX_RESULTS) throw new InvalidArgumentError(`returns is ${returns}`, {}, `use at most ${MAX_RESULTS}`);
}

const DEFAULT_RETRIES = 3;

/** The task's retry limit, with the default applied. */
export function retriesOf({ retries, idempotent = false, retryOn }: TaskOptions): number {
  return retries ?? (idempotent || retryOn !== undefined ? DEFAULT_RETRIES : 0);
}

/** The serialized form of a task. */
interface SentTask {
  readonly module: string;
  readonly name: string;
  readonly options: TaskSettings;
  /** The task's function. Only sent for a task with the `code` option. */
  readonly run?: (...args: never[]) => unknown;
  /** The function is a generator. */
  readonly isStream?: boolean;
}

/** @internal Deserializes a task. Encoded data refers to this function by name. */
export function sentTask({ module: sent, name, options, run, isStream = false }: SentTask): Task {
  const module = localPathOf(sent);
  if (run !== undefined) return new Task(module, { key: name }, run, options);
  const missing = missingFunction(module, withoutFingerprints(name), isStream);
  return definedTasks.find(module, name) ?? new Task(module, { key: name }, missing, options);
}

/** Returns a function that throws, for a task whose module is not imported. It is a generator if the task is one. */
function missingFunction(module: string, name: string, isStream: boolean): () => unknown {
  const fail = (): never => {
    const advice = `import ${module} to run it here, or submit it`;
    throw new InvalidArgumentError(`task "${name}" is not defined in this process`, {}, advice);
  };
  if (!isStream) return fail;
  return function* () {
    yield fail();
  };
}

export function isGenerator(run: unknown): boolean {
  const tag = (run as { [Symbol.toStringTag]?: unknown } | undefined)?.[Symbol.toStringTag];
  return tag === "GeneratorFunction" || tag === "AsyncGeneratorFunction";
}
