import { whenAborted } from "../../base/async/race.ts";
import { RETAIN_REFERENCE } from "../../codec/wire/constants.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import { attachmentOf, refsOf, valuesOf } from "../../store/access.ts";
import { isPending, type ListSource } from "../protocol/arguments.ts";
import type { PackedList } from "../protocol/map-items.ts";
import type { JobOptions } from "../protocol/messages.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import type { CallSender } from "./call-sender.ts";
import type { OpenPool } from "./current.ts";
import type { CallRequest } from "./deferred-calls.ts";
import type { MapSettings, MapTarget } from "./map-pool.ts";
import { type ArgumentList, captureContext, withContext } from "./propagation.ts";
import { SentFunctions } from "./sent-functions.ts";
import type { Shutdown } from "./shutdown.ts";
import type { Canceller, Signals } from "./signals.ts";
import { RefStream, type StreamCell, withoutValues } from "./stream.ts";
import { jobOptionsOf, normalizeTimeout } from "./submit-options.ts";
import { type CallOptions, isGenerator, type RefsOfCall, type Task, type TaskWithOptions } from "./task.ts";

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
  readonly kind: CallRequest["kind"];
  /** See `NamedTask`. */
  readonly each?: true;
  /** Set if something other than `options.signal` may stop the call by force. */
  readonly hasSignal?: true | undefined;
  /** If set, the results are added to this list. Those of a "run" are `BareRef`s, which the caller must release. */
  readonly bareResults?: BareRef[];
  /** See `TaskCall.onEnd`. */
  readonly onEnd?: TaskCall["onEnd"];
  /** If it aborts while the call waits for room in the queue or the store, the call is not submitted. */
  readonly stopped?: AbortSignal;
}

/** The parts of a `PoolClient` that its task calls use. */
interface CallingPool extends OpenPool, Canceller {
  readonly workers: number;
  readonly otherWorkers: number;
  readonly isNode: boolean;
  readonly queueLimit: number;
  readonly unfinishedCount: number;
  readonly sender: CallSender;
  readonly shutdown: Shutdown;
  readonly signals: Signals;
  checkOpen(): void;
  add(call: TaskCall): void;
}

/** Builds the task calls of a pool, and holds them back while its queue is full. */
export class TaskCalls {
  readonly #pool: CallingPool;
  readonly #functions = new SentFunctions();
  /** How many calls the queue accepts beyond its limit for now. */
  #allowance = 0;
  /** `submitAsync` calls waiting for space in the queue. */
  readonly #waiting: { readonly resolve: () => void; readonly signal: AbortSignal | undefined }[] = [];

  constructor(pool: CallingPool) {
    this.#pool = pool;
  }

  get queueRoom(): number {
    return this.#pool.queueLimit + this.#allowance - this.#pool.unfinishedCount - this.#pool.sender.deferred.taskCount;
  }

  /**
   * Submits a call, capturing its arguments now. Returns a promise only if it must wait for queue or store space. With
   * the `code` option, the first element of `list` is the function.
   */
  submitWhenFits(call: Submission, list: ListSource): RefsOfCall | Promise<RefsOfCall> {
    call.stopped?.throwIfAborted();
    // A cancelled call needs no place in the queue, because it fails at once.
    const signal = call.stopped ?? call.options.signal;
    if (this.queueRoom <= 0 && !signal?.aborted) {
      // Copy the arguments to private memory while waiting. Running tasks may need the store's space to finish.
      const copy = isRef(list) ? undefined : valuesOf(this.#pool.store).codec.encoder.encodeCopy(list);
      const [waiting, source] = [{ ...call, options: { ...call.options } }, copy ?? list];
      const submitted = this.#whenQueueHasSpace(signal, () => this.submitWhenFits(waiting, source));
      submitted.catch(() => copy?.[Symbol.dispose]());
      return this.#pool.shutdown.track(submitted);
    }
    this.#pool.checkOpen();
    return this.send(call, list);
  }

  /** Like `submitWhenFits`, whether or not the queue has room. */
  send(call: Submission, list: ListSource): RefsOfCall | Promise<RefsOfCall> {
    const { task, inputs, options, kind, hasSignal, stopped: signal = options.signal } = call;
    const rules = jobOptionsOf(task.options, options, hasSignal);
    const { isDependent } = inputs;
    // Tasks that the scheduler may start ahead of others must not be deferred behind them.
    const { priority = 0, resources, cpus } = rules;
    const rank = priority || resources || cpus === 0 ? JSON.stringify([Math.sign(priority), resources, cpus]) : "";
    const key = isDependent ? `dependent ${rank}` : rank;
    const returns = call.each ? undefined : (options.returns ?? task.options.returns);
    const isStream = isGenerator(task.run);
    const resultCount = returns ?? (isStream ? 2 : 1);
    const results: ObjectRef[] = call.bareResults ?? [];
    const send = (args: ObjectRef) => this.#add(call, rules, args, results, isStream);
    const request = { name: task.name, kind, key, priority, isDependent, signal, results, resultCount, send };
    const refs = () => {
      const [first, second] = results as [ObjectRef<number>, ObjectRef<StreamCell | null>];
      if (kind === "submit" || kind === "submitAsync") this.#pool.shutdown.unread.watch(first, results, options.signal);
      return returns !== undefined ? [...results] : isStream ? new RefStream(first, second, this.#pool) : first;
    };
    return (
      this.#pool.sender.submit(request, list, this.#pool.workers + this.#pool.otherWorkers || 1)?.then(refs) ?? refs()
    );
  }

  inputsOf(args: readonly unknown[]): Inputs {
    if (!args.some(mayFreeSpace)) return NO_INPUTS;
    const isDependent = args.map(firstOf).some(value => isRef(value) && isPending(this.#pool.store, value));
    return { consumes: true, refs: args.filter(isRef), isDependent };
  }

  async #whenQueueHasSpace<T>(signal: AbortSignal | undefined, submit: () => T | Promise<T>): Promise<T> {
    try {
      // Recheck after waking, because another call may have filled the queue again.
      while (this.queueRoom <= 0 && !signal?.aborted) {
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

  /** Allows `count` calls beyond the limit, as the host is postponing tasks until their consumers arrive. */
  allow(count: number): void {
    this.#allowance = count;
    this.wake(count);
  }

  /** Wakes up to `count` of the calls that wait for space in the queue. One that finds none would lose its turn. */
  wake(count: number): void {
    for (let woken = 0; this.#waiting.length > 0 && woken < Math.min(count, this.queueRoom);) {
      const { resolve, signal } = this.#waiting.shift()!;
      resolve();
      if (!signal?.aborted) woken++;
    }
  }

  /** Returns a builder of the argument list to store. It adds the caller's context, and with `code` the function. */
  listOf(
    task: Task,
    { returns, shared }: CallOptions & Pick<ArgumentList, "shared">,
    holds?: DisposableStack,
  ): (args: readonly unknown[], packing?: PackedList) => ArgumentList {
    const context = captureContext();
    const extras = shared ? { shared } : returns === 1 ? { returns } : undefined;
    if (!task.options.code) return (args, packing) => withContext(args, context, extras, packing);
    const code = this.#functions.put(this.#pool.store, task);
    // Later calls of a `map` need the captured refs, even if the caller disposes of its own.
    if (Array.isArray(code)) for (const ref of code) holds?.use(ref[RETAIN_REFERENCE]());
    return (args, packing) => withContext([code, ...args], context, extras, packing);
  }

  // Whether a call's arguments may be pending, remote or spilled when its turn comes. Other calls can be packed.
  #listsNeeds({ isDependent }: Inputs): boolean {
    return (
      isDependent ||
      this.#pool.isNode ||
      this.#pool.sender.deferred.taskCount > 0 ||
      attachmentOf(this.#pool.store).segment.spills
    );
  }

  #add(call: Submission, rules: JobOptions, args: ObjectRef, results: ObjectRef[], isStream: boolean): void {
    const { task, inputs, options, each, onEnd } = call;
    const { consumes, refs } = inputs;
    const needs = refs.length > 0 && this.#listsNeeds(inputs) ? refs : undefined;
    const { near, signal } = options;
    // Unused fields are undefined, so that all calls have one shape and messages omit them.
    this.#pool.add({
      module: task.module,
      task: task.identity.key,
      code: task.options.code || undefined,
      each,
      stream: isStream || undefined,
      consumes,
      args,
      results: isStream ? withoutValues(this.#pool.store, results) : results,
      options: rules,
      needs: needs?.map(ref => refsOf(this.#pool.store).borrow(ref)),
      near,
      onEnd,
    });
    if (signal !== undefined) this.#pool.signals.watch(signal, results[0]!);
  }

  forMap(
    { task, options }: TaskWithOptions,
    settings: MapSettings,
    extras: Pick<ArgumentList, "shared"> | undefined,
    holds: DisposableStack,
  ): MapTarget {
    const hasSignal = (settings.signal ?? settings.timeoutMs) === undefined ? undefined : true;
    const sharedRefs = settings.args.filter(isRef);
    const { idempotent = false, retryOn } = task.options;
    return {
      workers: () => this.#pool.workers + this.#pool.otherWorkers,
      listOf: this.listOf(task, extras ?? {}, holds),
      submit: ({ list, items, signal: stopped, results }, kind, onEnd) => {
        const inputs = this.inputsOf(sharedRefs.length === 0 ? items : [...items, ...sharedRefs]);
        const bareResults = results as BareRef[];
        return this.submitWhenFits(
          { task, inputs, options, kind, each: true, hasSignal, bareResults, onEnd, stopped },
          list,
        );
      },
      isNamed: name => name === task.name,
      isGenerator: isGenerator(task.run),
      allowsChunks:
        normalizeTimeout(options) === undefined && retryOn === undefined && (idempotent || !this.#pool.isNode),
      isSequential: false,
    };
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
