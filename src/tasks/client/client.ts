import { checkOptions, wrongType } from "../../base/arguments.ts";
import { race } from "../../base/async/race.ts";
import { OptionNames } from "../../base/option-names.ts";
import { RETAIN_REFERENCE } from "../../codec/wire/constants.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import { isRef, type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { now, sleep } from "../../runtime/time/clock.ts";
import { attachmentOf, pendingOf, refsOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { ValueOf } from "../../store/target.ts";
import { beginWait } from "../../store/wait/thread-waits.ts";
import type { WaitOptions } from "../../store/wait/wait-options.ts";
import { discard, isPending, type ListSource } from "../protocol/arguments.ts";
import { TaskQueueFullError } from "../protocol/errors.ts";
import { type ActorAddress, type ActorId, type JobOptions, wordsOf } from "../protocol/messages.ts";
import type { MethodCall, TaskCall } from "../protocol/task-call.ts";
import { ACTOR_STOP_GRACE_MS } from "../timeouts.ts";
import { CallSender, type TaskRequest } from "./call-sender.ts";
import { checkMap, type MapOptions, type MapPool, runMap } from "./map.ts";
import { captureContext, withContext } from "./propagation.ts";
import { SentFunctions } from "./sent-functions.ts";
import { sharedMemoryMark, warnOfSharedMemory } from "./shared-memory.ts";
import { Shutdown } from "./shutdown.ts";
import { Signals } from "./signals.ts";
import { cancelWhenDropped, RefStream, resumeStream, type StreamCell, withoutValues } from "./stream.ts";
import { jobOptionsOf } from "./submit-options.ts";
import {
  type BoundTask,
  isGenerator,
  type OrRef,
  type RefsOfCall,
  type SubmitOptions,
  type Submitted,
  type Task,
  type TaskPool,
  unbind,
} from "./task.ts";

/** The state of `asCompleted`. `ready` is in reverse order, so it can be popped. */
interface CompletionState<T> {
  ready: ObjectRef<T>[];
  pending: ObjectRef<T>[];
}

/** `asCompleted` rescans all pending refs for each result. With more refs than this, it pauses between scans. */
const THROTTLE_ABOVE_REFS = 1000;

const AS_COMPLETED_OPTION_NAMES = new OptionNames<WaitOptions>("asCompleted", { timeout: "or Ms", signal: 1 });
const REFS_PER_MS = 500;

/** What the host needs to know about a call's arguments. */
interface Inputs extends Pick<TaskCall, "consumes" | "directRefs" | "pendingSlot"> {
  /** The arguments that are refs. */
  readonly refs: readonly ObjectRef[] | undefined;
  readonly isDependent: boolean;
}

const NO_INPUTS: Inputs = {
  consumes: undefined,
  directRefs: undefined,
  pendingSlot: undefined,
  refs: undefined,
  isDependent: false,
};

/** A task call that the host does not have yet. It must not retain the arguments, whose views would fill the store. */
interface Submission {
  readonly task: Task;
  readonly inputs: Inputs;
  readonly options: SubmitOptions;
  /** With "map", runs the task once per argument and returns one array of results. */
  readonly kind: TaskRequest<RefsOfCall>["kind"];
  /** Set if something other than `options.signal` may stop the call by force. */
  readonly hasSignal?: true;
  /** If set, the results are `BareRef`s, and are added to this list for the caller to release. */
  readonly bareResults?: BareRef[];
  /** See `TaskCall.onEnd`. */
  readonly onEnd?: (() => void) | undefined;
  /** If it aborts while the call waits for room in the queue or the store, the call is not submitted. */
  readonly stopped?: AbortSignal;
}

/**
 * The pool API that is available both in applications and inside tasks.
 *
 * @example `console.log(await Pool.current.run(double, 21)); // 42`
 */
export abstract class PoolClient implements TaskPool {
  /** The store that holds arguments and results. */
  abstract readonly store: Store;
  /** The number of workers. */
  abstract readonly workers: number;

  /** @internal The number of workers on other nodes, which `map` also keeps busy. */
  protected otherWorkers = 0;
  /** @internal Whether the host is in this process. `add` then takes over a `BareRef` to the arguments, and calls `onEnd`. */
  protected readonly isHost: boolean = false;
  /** @internal Whether an application hosts the pool. Its workers then run the same installation, on this machine. */
  protected isLocal = false;
  /**
   * @internal The `queue` option. Unlimited in a closed pool, so that calls fail instead of waiting. Also unlimited
   * inside a task, which counts toward the limit itself and so could deadlock.
   */
  protected queueLimit = Infinity;
  /** @internal */
  protected readonly shutdown = new Shutdown();

  readonly #functions = new SentFunctions();
  /** @internal */
  protected readonly sender = new CallSender({
    store: () => this.store,
    limit: () => this.queueLimit,
    send: (actor, call) => this.sendCall(actor, call),
    add: call => this.add(call),
    isHost: () => this.isHost,
    isLocal: () => this.isLocal,
    isIdle: () => this.isHost && this.unfinishedCount === 0,
    runningCount: () => this.runningCount(),
    onUndeferred: () => this.#isQueueFull || this.wake(1),
    track: work => this.shutdown.track(work),
  });
  readonly #signals = new Signals(this);
  /** How many calls the queue accepts beyond its limit for now. */
  #allowance = 0;
  /** `submitAsync` calls waiting for space in the queue. */
  readonly #waiting: (() => void)[] = [];

  /** @internal Whether the host is a cluster node, so tasks may run on other nodes. */
  protected get isNode(): boolean {
    return false;
  }

  /** @internal Hands a call to the host, or throws. */
  protected abstract add(call: TaskCall): void;

  /** @internal Passes on the batched calls now, instead of in the next microtask. */
  abstract flush(): void;

  /** @internal The number of calls that count toward `queueLimit`. */
  protected abstract readonly unfinishedCount: number;

  /** @internal See `TaskHost.countRunning`. */
  protected abstract runningCount(): Promise<number>;

  get #isQueueFull(): boolean {
    return this.unfinishedCount + this.sender.deferredTaskCount >= this.queueLimit + this.#allowance;
  }

  #checkSpace(): void {
    this.checkOpen();
    if (this.#isQueueFull) throw new TaskQueueFullError(this.queueLimit);
  }

  /** @internal See `Task.submit`. */
  submit(task: Task, args: readonly unknown[], options: SubmitOptions = {}): RefsOfCall {
    this.shutdown.checkAccepts(this);
    this.#checkSpace();
    const call = { task, inputs: this.#inputsOf(task, args), options, kind: "submit" as const };
    return this.#send(call, this.#listOf(task)(args)) as RefsOfCall;
  }

  /** @internal See `Task.submitAsync`. */
  async submitAsync(task: Task, args: readonly unknown[], options: SubmitOptions = {}): Promise<RefsOfCall> {
    this.shutdown.checkAccepts(this);
    if (!this.#isQueueFull) this.#checkSpace();
    const call = { task, inputs: this.#inputsOf(task, args), options, kind: "submitAsync" as const };
    // An `await` would retain the arguments.
    return this.#submitWhenFits(call, this.#listOf(task)(args));
  }

  // Submits a call, capturing its arguments now. Returns a promise only if it must wait for queue or store space. With
  // the `code` option, the first element of `list` is the function.
  #submitWhenFits(call: Submission, list: ListSource): RefsOfCall | Promise<RefsOfCall> {
    call.stopped?.throwIfAborted();
    if (this.#isQueueFull) {
      // Copy the arguments to private memory while waiting. Running tasks may need the store's space to finish.
      const mark = sharedMemoryMark();
      const copy = isRef(list) ? undefined : valuesOf(this.store).codec.encodeCopy(list);
      warnOfSharedMemory(mark);
      const [waiting, source] = [{ ...call, options: { ...call.options } }, copy ?? list];
      const submitted = this.#whenQueueHasSpace(() => this.#submitWhenFits(waiting, source));
      submitted.catch(() => copy?.[Symbol.dispose]());
      return this.shutdown.track(submitted);
    }
    this.#checkSpace();
    return this.#send(call, list);
  }

  #send(call: Submission, list: ListSource): RefsOfCall | Promise<RefsOfCall> {
    const { task, inputs, options, kind, hasSignal, stopped: signal = options.signal } = call;
    const rules = jobOptionsOf(task.options, options, hasSignal);
    // Tasks that the scheduler may start ahead of others must not be deferred behind them.
    const { priority = 0, resources, cpus } = rules;
    const key = priority || resources || cpus === 0 ? JSON.stringify([Math.sign(priority), resources, cpus]) : "";
    const start: TaskRequest<RefsOfCall>["start"] = (stored, add) => this.#start(call, rules, stored!, add);
    const request = { name: task.name, key, isDependent: inputs.isDependent, priority, signal, kind, start };
    return this.sender.submit(request, list, this.workers + this.otherWorkers);
  }

  #inputsOf(task: Task, args: readonly unknown[]): Inputs {
    if (!args.some(mayFreeSpace)) return NO_INPUTS;
    const refs = args.filter(isRef);
    const directRefs = task.options.code || args.some(mayContainRefs) ? refs.length : undefined;
    const isPendingRef = (value: unknown) => isRef(value) && isPending(this.store, value);
    const pendingSlot = refs.findLast(isPendingRef)?.slot;
    const isDependent = pendingSlot !== undefined || args.map(firstOf).some(isPendingRef);
    return { consumes: true, directRefs, pendingSlot, refs: refs.length > 0 ? refs : undefined, isDependent };
  }

  async #whenQueueHasSpace(submit: () => RefsOfCall | Promise<RefsOfCall>): Promise<RefsOfCall> {
    try {
      // Recheck after waking, because another call may have filled the queue again.
      while (this.#isQueueFull) await new Promise<void>(resolve => this.#waiting.push(resolve));
      return await submit();
    } catch (error) {
      // The call failed without using its place in the queue, so wake the next waiter.
      this.wake(1);
      throw error;
    }
  }

  /** @internal Allows `count` calls beyond the limit, as the host is postponing tasks until their consumers arrive. */
  protected allow(count: number): void {
    this.#allowance = count;
    this.wake(count);
  }

  /** @internal Wakes up to `count` of the calls that wait for space in the queue. */
  protected wake(count: number): void {
    for (let i = 0; i < count && this.#waiting.length > 0; i++) this.#waiting.shift()!();
  }

  // Returns a builder of the argument list to store. It adds the caller's context, and with `code` the function.
  #listOf(task: Task, holds?: DisposableStack): (args: readonly unknown[]) => readonly unknown[] {
    const context = captureContext();
    if (!task.options.code) return args => withContext(args, context);
    const code = this.#functions.put(this.store, task);
    // Later chunks of a `map` need the captured refs, even if the caller disposes of its own.
    if (Array.isArray(code)) for (const ref of code) holds?.use(ref[RETAIN_REFERENCE]());
    return args => withContext([code, ...args], context);
  }

  // Whether the host must wait for a call's arguments before it assigns a worker. Waiting in the worker is faster, but
  // would hold resources or a process of its own, and would escape the limit on input bytes.
  #listsNeeds({ resources, timeoutMs, hasSignal, priority }: JobOptions): boolean {
    if (this.isNode || this.workers === 0 || this.sender.deferredTaskCount > 0) return true;
    if ((resources ?? timeoutMs ?? hasSignal ?? priority) !== undefined) return true;
    return attachmentOf(this.store).segment.spills;
  }

  // See `TaskRequest.start`.
  #start(call: Submission, rules: JobOptions, args: ObjectRef, add: (call: TaskCall) => void): RefsOfCall | undefined {
    const { task, inputs, options, kind, bareResults, onEnd } = call;
    const each = kind === "map";
    const returns = each ? undefined : task.options.returns;
    const isStream = !each && isGenerator(task.run);
    const count = returns ?? (isStream ? 2 : 1);
    const pending = pendingOf(this.store);
    const results: ObjectRef[] = bareResults ?? [];
    while (results.length < count) {
      const result =
        kind === "submit" ? pending.promise() : bareResults ? pending.tryPromiseBare() : pending.tryPromise();
      if (result === undefined) return undefined;
      results.push(result);
    }
    const { module } = task;
    const name = task.identity.key;
    const { consumes, directRefs, pendingSlot, refs } = inputs;
    const needs = refs !== undefined && this.#listsNeeds(rules) ? refs : undefined;
    const { near, signal } = options;
    // Unused fields are undefined, so that all calls have one shape and messages omit them.
    add({
      module,
      task: name,
      code: task.options.code || undefined,
      each: each || undefined,
      stream: isStream || undefined,
      consumes,
      directRefs,
      pendingSlot: this.isHost ? pendingSlot : undefined,
      args,
      results: isStream ? withoutValues(this.store, results) : results,
      options: rules,
      needs: needs?.map(ref => refsOf(this.store).borrow(ref)),
      near,
      onEnd,
    });
    const [first, second] = results as [ObjectRef, ObjectRef];
    if (bareResults === undefined && !each) this.shutdown.unread.watch(first, results);
    if (signal !== undefined) this.#signals.watch(signal, first);
    if (returns !== undefined) return results;
    if (!isStream) return first;
    const stream = new RefStream(first as ObjectRef<number>, second as ObjectRef<StreamCell | null>);
    cancelWhenDropped(stream, this, weakCopyOf(first));
    return stream;
  }

  /** @internal See `CallSender.call`. */
  callActor(actor: ActorId, method: string, args: readonly unknown[], needsRef: boolean): ObjectRef | Promise<unknown> {
    this.shutdown.checkAccepts(this);
    this.checkOpen();
    const result = this.sender.call(actor, method, args, needsRef);
    if (needsRef) this.shutdown.unread.watch(result as ObjectRef);
    return result;
  }

  /** @internal Stops an actor. The calls that are deferred here get the same grace period as the others. */
  async disposeActor(actor: ActorAddress): Promise<void> {
    const flushed = this.sender.flush(actor);
    if (flushed !== undefined) await race(flushed, { timeoutMs: ACTOR_STOP_GRACE_MS });
    await this.endActor(actor);
  }

  /** @internal */
  protected abstract endActor(actor: ActorAddress): Promise<void>;

  /** @internal */
  protected abstract sendCall(actor: ActorAddress, call: MethodCall): void;

  /** @internal @throws InvalidArgumentError if the pool is closed */
  protected checkOpen(): void {}

  /** @internal Resumes or stops a generator task that is paused at `checkpoint`. */
  resumeStream(checkpoint: ObjectRef, shouldContinue: boolean): void {
    resumeStream(this.store, checkpoint, shouldContinue);
  }

  /**
   * Cancels a task, whose result becomes a TaskCancelledError. A queued task never runs. A running task has its signal
   * aborted (see `taskContext`); if it keeps running, a second `cancel` kills its worker. No-op for a finished task.
   * Actor calls can be cancelled too, but an actor's process is never killed for that.
   *
   * @example `pool.cancel(ref);`
   */
  abstract cancel(result: ObjectRef): void;

  /**
   * Waits for and returns a task's result, or any other object in the store. Given an array of refs, returns an array
   * of values.
   *
   * @throws (rejects) TaskError, WorkerDiedError, TaskCancelledError, TaskUnknownError; the errors of `Store.get`.
   * @example
   * ```ts
   * const value = await pool.get(double.submit(21));
   * const [two, four] = await pool.get([double.submit(1), double.submit(2)]);
   * ```
   */
  get<T>(ref: ObjectRef<T>, options?: WaitOptions): Promise<T>;
  // A test double that accepts only one ref must match all overloads. TypeScript compares them with `any` for `T`, which
  // makes the whole type of `refs` any. It types a double's parameters only if all overloads have the same type parameters.
  get<T>(refs: readonly ObjectRef<T>[] | (readonly ObjectRef<T>[] & NoInfer<T>), options?: WaitOptions): Promise<T[]>;
  // biome-ignore lint/suspicious/noExplicitAny: no call matches this overload, but it lets such a double use `ref` as a ref
  get<_T>(ref: any, options: never): any;
  get<const T>(refs: T & (ObjectRef | readonly ObjectRef[]), options?: WaitOptions): Promise<ValueOf<T>>;
  get(refs: ObjectRef | readonly ObjectRef[], options?: WaitOptions): Promise<unknown> {
    return this.store.get(refs, options);
  }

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
    task: Task<A, R, N> | BoundTask<A, R, N>,
    ...args: NoInfer<Submitted<A>>
  ): Promise<Awaited<R>> {
    const bareResults: BareRef[] = [];
    // Not an async function, which would retain the arguments while it waits.
    try {
      const { task: called, options } = unbind(task, "run");
      this.shutdown.checkAccepts(this);
      const ended = this.isHost ? Promise.withResolvers<void>() : undefined;
      const inputs = this.#inputsOf(called, args);
      const call = { task: called, inputs, options, kind: "run" as const, bareResults, onEnd: ended?.resolve };
      const submitted = this.#submitWhenFits(call, this.#listOf(called)(args));
      return this.#valueOf(submitted, bareResults, ended?.promise) as Promise<Awaited<R>>;
    } catch (error) {
      for (const result of bareResults) discard(result);
      return Promise.reject(error);
    }
  }

  async #valueOf(
    submitted: RefsOfCall | Promise<RefsOfCall>,
    bareResults: BareRef[],
    ended?: Promise<void>,
  ): Promise<unknown> {
    try {
      const refs = (submitted instanceof Promise ? await submitted : submitted) as ObjectRef | ObjectRef[];
      const { store } = this;
      if (ended !== undefined) {
        // Like `countAsWait`, without a second async function for each call. `ended` never rejects.
        const endWait = beginWait();
        await ended;
        endWait();
      }
      // The first of several results is written last, so none is freed while the worker writes it.
      if (Array.isArray(refs)) await store.wait([refs[0]!]);
      return await store.get(refs as ObjectRef);
    } finally {
      for (const result of bareResults) discard(result);
    }
  }

  /**
   * Yields refs in the order they become ready, including those of failed tasks. If none becomes ready within
   * `timeout`, the loop ends without the remaining refs.
   *
   * @example `for await (const done of pool.asCompleted(refs)) console.log(await pool.get(done));`
   */
  asCompleted<T>(refs: Iterable<ObjectRef<T>>, options?: WaitOptions): AsyncGenerator<ObjectRef<T>, void> {
    checkOptions(options, "{ timeout: 5000 }", AS_COMPLETED_OPTION_NAMES);
    if (typeof refs?.[Symbol.iterator] !== "function") throw wrongType("refs", refs, "an array of refs");
    return this.#eachCompleted({ ready: [], pending: [...refs] }, AS_COMPLETED_OPTION_NAMES.pick(options ?? {}));
  }

  // Keeps refs in `state` and never in local variables, whose old values JavaScriptCore retains in a generator. Each
  // result must be released once it is yielded, because all the results together may not fit in the store.
  async *#eachCompleted<T>(state: CompletionState<T>, options?: WaitOptions): AsyncGenerator<ObjectRef<T>, void> {
    while (state.pending.length > 0) {
      await this.#findCompleted(state, options);
      if (state.ready.length === 0) return;
      const end = now() + state.pending.length / REFS_PER_MS;
      while (state.ready.length > 0) yield state.ready.pop()!;
      if (state.pending.length > THROTTLE_ABOVE_REFS) await sleep(Math.max(0, end - now()));
    }
  }

  async #findCompleted<T>(state: CompletionState<T>, options?: WaitOptions): Promise<void> {
    const { ready, pending } = await this.store.wait(state.pending, { ...options, count: 1 });
    state.ready = ready.reverse();
    state.pending = pending;
  }

  /**
   * Runs a task on each item and returns the results in order. Items are consumed as workers become free, so an endless
   * source does not fill the store. Items that are refs are resolved. A failure cancels the remaining tasks. The options
   * of `task.with` apply to each chunk.
   *
   * An iterator's items are captured as they are yielded. Those of an array, Set or Map are captured at the call, up to
   * 32 MiB of waiting items: do not mutate the objects in a larger collection until the promise settles.
   *
   * @throws (rejects) the first error of any item; TaskCancelledError after `timeout` or `signal`; InvalidArgumentError.
   * @example `const doubled = await pool.map(double, [1, 2, 3], { chunk: 2 });`
   */
  async map<T, R>(
    task: Task<[T], R> | BoundTask<[T], R>,
    items: Iterable<OrRef<NoInfer<T>>> | AsyncIterable<OrRef<NoInfer<T>>>,
    options?: MapOptions,
  ): Promise<Awaited<R>[]> {
    const { task: called, options: chunkOptions } = unbind(task, "map");
    const settings = checkMap(items, options);
    this.shutdown.checkAccepts(this);
    const abortable = (settings.signal ?? settings.timeoutMs) !== undefined && { hasSignal: true as const };
    using holds = new DisposableStack();
    const pool: MapPool = {
      store: this.store,
      workers: () => this.workers + this.otherWorkers,
      listOf: this.#listOf(called, holds),
      submit: (args, list, stopped) => {
        const call = {
          task: called,
          inputs: this.#inputsOf(called, args),
          options: chunkOptions,
          stopped,
          ...abortable,
        };
        return this.#submitWhenFits({ ...call, kind: "map" }, list) as ObjectRef | Promise<ObjectRef>;
      },
      flush: () => this.flush(),
      cancel: result => this.cancel(result),
      abort: results => this.#signals.cancel(results.map(wordsOf)),
    };
    return (await this.shutdown.track(runMap(pool, called.name, items, settings))) as Awaited<R>[];
  }
}

/** Whether consuming this argument may free store space: it is a ref, a stream, or an array that starts with one. */
function mayFreeSpace(argument: unknown): boolean {
  const first = firstOf(argument);
  return isRef(first) || first instanceof RefStream;
}

function firstOf(argument: unknown): unknown {
  return Array.isArray(argument) ? argument[0] : argument;
}

function mayContainRefs(argument: unknown): boolean {
  return typeof argument === "object" && argument !== null && !isRef(argument);
}
