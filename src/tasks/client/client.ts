import { checkOptions, wrongType } from "../../base/arguments.ts";
import { whenAborted } from "../../base/async/race.ts";
import { OptionNames } from "../../base/option-names.ts";
import { timeouts } from "../../base/timeouts.ts";
import { RETAIN_REFERENCE } from "../../codec/wire/constants.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import { now, sleep } from "../../runtime/time/clock.ts";
import { attachmentOf, pendingOf, refsOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { ValueOf } from "../../store/target.ts";
import { beginWait } from "../../store/wait/thread-waits.ts";
import type { WaitOptions } from "../../store/wait/wait-options.ts";
import { discard, isPending, type ListSource, pendingRefs } from "../protocol/arguments.ts";
import { TaskQueueFullError, UnfinishedCallsError } from "../protocol/errors.ts";
import {
  type ActorAddress,
  type ActorId,
  type Answers,
  type JobOptions,
  type Question,
  type Subject,
  wordsOf,
} from "../protocol/messages.ts";
import type { MethodCall, NewActor, TaskCall } from "../protocol/task-call.ts";
import { CallSender, keyOf } from "./call-sender.ts";
import { currentCaller, currentContext, currentJob } from "./context.ts";
import type { CallRequest } from "./deferred-calls.ts";
import { type AllMapOptions, checkMap, type MapOptions, runMap } from "./map.ts";
import type { Items, MapPool } from "./map-chunks.ts";
import { OpenStreams } from "./open-streams.ts";
import { type ArgumentList, captureContext, withContext } from "./propagation.ts";
import { SentFunctions } from "./sent-functions.ts";
import { Shutdown } from "./shutdown.ts";
import { Signals } from "./signals.ts";
import { RefStream, resumeStream, type StreamCell, withoutValues } from "./stream.ts";
import { checkRef, jobOptionsOf } from "./submit-options.ts";
import {
  type BoundTask,
  type CallOptions,
  type IfSome,
  isGenerator,
  type NoGenerator,
  type RefsOfCall,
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

const AS_COMPLETED_OPTION_NAMES = new OptionNames<WaitOptions>("asCompleted", { timeout: 1, signal: 1 });
const REFS_PER_MS = 500;

/** What the host needs to know about a call's arguments. */
interface Inputs extends Pick<TaskCall, "consumes"> {
  /** The arguments that are refs. */
  readonly refs: readonly ObjectRef[];
  readonly isDependent: boolean;
}

const NO_INPUTS: Inputs = { consumes: undefined, refs: [], isDependent: false };

/** A task call that the host does not have yet. It must not retain the arguments, whose views would fill the store. */
interface Submission {
  readonly task: Task;
  readonly inputs: Inputs;
  readonly options: CallOptions;
  /** With "map", runs the task once per argument and returns one array of results. */
  readonly kind: CallRequest["kind"];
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
  /**
   * @internal The `queue` option. Unlimited in a closed pool, so that calls fail instead of waiting. Also unlimited
   * inside a task, which counts toward the limit itself and so could deadlock.
   */
  protected queueLimit = Infinity;
  /** @internal */
  readonly streams = new OpenStreams();
  /** @internal */
  protected readonly shutdown = new Shutdown({
    streams: this.streams,
    deferredCount: () => this.sender.deferred.all.size,
    abort: results => this.#signals.cancel(results.map(wordsOf)),
  });

  readonly #functions = new SentFunctions();
  /** @internal */
  protected readonly sender = new CallSender({
    store: () => this.store,
    limit: () => this.queueLimit,
    isHost: () => this.isHost,
    isIdle: () => this.isHost && this.unfinishedCount === 0,
    runningCount: () => this.ask("countRunning", currentJob() ?? 0).catch(() => 0),
    onUndeferred: () => this.wake(1),
    track: work => this.shutdown.track(work, 0),
  });
  readonly #signals = new Signals(this);
  /** How many calls the queue accepts beyond its limit for now. */
  #allowance = 0;
  /** `submitAsync` calls waiting for space in the queue. */
  readonly #waiting: { readonly resolve: () => void; readonly signal: AbortSignal | undefined }[] = [];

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

  /** @internal Returns the host's answer to a question. */
  abstract ask<Q extends Question>(question: Q, about: Subject<Q>): Promise<Answers[Q]>;

  /** @internal */
  protected abstract startActor(actor: NewActor): Promise<ActorId>;

  /** @internal See `Actor.create`. */
  async createActor(actor: NewActor): Promise<ActorId> {
    this.shutdown.checkAccepts(this);
    this.checkOpen();
    return await this.shutdown.track(this.startActor(actor));
  }

  get #queueRoom(): number {
    return this.queueLimit + this.#allowance - this.unfinishedCount - this.sender.deferred.taskCount;
  }

  /** @internal See `Task.submit`. */
  submit(task: Task, args: readonly unknown[], options: CallOptions = {}): RefsOfCall {
    this.shutdown.checkAccepts(this);
    this.checkOpen();
    if (this.#queueRoom <= 0) throw new TaskQueueFullError(this.queueLimit);
    const call = { task, inputs: this.#inputsOf(args), options, kind: "submit" as const };
    return this.#send(call, this.#listOf(task, options)(args)) as RefsOfCall;
  }

  /** @internal See `Task.submitAsync`. */
  async submitAsync(task: Task, args: readonly unknown[], options: CallOptions = {}): Promise<RefsOfCall> {
    this.shutdown.checkAccepts(this);
    this.checkOpen();
    const call = { task, inputs: this.#inputsOf(args), options, kind: "submitAsync" as const };
    // An `await` would retain the arguments.
    return this.#submitWhenFits(call, this.#listOf(task, options)(args));
  }

  // Submits a call, capturing its arguments now. Returns a promise only if it must wait for queue or store space. With
  // the `code` option, the first element of `list` is the function.
  #submitWhenFits(call: Submission, list: ListSource): RefsOfCall | Promise<RefsOfCall> {
    call.stopped?.throwIfAborted();
    // A cancelled call needs no place in the queue, because it fails at once.
    const signal = call.stopped ?? call.options.signal;
    if (this.#queueRoom <= 0 && !signal?.aborted) {
      // Copy the arguments to private memory while waiting. Running tasks may need the store's space to finish.
      const copy = isRef(list) ? undefined : valuesOf(this.store).codec.encoder.encodeCopy(list);
      const [waiting, source] = [{ ...call, options: { ...call.options } }, copy ?? list];
      const submitted = this.#whenQueueHasSpace(signal, () => this.#submitWhenFits(waiting, source));
      submitted.catch(() => copy?.[Symbol.dispose]());
      return this.shutdown.track(submitted);
    }
    this.checkOpen();
    return this.#send(call, list);
  }

  #send(call: Submission, list: ListSource): RefsOfCall | Promise<RefsOfCall> {
    const { task, inputs, options, kind, hasSignal, stopped: signal = options.signal } = call;
    const rules = jobOptionsOf(task.options, options, hasSignal);
    const { isDependent } = inputs;
    // Tasks that the scheduler may start ahead of others must not be deferred behind them.
    const { priority = 0, resources, cpus } = rules;
    const rank = priority || resources || cpus === 0 ? JSON.stringify([Math.sign(priority), resources, cpus]) : "";
    const key = isDependent ? `dependent ${rank}` : rank;
    const returns = kind === "map" ? undefined : (options.returns ?? task.options.returns);
    const isStream = kind !== "map" && isGenerator(task.run);
    const resultCount = returns ?? (isStream ? 2 : 1);
    const results: ObjectRef[] = call.bareResults ?? [];
    const send = (args: ObjectRef) => this.#add(call, rules, args, results, isStream);
    const request = { name: task.name, kind, key, priority, isDependent, signal, results, resultCount, send };
    const refs = () => {
      const [first, second] = results as [ObjectRef<number>, ObjectRef<StreamCell | null>];
      if (kind === "submit" || kind === "submitAsync") this.shutdown.unread.watch(first, results);
      return returns !== undefined ? [...results] : isStream ? new RefStream(first, second, this) : first;
    };
    return this.sender.submit(request, list, this.workers + this.otherWorkers || 1)?.then(refs) ?? refs();
  }

  #inputsOf(args: readonly unknown[]): Inputs {
    if (!args.some(mayFreeSpace)) return NO_INPUTS;
    const isDependent = args.map(firstOf).some(value => isRef(value) && isPending(this.store, value));
    return { consumes: true, refs: args.filter(isRef), isDependent };
  }

  async #whenQueueHasSpace<T>(signal: AbortSignal | undefined, submit: () => T | Promise<T>): Promise<T> {
    try {
      // Recheck after waking, because another call may have filled the queue again.
      while (this.#queueRoom <= 0 && !signal?.aborted) {
        const { promise, resolve } = Promise.withResolvers<void>();
        const forget = signal && whenAborted(signal, resolve);
        this.#waiting.push({ resolve, signal });
        await promise;
        forget?.();
      }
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

  /** @internal Wakes up to `count` of the calls that wait for space in the queue. One that finds none would lose its turn. */
  protected wake(count: number): void {
    for (let woken = 0; this.#waiting.length > 0 && woken < Math.min(count, this.#queueRoom);) {
      const { resolve, signal } = this.#waiting.shift()!;
      resolve();
      if (!signal?.aborted) woken++;
    }
  }

  // Returns a builder of the argument list to store. It adds the caller's context, and with `code` the function.
  #listOf(
    task: Task,
    { returns, shared }: CallOptions & Pick<ArgumentList, "shared">,
    holds?: DisposableStack,
  ): (args: readonly unknown[]) => ArgumentList {
    const context = captureContext();
    const extras = shared ? { shared } : returns === 1 ? { returns } : undefined;
    if (!task.options.code) return args => withContext(args, context, extras);
    const code = this.#functions.put(this.store, task);
    // Later chunks of a `map` need the captured refs, even if the caller disposes of its own.
    if (Array.isArray(code)) for (const ref of code) holds?.use(ref[RETAIN_REFERENCE]());
    return args => withContext([code, ...args], context, extras);
  }

  // Whether a call's arguments may be pending, remote or spilled when its turn comes. Other calls can be packed.
  #listsNeeds({ isDependent }: Inputs): boolean {
    return isDependent || this.isNode || this.sender.deferred.taskCount > 0 || attachmentOf(this.store).segment.spills;
  }

  #add(call: Submission, rules: JobOptions, args: ObjectRef, results: ObjectRef[], isStream: boolean): void {
    const { task, inputs, options, kind, onEnd } = call;
    const { consumes, refs } = inputs;
    const needs = refs.length > 0 && this.#listsNeeds(inputs) ? refs : undefined;
    const { near, signal } = options;
    // Unused fields are undefined, so that all calls have one shape and messages omit them.
    this.add({
      module: task.module,
      task: task.identity.key,
      code: task.options.code || undefined,
      each: kind === "map" || undefined,
      stream: isStream || undefined,
      consumes,
      args,
      results: isStream ? withoutValues(this.store, results) : results,
      options: rules,
      needs: needs?.map(ref => refsOf(this.store).borrow(ref)),
      near,
      onEnd,
    });
    if (signal !== undefined) this.#signals.watch(signal, results[0]!);
  }

  /** @internal Returns a ref to the result of a "call", or a promise for the value of a "run". */
  callActor(actor: ActorId, method: string, args: readonly unknown[], kind: "call" | "run"): unknown {
    this.shutdown.checkAccepts(this);
    this.checkOpen();
    const { number, node, concurrency = 1 } = actor;
    const pending = pendingRefs(this.store, args);
    const needs = pending.length === 0 ? undefined : pending.map(ref => refsOf(this.store).borrow(ref));
    const [caller, actorCall] = [currentCaller(), currentContext()?.call];
    const results: BareRef[] = [];
    let stored: ObjectRef | undefined;
    const send = (args: ObjectRef) => {
      stored = args;
      this.sendCall({ number, node }, { method, args, needs, result: results[0]!, actorCall, caller });
    };
    const request = { name: method, kind, key: keyOf(actor), priority: 0, actor, results, resultCount: 1, send };
    const sent = this.sender.submit(request, withContext(args, captureContext()), concurrency)?.then(() => results[0]!);
    // Release the ref explicitly, or the freed arguments would occupy a table entry until the next GC.
    if (sent !== undefined) return this.#valueOf(sent, results).finally(() => stored?.[Symbol.dispose]());
    if (kind === "run") return this.#valueOf(results[0]!, results);
    this.shutdown.unread.watch(results[0]!);
    return results[0]!;
  }

  /** @internal Stops an actor once its calls have finished. @throws (rejects) UnfinishedCallsError, TaskError */
  async disposeActor(actor: ActorAddress): Promise<void> {
    const deadline = now() + timeouts.closeMs;
    const flushed = this.sender.flush(actor, deadline);
    const unsent = flushed === undefined ? 0 : await flushed;
    const count = unsent + (await this.ask("endActor", { actor, waitMs: Math.max(0, Math.ceil(deadline - now())) }));
    if (count === 0) return;
    const what = `an actor of the pool "${this.store.name}" was disposed of, and waited ${timeouts.closeMs} ms in vain`;
    throw new UnfinishedCallsError(count, what, "Await the calls first, or cancel them with a signal.");
  }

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
  cancel(result: ObjectRef): void {
    checkRef(result, "the task to cancel");
    if (!this.sender.cancel(result)) this.cancelSent(result);
  }

  /** @internal */
  protected abstract cancelSent(result: ObjectRef): void;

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
  get<T>(refs: readonly ObjectRef<T>[], options?: WaitOptions): Promise<T[]>;
  get<const R extends ObjectRef | readonly ObjectRef[]>(refs: R, options?: WaitOptions): Promise<ValueOf<R>>;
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
    this: NoGenerator<R, "pool.run cannot run a generator: write for await (const ref of task.submit(...))">,
    task: Task<A, R, N> | BoundTask<A, R, N>,
    ...args: NoInfer<Submitted<A>>
  ): Promise<Awaited<R>>;
  run(task: unknown, ...args: unknown[]): Promise<unknown> {
    const bareResults: BareRef[] = [];
    // Not an async function, which would retain the arguments while it waits.
    try {
      const { task: called, options } = unbind(task, "run", this);
      this.shutdown.checkAccepts(this);
      const ended = this.isHost ? Promise.withResolvers<void>() : undefined;
      const inputs = this.#inputsOf(args);
      const call = { task: called, inputs, options, kind: "run" as const, bareResults, onEnd: ended?.resolve };
      const submitted = this.#submitWhenFits(call, this.#listOf(called, options)(args));
      return this.#valueOf(submitted, bareResults, ended?.promise);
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
      if (Array.isArray(refs)) await this.shutdown.track(store.wait([refs[0]!]), 0);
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
   * of `task.with` apply to each chunk. The option `args` has further arguments, which follow the item in each call. They
   * are stored once, and read once per chunk.
   *
   * An iterator's items are captured as they are yielded. Those of an array, Set or Map are captured at the call, up to
   * 32 MiB of waiting items. If one beyond that has changed before its turn, the call rejects with InvalidArgumentError.
   *
   * @throws (rejects) the first error of any item; TaskCancelledError after `timeout` or `signal`; InvalidArgumentError.
   * @example `const doubled = await pool.map(double, [1, 2, 3], { chunk: 2 });`
   */
  map<T, R, A extends unknown[] = [], Given = undefined>(
    this: NoGenerator<R, "pool.map cannot run a generator: call task.submit(item) for each item, or return an array"> &
      IfSome<[Given, A], [undefined, [unknown, ...unknown[]]], "pass the other arguments as { args: [...] }", unknown>,
    task: Task<[T, ...A], R> | BoundTask<[T, ...A], R>,
    items: NoInfer<Iterable<Submitted<[T]>[0]> | AsyncIterable<Submitted<[T]>[0]>>,
    options?: MapOptions & { args?: NoInfer<Readonly<Submitted<A>>> } & { args?: Given },
  ): Promise<Awaited<R>[]>;
  async map(task: unknown, items: Items, options?: AllMapOptions): Promise<unknown[]> {
    const { task: called, options: chunkOptions } = unbind(task, "map", this);
    const settings = checkMap(items, options, chunkOptions.signal);
    this.shutdown.checkAccepts(this);
    const abortable = (settings.signal ?? settings.timeoutMs) !== undefined && { hasSignal: true as const };
    using holds = new DisposableStack();
    const shared = settings.args.length > 0 && holds.use(pendingOf(this.store).promise() as ObjectRef<unknown[]>);
    // Unlike a put, this overflows in a full store.
    if (shared) pendingOf(this.store).fulfil(shared, settings.args, true);
    const sharedRefs = settings.args.filter(isRef);
    const pool: MapPool = {
      store: this.store,
      workers: () => this.workers + this.otherWorkers,
      listOf: this.#listOf(called, shared ? { shared } : {}, holds),
      submit: (args, list, stopped) => {
        const call = {
          task: called,
          inputs: this.#inputsOf(args.concat(sharedRefs)),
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
    return await this.shutdown.track(runMap(pool, called.name, items, settings), 0);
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
