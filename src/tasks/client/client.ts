import { now, sleep } from "../../base/clock.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { WaitOptions } from "../../store/wait/wait-options.ts";
import { cancelledCall, failureOf } from "../protocol/failure.ts";
import type { ActorAddress } from "../protocol/messages.ts";
import { freeParameters } from "../protocol/parameters.ts";
import { refOf, wordsOf } from "../protocol/ref-words.ts";
import { rejectResults } from "../protocol/reject-results.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import { ARGUMENT_SPACE_TIMEOUT_MS } from "../timeouts.ts";
import { checkMap, type MapOptions, type MapPool, runMap } from "./map.ts";
import { SentFunctions } from "./sent-functions.ts";
import { Signals } from "./signals.ts";
import { openGate, RefStream, type StreamCell, withoutValues } from "./stream.ts";
import { jobOptionsOf } from "./submit-options.ts";
import { isGenerator, type OrRef, type RefsOfCall, type SubmitOptions, type Task, type TaskPool } from "./task.ts";
import { endWhenDropped } from "./unread-streams.ts";

/** Refs whose objects are there, the last one first, and others. */
interface Found<T> {
  ready: ObjectRef<T>[];
  pending: ObjectRef<T>[];
}

/** `asCompleted` looks at all of its refs again for each result. With more refs than these, it pauses for a millisecond for each so many. */
const FEW_REFS = 1000;
const REFS_PER_MS = 500;

/** A call of a task, before its parameters are in the store. */
interface Submission {
  readonly task: Task;
  readonly args: readonly unknown[];
  /** What the worker reads: the parameters, after the function of a task with `code`. Or a snapshot of that list. */
  readonly list: unknown;
  readonly options: SubmitOptions;
  /** The task runs once for each parameter, and the only result is a list. */
  readonly each: boolean;
}

/** A call of an actor that cannot be sent yet. */
interface DelayedCall {
  readonly actor: ActorAddress;
  readonly method: string;
  readonly result: ObjectRef;
  readonly token: ObjectRef | undefined;
}

/**
 * The calls of a pool that programs and tasks share.
 *
 * @example `const client: PoolClient = Pool.current;`
 */
export abstract class PoolClient implements TaskPool {
  /** The store with the parameters and results. */
  abstract readonly store: Store;
  /** The number of workers. */
  abstract readonly workers: number;

  /** @internal The workers of other nodes, which `map` keeps busy, too. */
  protected otherWorkers = 0;

  readonly #functions = new SentFunctions();
  /** For each actor, the last of its calls that could not be sent at once. */
  readonly #delayed = new Map<string, Promise<void>>();
  /** All such calls, unless they are cancelled. */
  readonly #unsent = new Set<DelayedCall>();
  readonly #signals = new Signals(this);
  /** Calls of `submitAsync` that wait for space in the queue. */
  readonly #waiting: (() => void)[] = [];

  /** @internal Whether the tasks may run on other nodes. */
  protected get isNode(): boolean {
    return false;
  }

  /** @internal Takes a call, or throws. */
  protected abstract add(call: TaskCall): void;

  /** @internal Whether `add` takes parameters with a `BareRef`. */
  protected get takesBareRefs(): boolean {
    return false;
  }

  /** @internal @throws TaskQueueFullError */
  protected checkSpace(): void {}

  /** @internal See `Task.submit`. */
  submit(task: Task, args: readonly unknown[], options: SubmitOptions = {}): RefsOfCall {
    this.checkSpace();
    const list = this.#listOf(task)(args);
    const send = this.#prepare({ task, args, list, options, each: false });
    return send(this.takesBareRefs ? this.store.internals.writer.putBare(list) : this.store.put(list));
  }

  /** @internal See `Task.submitAsync`. */
  async submitAsync(task: Task, args: readonly unknown[], options: SubmitOptions = {}): Promise<RefsOfCall> {
    if (!this.isQueueFull) this.checkSpace();
    return await this.#submitWhenFits({ task, args, list: this.#listOf(task)(args), options, each: false });
  }

  // Captures the parameters before it returns. Only a call that waits, for the queue or the store, returns a promise.
  #submitWhenFits(call: Submission): RefsOfCall | Promise<RefsOfCall> {
    const { writer } = this.store.internals;
    if (this.isQueueFull) {
      // In the store, the parameters of waiting calls would take the space that running tasks need to finish.
      const later = { ...call, list: writer.codec.snapshot(call.list), options: { ...call.options } };
      return this.#whenQueueHasSpace(() => this.#submitWhenFits(later));
    }
    this.checkSpace();
    const send = this.#prepare(call);
    // Tasks that end make space for the parameters of others.
    const given = writer.putWhenFits(call.list, { timeoutMs: ARGUMENT_SPACE_TIMEOUT_MS, isBare: this.takesBareRefs });
    if (!(given instanceof Promise)) return send(given);
    return given.then(stored =>
      this.#whenQueueHasSpace(() => {
        this.checkSpace();
        return send(stored);
      }),
    );
  }

  async #whenQueueHasSpace(submit: () => RefsOfCall | Promise<RefsOfCall>): Promise<RefsOfCall> {
    try {
      // Other calls may take the space between the end of a wait and this turn.
      while (this.isQueueFull) await new Promise<void>(resolve => this.#waiting.push(resolve));
      return await submit();
    } catch (error) {
      // This call leaves its space to the next one.
      this.wake(1);
      throw error;
    }
  }

  /** @internal Lets so many of the calls that wait for space in the queue look again. */
  protected wake(count: number): void {
    for (let i = 0; i < count && this.#waiting.length > 0; i++) this.#waiting.shift()!();
  }

  // Captures the function of a task with `code`. The returned function builds the list of a `Submission`.
  #listOf(task: Task): (args: readonly unknown[]) => readonly unknown[] {
    if (!task.options.code) return args => args;
    const code = this.#functions.put(this.store, task);
    return args => [code, ...args];
  }

  // Makes the promises for the results. The returned function takes the stored list of parameters.
  #prepare({ task, args, options, each }: Submission): (given: ObjectRef) => RefsOfCall {
    const { code = false } = task.options;
    const returns = each ? undefined : task.options.returns;
    const isStream = !each && isGenerator(task.run);
    const chosen = jobOptionsOf(task.options, options);
    // Its reader may have begun, and a second run would make other values.
    const rules = isStream ? { ...chosen, idempotent: false, retries: 0 } : chosen;
    const count = returns ?? (isStream ? 2 : 1);
    const results = [this.store.internals.refs.promise()];
    while (results.length < count) results.push(this.store.internals.refs.promise());
    const { module } = task;
    const name = task.identity.key;
    const consumes = args.some(mayFreeSpace);
    const needs = this.isNode || rules.resources !== undefined ? args.filter(isRef) : [];
    const { near, signal } = options;
    return given => {
      this.add({
        module,
        task: name,
        ...(code && { code }),
        ...(each && { each }),
        ...(isStream && { stream: true }),
        ...(consumes && { consumes }),
        args: given,
        results: isStream ? withoutValues(this.store, results) : results,
        options: rules,
        ...(needs.length > 0 && { needs: needs.map(ref => this.store.internals.refs.borrow(wordsOf(ref))) }),
        ...(near !== undefined && { near }),
      });
      const [first, second] = results as [ObjectRef, ObjectRef];
      if (signal !== undefined) this.#signals.watch(signal, first);
      if (returns !== undefined) return results;
      if (!isStream) return first;
      const stream = new RefStream(first as ObjectRef<number>, second as ObjectRef<StreamCell | null>);
      endWhenDropped(stream, this, refOf(wordsOf(first)));
      return stream;
    };
  }

  /**
   * Calls a method of an actor. `token` keeps the actor until the call is sent.
   *
   * @internal
   */
  callActor(actor: ActorAddress, method: string, args: readonly unknown[], token?: ObjectRef): ObjectRef {
    this.checkOpen();
    const given = this.putForActor(args);
    const result = this.store.internals.refs.promise();
    const key = `${actor.number} ${actor.node}`;
    const before = this.#delayed.get(key);
    if (before === undefined && !(given instanceof Promise)) {
      this.sendCall(actor, method, given, result);
      return result;
    }
    const sending = this.#callLater({ actor, method, result, token }, given, before).then(() => {
      if (this.#delayed.get(key) === sending) this.#delayed.delete(key);
    });
    this.#delayed.set(key, sending);
    return result;
  }

  // The calls of a program run in order. So those behind one whose parameters wait for space wait, too.
  async #callLater(call: DelayedCall, given: ObjectRef | Promise<ObjectRef>, before?: Promise<void>): Promise<void> {
    this.#unsent.add(call);
    const [args] = await Promise.allSettled([given, before]);
    const isWanted = this.#unsent.delete(call);
    const { actor, method, result } = call;
    try {
      if (args.status === "rejected") throw args.reason;
      if (isWanted) this.sendCall(actor, method, args.value, result);
      else freeParameters(this.store, args.value);
    } catch (error) {
      rejectResults(this.store, [result], failureOf(error, { task: method, pid: process.pid }));
    }
  }

  /** @internal Cancels the call of an actor with this result if it is not sent yet. Returns whether it did. */
  protected cancelDelayed(result: ObjectRef): boolean {
    const call = this.#unsent.values().find(call => call.result.equals(result));
    if (call === undefined) return false;
    rejectResults(this.store, [call.result], cancelledCall(call.method));
    return this.#unsent.delete(call);
  }

  /** @internal The parameters of an actor. */
  protected putForActor(args: readonly unknown[]): ObjectRef | Promise<ObjectRef> {
    return this.store.internals.writer.putWhenFits(args, { timeoutMs: ARGUMENT_SPACE_TIMEOUT_MS });
  }

  /** @internal */
  protected abstract sendCall(actor: ActorAddress, method: string, args: ObjectRef, result: ObjectRef): void;

  /** @internal @throws InvalidArgumentError if the pool is closed */
  protected checkOpen(): void {}

  /** @internal Lets a generator go on, or end. */
  openGate(gate: ObjectRef, goesOn: boolean): void {
    openGate(this.store, gate, goesOn);
  }

  /** @internal Whether `submitAsync` must wait. False after the end of the pool, so that the call fails. */
  protected abstract get isQueueFull(): boolean;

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
  get<T>(ref: ObjectRef<T>, options?: WaitOptions): Promise<T> {
    return this.store.get(ref, options);
  }

  /**
   * Gives refs in the order in which their objects are there. Failed tasks count, too. After `timeoutMs` without a result, the loop ends
   * without the remaining refs.
   *
   * @example `for await (const done of pool.asCompleted(refs)) console.log(await pool.get(done));`
   */
  asCompleted<T>(refs: Iterable<ObjectRef<T>>, options?: WaitOptions): AsyncGenerator<ObjectRef<T>, void> {
    return this.#eachCompleted({ ready: [], pending: [...refs] }, options);
  }

  // The engine keeps what a generator has had in its variables. So refs are only in `found`, which loses each one that the caller gets: the
  // results of many tasks may need more space than the store has.
  async *#eachCompleted<T>(found: Found<T>, options?: WaitOptions): AsyncGenerator<ObjectRef<T>, void> {
    while (found.pending.length > 0) {
      await this.#findCompleted(found, options);
      if (found.ready.length === 0) return;
      const end = now() + found.pending.length / REFS_PER_MS;
      while (found.ready.length > 0) yield found.ready.pop()!;
      if (found.pending.length > FEW_REFS) await sleep(Math.max(0, end - now()));
    }
  }

  async #findCompleted<T>(found: Found<T>, options?: WaitOptions): Promise<void> {
    const { ready, pending } = await this.store.wait(found.pending, { ...options, count: 1 });
    found.ready = ready.reverse();
    found.pending = pending;
  }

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
  async map<T, R>(
    task: Task<[T], R>,
    items: Iterable<OrRef<NoInfer<T>>> | AsyncIterable<OrRef<NoInfer<T>>>,
    options?: MapOptions,
  ): Promise<Awaited<R>[]> {
    const chunk = checkMap(task, items, options);
    const called = task as unknown as Task;
    const pool: MapPool = {
      store: this.store,
      workers: () => this.workers + this.otherWorkers,
      listOf: this.#listOf(called),
      submit: (args, list) =>
        this.#submitWhenFits({ task: called, args, list, options: {}, each: true }) as ObjectRef | Promise<ObjectRef>,
      cancel: result => this.cancel(result),
    };
    return (await runMap(pool, items, chunk)) as Awaited<R>[];
  }
}

/** Whether the end of a task with this parameter may free space: it is a ref, a generator's results, or a list that begins with one. */
function mayFreeSpace(parameter: unknown): boolean {
  const first = Array.isArray(parameter) ? parameter[0] : parameter;
  return isRef(first) || first instanceof RefStream;
}
