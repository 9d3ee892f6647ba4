import { isCallback } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { timeouts } from "../../base/timeouts.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import { InlineRef } from "../../object/inline-ref.ts";
import { holdRefs, isRef, type ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { ValueOf } from "../../store/target.ts";
import { beginWait } from "../../store/wait/thread-waits.ts";
import type { WaitOptions } from "../../store/wait/wait-options.ts";
import { discard, holdArguments, pendingRefs, readValue } from "../protocol/arguments.ts";
import { type CallError, TaskQueueFullError, UnfinishedCallsError } from "../protocol/errors.ts";
import {
  type ActorAddress,
  type ActorId,
  type Answers,
  type Question,
  type Subject,
  wordsOf,
} from "../protocol/messages.ts";
import type { MethodCall, NewActor, TaskCall } from "../protocol/task-call.ts";
import { type BoundMethod, type CallLimits, METHOD, runLimitOf } from "./actor-call.ts";
import { asCompleted } from "./as-completed.ts";
import { CallSender, keyOf } from "./call-sender.ts";
import { currentCaller, currentContext, currentJob } from "./context.ts";
import {
  type AllMapOptions,
  checkMap,
  collect,
  type FailedItem,
  type MapArguments,
  type MapCheck,
  type MapItems,
  type MapIterableOptions,
  MapIterator,
  type MapOptions,
  type Mapper,
} from "./map.ts";
import { type ItemCapture, openSnapshot } from "./map-capture.ts";
import type { MapPool, MapRequest, MapSettings, MapTarget } from "./map-pool.ts";
import { type Items, openSource } from "./map-source.ts";
import { MapStream } from "./map-stream.ts";
import { OpenStreams } from "./open-streams.ts";
import { type ArgumentList, captureContext, withContext } from "./propagation.ts";
import { Shutdown } from "./shutdown.ts";
import { Signals, withReason } from "./signals.ts";
import { RefStream, resumeStream, type StreamCell } from "./stream.ts";
import { checkRef } from "./submit-options.ts";
import {
  type BoundTask,
  type CallOptions,
  type MapResult,
  type NoGenerator,
  type RefsOfCall,
  type Submitted,
  type Task,
  type TaskPool,
  type TaskWithOptions,
  unbind,
} from "./task.ts";
import { TaskCalls } from "./task-calls.ts";

/** Limit on the inline bytes of all calls in flight, so that their messages fit into the ring of one process. */
const MAX_INLINE_IN_FLIGHT = 64 * 1024;
const CALL_MESSAGE_BYTES = 128;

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
  otherWorkers = 0;
  /** @internal Whether the host is in this process. `add` then takes over a `BareRef` to the arguments, and calls `onEnd`. */
  readonly isHost: boolean = false;
  /**
   * @internal The `queue` option. Unlimited in a closed pool, so that calls fail instead of waiting. Also unlimited
   * inside a task, which counts toward the limit itself and so could deadlock.
   */
  queueLimit = Infinity;
  /** @internal */
  readonly streams = new OpenStreams();
  /** @internal */
  readonly shutdown: Shutdown = new Shutdown({
    streams: this.streams,
    deferredCount: () => this.sender.deferred.all.size,
    abort: results => this.signals.cancel(results.map(wordsOf)),
  });

  /** @internal */
  readonly sender: CallSender = new CallSender({
    store: () => this.store,
    limit: () => this.queueLimit,
    isHost: () => this.isHost,
    mayInline: bytes => this.isHost && (this.#awaitedCount + 1) * (bytes + CALL_MESSAGE_BYTES) <= MAX_INLINE_IN_FLIGHT,
    isIdle: () => this.isHost && this.unfinishedCount === 0,
    runningCount: () => this.ask("countRunning", currentJob() ?? 0).catch(() => 0),
    onUndeferred: () => this.tasks.wake(1),
    track: work => this.shutdown.track(work, 0),
  });
  /** @internal */
  readonly signals: Signals = new Signals(this);
  /** @internal */
  protected readonly tasks: TaskCalls = new TaskCalls(this);
  /** The number of calls whose values are being waited for. */
  #awaitedCount = 0;

  /** @internal Whether the host is a cluster node, so tasks may run on other nodes. */
  get isNode(): boolean {
    return false;
  }

  /** @internal Hands a call to the host, or throws. */
  abstract add(call: TaskCall): void;

  /** @internal Passes on the batched calls now, instead of in the next microtask. */
  abstract flush(): void;

  /** @internal The number of calls that count toward `queueLimit`. */
  abstract readonly unfinishedCount: number;

  /** @internal Returns the host's answer to a question. */
  abstract ask<Q extends Question>(question: Q, about: Subject<Q>): Promise<Answers[Q]>;

  /** @internal */
  protected abstract startActor(actor: NewActor): Promise<ActorId>;

  /** @throws InvalidArgumentError if the pool is closing or closed */
  #beginCall(): void {
    this.shutdown.checkAccepts(this);
    this.checkOpen();
  }

  /** @internal See `Actor.create`. */
  async createActor(actor: NewActor): Promise<ActorId> {
    this.#beginCall();
    return await this.shutdown.failures.watch(this.shutdown.track(this.startActor(actor)));
  }

  /** @internal See `Task.submit`. */
  submit(task: Task, args: readonly unknown[], options: CallOptions = {}): RefsOfCall {
    this.#beginCall();
    try {
      if (this.tasks.queueRoom <= 0) throw new TaskQueueFullError(this.queueLimit);
      const call = { task, inputs: this.tasks.inputsOf(args), options, kind: "submit" as const };
      return this.tasks.send(call, this.tasks.listOf(task, options)(args)) as RefsOfCall;
    } catch (error) {
      throw this.shutdown.failures.note(error);
    }
  }

  /** @internal See `Task.submitAsync`. */
  async submitAsync(task: Task, args: readonly unknown[], options: CallOptions = {}): Promise<RefsOfCall> {
    this.#beginCall();
    try {
      const call = { task, inputs: this.tasks.inputsOf(args), options, kind: "submitAsync" as const };
      const submitted = this.tasks.submitWhenFits(call, this.tasks.listOf(task, options)(args));
      // An `await` would retain the arguments.
      return submitted instanceof Promise ? this.#whenSubmitted(submitted, options.signal) : submitted;
    } catch (error) {
      throw this.shutdown.failures.note(error);
    }
  }

  #whenSubmitted(submitted: Promise<RefsOfCall>, signal: AbortSignal | undefined): Promise<RefsOfCall> {
    return submitted.catch(error => Promise.reject(this.shutdown.failures.note(withReason(error, signal))));
  }

  /** @internal Returns a ref to the result of a "call", a promise for the value of a "run", or a `RefStream`. */
  callActor(
    actor: ActorId,
    method: string,
    args: readonly unknown[],
    form: "call" | "run" | "stream",
    limits?: CallLimits,
  ): unknown {
    const results: BareRef[] = [];
    const kind = form === "stream" ? "call" : form;
    const key = keyOf(actor);
    this.#beginCall();
    const { isIdempotent, concurrency = 1 } = actor;
    const [caller, actorCall] = [currentCaller(), currentContext()?.call];
    let stored: ObjectRef | undefined;
    const ended = kind === "run" && this.isHost ? Promise.withResolvers<string | undefined>() : undefined;
    const sendMethod = this.#senderOf(actor, { method, actorCall, caller, onReply: ended?.resolve }, args, results);
    const send = (args: ObjectRef) => {
      stored = args;
      sendMethod(args);
    };
    const resultCount = form === "stream" ? 2 : 1;
    const request = { name: method, kind, key, priority: 0, actor, results, resultCount, send };
    let sent: Promise<ObjectRef> | undefined;
    try {
      // The caller enforces the timeout. The group needs it only to stop an actor that ignores that.
      const list = withContext(args, captureContext(), isIdempotent ? runLimitOf(limits?.timeoutMs) : undefined);
      sent = this.sender.submit(request, list, concurrency)?.then(() => results[0]!);
    } catch (error) {
      throw this.shutdown.failures.note(error);
    }
    // Release the ref explicitly, or the freed arguments would occupy a table entry until the next GC.
    if (sent !== undefined)
      return this.#valueOf(sent, results, ended?.promise).finally(() => stored?.[Symbol.dispose]());
    if (kind === "run") return this.#valueOf(results[0]!, results, ended?.promise);
    this.shutdown.unread.watch(results[0]!, results, limits?.signal);
    if (form === "call") return results[0]!;
    return new RefStream(results[0] as ObjectRef<number>, results[1] as ObjectRef<StreamCell>, this, key);
  }

  // Returns the `CallRequest.send` of a method call, which waits for the pending refs among `values`.
  #senderOf(
    { number, node, isIdempotent }: ActorId,
    { method, actorCall, caller, onReply }: Pick<MethodCall, "method" | "actorCall" | "caller" | "onReply">,
    values: readonly unknown[],
    results: readonly ObjectRef[],
  ): (args: ObjectRef) => void {
    const pending = pendingRefs(this.store, values);
    const needs = pending.length === 0 ? undefined : pending.map(ref => refsOf(this.store).borrow(ref));
    return args => {
      const [result, first] = [results[0]!, results[1] && refsOf(this.store).borrow(results[1])];
      this.sendCall({ number, node, isIdempotent }, { method, args, needs, result, first, actorCall, caller, onReply });
    };
  }

  /** @internal Stops an actor once its calls have finished. @throws (rejects) UnfinishedCallsError, TaskError */
  async disposeActor(actor: ActorAddress, members: readonly number[] = []): Promise<void> {
    const deadline = now() + timeouts.closeMs;
    // The calls of a group's own actors end with it too.
    const all = [actor, ...members.map(number => ({ ...actor, number }))];
    using readers = new DisposableStack();
    for (const key of all.map(keyOf)) readers.use(this.streams.cancelUnread(key, this));
    const countCalls = async () => {
      const deferred = [...this.sender.deferred.all].filter(({ key }) => all.some(one => keyOf(one) === key));
      return deferred.length + (await this.ask("countActorCalls", all));
    };
    using _ = this.shutdown.warnIfSlow(`The disposal of an actor of the pool "${this.store.name}"`, countCalls);
    const flushed = all.flatMap(one => this.sender.flush(one, deadline) ?? []);
    const unsent = flushed.length === 0 ? 0 : (await Promise.all(flushed)).reduce((sum, count) => sum + count);
    const ended = this.ask("endActor", { actor, waitMs: Math.max(0, Math.ceil(deadline - now())) });
    const count = unsent + (await ended);
    if (count === 0) return;
    const what = `an actor of the pool "${this.store.name}" was disposed of, and waited ${timeouts.closeMs} ms in vain`;
    throw new UnfinishedCallsError(count, what, "Await the calls first, or cancel them with a signal.");
  }

  /** @internal */
  protected abstract sendCall(actor: ActorAddress, call: MethodCall): void;

  /** @internal @throws InvalidArgumentError if the pool is closed */
  checkOpen(): void {}

  /** @internal Lets a server show at which item of a map a call has failed. */
  reportFailedItem(_result: ObjectRef, _index: number, _error: CallError): void {}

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
  get(refs: ObjectRef | readonly ObjectRef[], options?: WaitOptions, list?: unknown): Promise<unknown> {
    if (isCallback(list)) options = undefined;
    const ended = options === undefined && isRef(refs) ? this.awaitLone?.(refs) : undefined;
    const read = ended === undefined ? this.store.get(refs, options) : this.#getAfter(ended, refs as ObjectRef);
    return this.shutdown.failures.watch(read);
  }

  /** @internal See `Scheduler.awaitLone`. */
  protected awaitLone?(result: ObjectRef): Promise<void> | undefined;

  async #getAfter(ended: Promise<void>, ref: ObjectRef): Promise<unknown> {
    ref.watcher?.onUse();
    ref.beginHold();
    try {
      await ended;
      return await this.store.get(ref);
    } finally {
      ref.endHold();
    }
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
      const ended = this.isHost ? Promise.withResolvers<string | undefined>() : undefined;
      const inputs = this.tasks.inputsOf(args);
      const call = { task: called, inputs, options, kind: "run" as const, bareResults, onEnd: ended?.resolve };
      const submitted = this.tasks.submitWhenFits(call, this.tasks.listOf(called, options)(args));
      return this.#valueOf(submitted, bareResults, ended?.promise, options.signal);
    } catch (error) {
      for (const result of bareResults) discard(result);
      return Promise.reject(this.shutdown.failures.note(error));
    }
  }

  async #valueOf(
    submitted: RefsOfCall | Promise<RefsOfCall>,
    bareResults: BareRef[],
    ended?: Promise<string | undefined>,
    signal?: AbortSignal,
    read?: (result: ObjectRef) => Promise<unknown>,
  ): Promise<unknown> {
    this.#awaitedCount++;
    let reply: string | undefined;
    try {
      const refs = (submitted instanceof Promise ? await submitted : submitted) as ObjectRef | ObjectRef[];
      const { store } = this;
      if (ended !== undefined) {
        // Like `countAsWait`, without a second async function for each call. `ended` never rejects.
        const endWait = beginWait();
        reply = await ended;
        endWait();
        if (reply !== undefined) {
          const value = readValue(store, new InlineRef(reply));
          return value instanceof Promise ? await value : value;
        }
      }
      // The first of several results is written last, so none is freed while the worker writes it.
      if (Array.isArray(refs)) await this.shutdown.track(store.wait([refs[0]!]), 0);
      return await (read?.(refs as ObjectRef) ?? store.get(refs as ObjectRef));
    } catch (error) {
      // A map notes only the error that ends it.
      throw read === undefined ? this.shutdown.failures.note(withReason(error, signal)) : error;
    } finally {
      this.#awaitedCount--;
      // A reply leaves no object to free.
      if (reply === undefined) for (const result of bareResults) discard(result);
      else if (!this.store.closed) refsOf(this.store).forget(bareResults[0]!.token);
    }
  }

  /**
   * Yields refs in the order they become ready, including those of failed tasks.
   *
   * @throws (rejects) TimedOutError if no further ref becomes ready within `timeout`; AbortedError.
   * @example `for await (const done of pool.asCompleted(refs)) console.log(await pool.get(done));`
   */
  asCompleted<T>(refs: Iterable<ObjectRef<T>>, options?: WaitOptions): AsyncGenerator<ObjectRef<T>, void>;
  asCompleted<T>(
    refs: Iterable<ObjectRef<T>>,
    options?: WaitOptions,
    list?: unknown,
  ): AsyncGenerator<ObjectRef<T>, void> {
    if (isCallback(list)) options = undefined;
    return asCompleted(this.store, this.shutdown.failures, refs, options);
  }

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
  async map(task: unknown, items: Items, options?: AllMapOptions): Promise<unknown[]> {
    const { target, settings } = this.#checkMap("map", task, items, options);
    const open = (captureOf: () => ItemCapture) => MapIterator.streamOf(items) ?? openSnapshot(items, captureOf);
    return await collect(new MapStream(settings, open, () => this.#poolForMap(target, settings)));
  }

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
  mapIterable(task: unknown, items: Items, options?: AllMapOptions): AsyncGenerator<unknown, void> {
    const { target, settings } = this.#checkMap("mapIterable", task, items, options);
    const hold = () => {
      const holds = new DisposableStack();
      holds.use(holdArguments(this.store, settings.args));
      if (settings.isCollection) holds.use(holdRefs([...(items as Iterable<unknown>)].flat()));
      return holds;
    };
    const open = () => MapIterator.streamOf(items) ?? openSource(items);
    return new MapIterator(new MapStream(settings, open, () => this.#poolForMap(target, settings), hold));
  }

  #checkMap(method: "map" | "mapIterable", given: unknown, items: Items, options: AllMapOptions | undefined) {
    const bound = (given as { [METHOD]?: BoundMethod } | undefined)?.[METHOD];
    if (bound !== undefined && bound.pool.store.name !== this.store.name)
      throw new InvalidArgumentError(`the actor belongs to another pool`, {}, `call that pool's ${method}`);
    const target = bound ?? unbind(given, method, this);
    // Cancelling the caller cancels its subtasks, which stops a map of tasks, but not its calls of actors.
    const caller = bound && currentContext()?.signal;
    const signals = ["task" in target ? target.options.signal : target.limits?.signal];
    if (caller?.aborted === false) signals.push(caller);
    const name = "task" in target ? target.task.name : target.method;
    return { target, settings: checkMap(method, name, items, options, signals) };
  }

  #poolForMap(target: BoundMethod | TaskWithOptions, settings: MapSettings): MapPool {
    const client = "task" in target ? this : (target.pool as PoolClient);
    if (client !== this) return client.#poolForMap(target, settings);
    this.#beginCall();
    using stack = new DisposableStack();
    const shared = settings.args.length > 0 && stack.use(pendingOf(this.store).promise() as ObjectRef<unknown[]>);
    // Unlike a put, this overflows in a full store.
    if (shared) pendingOf(this.store).fulfil(shared, settings.args, true);
    const extras = shared ? { shared } : undefined;
    const calls =
      "task" in target ? this.tasks.forMap(target, settings, extras, stack) : this.#mapMethod(target, settings, extras);
    const holds = stack.move();
    return {
      ...calls,
      store: this.store,
      run: (request, read) => {
        const results = request.results as BareRef[];
        const ended = this.isHost ? Promise.withResolvers<string | undefined>() : undefined;
        try {
          return this.#valueOf(calls.submit(request, "run", ended?.resolve), results, ended?.promise, undefined, read);
        } catch (error) {
          for (const result of results.splice(0)) discard(result);
          throw error;
        }
      },
      flush: () => this.flush(),
      track: work => void this.shutdown.track(work, 0),
      noteFailure: error => this.shutdown.failures.note(error),
      reportFailedItem: (...item) => this.reportFailedItem(...item),
      cancel: (results, isForced) => {
        if (isForced) this.signals.cancel(results.map(wordsOf));
        else for (const result of results) this.cancel(result);
      },
      [Symbol.dispose]: () => holds.dispose(),
    };
  }

  #mapMethod(
    { actor, method, limits }: BoundMethod,
    settings: MapSettings,
    extras: Pick<ArgumentList, "shared"> | undefined,
  ): MapTarget {
    const { isIdempotent, concurrency = 1 } = actor;
    const [context, caller, actorCall] = [captureContext(), currentCaller(), currentContext()?.call];
    const sharedRefs = settings.args.filter(isRef);
    const runLimit = runLimitOf(limits?.timeoutMs);
    // An idempotent group also stops a call that has outlasted its whole map.
    const limit = runLimit ?? (isIdempotent ? runLimitOf(settings.timeoutMs) : undefined);
    const common = limit ? { ...extras, ...limit } : extras;
    const isGenerator = actor.generators?.includes(method) === true;
    const base = { name: method, key: keyOf(actor), priority: 0, actor, resultCount: isGenerator ? 2 : 1 };
    const submit = (
      { list, items, signal, results }: MapRequest,
      kind: "run" | "map",
      onReply?: MethodCall["onReply"],
    ) => {
      this.checkOpen();
      const send = this.#senderOf(actor, { method, actorCall, caller, onReply }, [...items, ...sharedRefs], results);
      const result = () =>
        isGenerator ? new RefStream(results[0] as never, results[1] as never, this, base.key) : results[0]!;
      return this.sender.submit({ ...base, kind, results, signal, send }, list, concurrency)?.then(result) ?? result();
    };
    return {
      workers: () => concurrency,
      listOf: (items, packing) => withContext(items, context, common, packing),
      submit,
      isNamed: name => name === method || name.endsWith(`.${method}`),
      isGenerator,
      allowsChunks: runLimit === undefined && !this.isNode,
      isSequential: concurrency === 1,
    };
  }
}
