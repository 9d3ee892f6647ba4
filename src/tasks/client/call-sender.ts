import { AsyncLocalStorage } from "node:async_hooks";
import { partitionPoint } from "../../base/arrays/binary-search.ts";
import { pause, race, whenAborted } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { BareRef } from "../../object/bare-ref.ts";
import { EncodedCopy } from "../../object/encoded.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { nextTurn, now, sleep } from "../../runtime/time/clock.ts";
import { attachmentOf, gateOf, pendingOf, refsOf, storeOfRef, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { OVERFLOWS } from "../../store/wait/wait-options.ts";
import type { DeferredPut } from "../../store/write/writer.ts";
import { discard, freeArguments, pendingRefs } from "../protocol/arguments.ts";
import { TaskCancelledError, TaskQueueFullError } from "../protocol/errors.ts";
import { cancelledMessage, failureOf, rejectResults, requestedErrors, requestFailure } from "../protocol/failure.ts";
import type { ActorAddress, ActorId } from "../protocol/messages.ts";
import { ENTRIES_PER_CALL } from "../protocol/store-share.ts";
import type { MethodCall, TaskCall } from "../protocol/task-call.ts";
import {
  ARGUMENT_SPACE_TIMEOUT_MS,
  CLOSE_SPACE_TIMEOUT_MS,
  DEFERRED_CALL_POLL_MS,
  DRAIN_POLL_MS,
} from "../timeouts.ts";
import { CallWindow } from "./call-window.ts";
import { beforeReturn, currentCaller, currentContext } from "./context.ts";
import { captureContext, withContext } from "./propagation.ts";
import { isExemptSubmit } from "./reason-to-wait.ts";
import { sharedMemoryMark, warnOfSharedMemory } from "./shared-memory.ts";

/** Minimum number of outboxes before the idle ones are dropped. */
const MIN_SWEEP = 64;

/** The arguments of a call, and their size. That is 0 for a call that does not count toward the window. */
interface Arguments {
  args: DeferredPut;
  readonly bytes: number;
}

/** A task call, which returns a `T` to its caller. */
export interface TaskRequest<T> {
  readonly name: string;
  /** A caller's tasks with the same key and the same `isDependent` are sent by priority, and then in order. */
  readonly key: string;
  /** Whether an argument is pending. */
  readonly isDependent: boolean;
  readonly priority: number;
  readonly signal: AbortSignal | undefined;
  readonly kind: "submit" | "submitAsync" | "run" | "map";
  /**
   * Creates the refs of the results, and passes the call to `add`. A deferred call gets its `args` later. Except for
   * "submit", returns undefined if the object table has no room for the refs.
   */
  start(args: ObjectRef | undefined, add: (call: TaskCall) => void): T | undefined;
}

/** A call that is buffered in this process until there is room in the actor's queue and in the store. */
interface DeferredCall extends Arguments, Pick<MethodCall, "actorCall"> {
  /** The name of the method or task. */
  readonly method: string;
  readonly priority?: number;
  /** Keeps the actor alive. */
  readonly actor?: ActorId;
  /** `send` returns false if the object table is full. */
  readonly task?: { readonly results: readonly ObjectRef[]; send(args: ObjectRef, window: CallWindow): boolean };
  readonly needs?: ObjectRef[] | undefined;
  /** A promise if the caller only needs the value. The call then uses no object table entry until it is sent. */
  readonly result: ObjectRef | PromiseWithResolvers<unknown>;
  /** The objects that the arguments refer to. The caller may dispose its own refs to them. */
  retained?: readonly ObjectRef[];
  /** Whether it was sent, or has failed. */
  isDone?: true;
  /** Whether to send the call even if its outbox is at its limit. */
  isReleased?: true;
}

type StoredCall = Pick<MethodCall, "method" | "args" | "needs" | "actorCall"> & Pick<Arguments, "bytes">;

/** The options of an outbox's puts. They are shared, because creating them would slow down every small call. */
class SpaceWait {
  readonly controller = new AbortController();
  readonly signal = this.controller.signal;
  readonly timeoutMs = ARGUMENT_SPACE_TIMEOUT_MS;
  readonly [OVERFLOWS] = true;

  constructor(
    readonly isBare: boolean,
    readonly isForLocalPool: boolean,
  ) {}
}

/** The calls from one caller to one actor, or its tasks of one kind. Either `actor` or `tasks` is set. */
interface Outbox {
  readonly actor?: ActorAddress;
  readonly tasks?: Pick<TaskRequest<unknown>, "key" | "isDependent">;
  readonly caller: number;
  window: CallWindow;
  /** The window of the calls that have overtaken others, whose arguments were still pending. */
  readyWindow?: CallWindow;
  deferredBytes: number;
  deferred: DeferredCall[];
  /** Interrupts the wait of the first deferred call. */
  wake?: AbortController | undefined;
  /** Aborts the first deferred call's wait for store space. Otherwise the store would keep reserving space for it. */
  spaceWait: SpaceWait;
  /** Resolves once no call is deferred. */
  pumped?: Promise<void> | undefined;
  /** Set while the window `isDue`. Actor calls fail at this time, unless one is sent first. */
  deadline?: number | undefined;
}

export interface SenderPool {
  store(): Store;
  /** The option `queue`. */
  limit(): number;
  send(actor: ActorAddress, call: MethodCall): void;
  add(call: TaskCall): void;
  /** See `PoolClient.isHost`. */
  isHost(): boolean;
  /** See `PoolClient.isLocal`. */
  isLocal(): boolean;
  /** Whether no task can be about to free store space. */
  isIdle(): boolean;
  runningCount(): Promise<number>;
  /** Called when a task is no longer deferred. */
  onUndeferred(): void;
  /** Makes a drain wait for `work`. */
  track(work: Promise<void>): Promise<void>;
}

/** Sends a client's calls in order, and defers them while an actor has too many or they would fill the store. */
export class CallSender {
  deferredTaskCount = 0;
  readonly #pool: SenderPool;
  readonly #outboxes = new Map<string, Outbox>();
  #lastOutbox: Outbox | undefined;
  #sweepAt = MIN_SWEEP;
  /** The deferred calls whose caller got a ref, by that ref's slot. */
  readonly #bySlot = new Map<number, { readonly outbox: Outbox; readonly call: DeferredCall }>();
  /** The size of the object table when it was last read. It can grow. */
  #maxObjects = 0;
  readonly #watched = new WeakSet<Store>();

  constructor(pool: SenderPool) {
    this.#pool = pool;
  }

  /** Returns a ref to the call's result, or without `needsRef` a promise for its value. @throws TaskQueueFullError */
  call(actor: ActorId, method: string, values: readonly unknown[], needsRef: boolean): ObjectRef | Promise<unknown> {
    const store = this.#pool.store();
    const outbox = this.#outboxOfActor(actor);
    const list = withContext(values, captureContext());
    const pending = values.length === 0 ? values : pendingRefs(store, values);
    const needs = pending.length === 0 ? undefined : (pending as ObjectRef[]).map(ref => refsOf(store).borrow(ref));
    if (needsRef && outbox.deferred.length > 0 && !this.#hasRoomForRefs(outbox))
      throw new TaskQueueFullError(this.#maxObjects / ENTRIES_PER_CALL, "actor refs");
    const { args, bytes } = this.#put(outbox, list);
    const actorCall = outbox.caller === 0 ? undefined : currentContext()!.call;
    if (isRef(args)) {
      const call = { method, args, needs, bytes, actorCall };
      if (needsRef) return this.#submit(outbox, call, pendingOf(store).promise());
      const entry = pendingOf(store).tryPromiseBare();
      if (entry !== undefined) return this.#run(store, outbox, call, entry);
    }
    const result = needsRef ? pendingOf(store).promise() : Promise.withResolvers<unknown>();
    this.#defer(store, outbox, { method, actor, args, needs, result, bytes, actorCall });
    return "promise" in result ? result.promise : result;
  }

  /** Sends or defers a task call. Returns a promise if its refs are only created once it is sent. */
  submit<T>(request: TaskRequest<T>, list: unknown, workers: number): T | Promise<T> {
    const outbox = this.#outboxOfTasks(request);
    outbox.window.concurrency = workers || 1;
    const { args, bytes } = isRef(list) ? { args: list, bytes: 0 } : this.#put(outbox, list, request.kind);
    const started = isRef(args) ? request.start(args, this.#adder(outbox.window, bytes)) : undefined;
    return started ?? this.#deferTask(outbox, request, { args, bytes });
  }

  #adder(window: CallWindow, bytes: number): (call: TaskCall) => void {
    if (bytes === 0) return this.#pool.add;
    return call => {
      this.#pool.add(call);
      // `submit` blocks for a file, so the scheduler in this thread could not free those of finished calls meanwhile.
      window.add(call.results[0]!, bytes, bytes > window.capacity && this.#pool.isHost() ? call.args : undefined);
    };
  }

  #deferTask<T>(outbox: Outbox, request: TaskRequest<T>, list: Arguments): T | Promise<T> {
    const { name: method, kind, signal, priority } = request;
    const { store, capacity } = outbox.window;
    const { bytes } = list;
    const defer = (
      result: DeferredCall["result"],
      results: readonly ObjectRef[],
      start: TaskRequest<unknown>["start"],
    ) => {
      // The context names the parent task.
      const send = AsyncLocalStorage.bind((args: ObjectRef, window: CallWindow) => {
        if (currentContext()?.signal.aborted) throw cancelled(method);
        return start(args, this.#adder(window, bytes)) !== undefined;
      });
      this.deferredTaskCount++;
      return this.#defer(store, outbox, { ...list, method, priority, result, task: { results, send } });
    };
    // `submitAsync` waits only beyond what the store could take, because the sent tasks may be waiting for its caller.
    const hasRoom = () =>
      list.args instanceof EncodedCopy && outbox.deferredBytes < capacity && this.#hasRoomForRefs(outbox);
    if (kind === "submit" || (kind === "submitAsync" && hasRoom())) {
      const refs = request.start(undefined, call =>
        defer(call.results[0]!, call.results, (args, add) => {
          add({ ...call, args: args! });
          return true;
        }),
      );
      if (refs !== undefined) return refs;
    }
    const result = Promise.withResolvers<unknown>();
    const call = defer(result, [], (args, add) => {
      const refs = request.start(args, add);
      if (refs !== undefined) result.resolve(refs);
      return refs;
    });
    const cancel = () => this.#cancel(outbox, call, cancelled(method));
    if (signal?.aborted) cancel();
    return result.promise.finally(signal && whenAborted(signal, cancel)) as Promise<T>;
  }

  // Stores the arguments of a new call if the window admits them, and otherwise copies them to private memory.
  #put({ window, spaceWait, deferred }: Outbox, list: unknown, kind?: TaskRequest<0>["kind"]): Arguments {
    let bytes = 0;
    const mark = sharedMemoryMark();
    const args = valuesOf(window.store).writer.putWhenFits(list, spaceWait, size => {
      const isExempt = kind === "submit" && isExemptSubmit(size, attachmentOf(window.store).segment.spills);
      bytes = isExempt ? 0 : size;
      if (window.check({ bytes, isExempt, isBehindOthers: deferred.length > 0 }) !== undefined) return "copy";
      // `submit` throws for a full store, unless a task may be about to free space.
      return kind === "submit" && (isExempt || bytes > window.capacity || this.#pool.isIdle()) ? "block" : "wait";
    });
    warnOfSharedMemory(mark);
    return { args, bytes };
  }

  /** Cancels the deferred call with this result. Returns false if there is none. */
  cancel(result: ObjectRef): boolean {
    const found = this.#find(result);
    if (found !== undefined) this.#cancel(found.outbox, found.call, cancelled(found.call.method));
    return found !== undefined;
  }

  #cancel(outbox: Outbox, call: DeferredCall, error: Error): void {
    this.#fail(outbox, call, error);
    if (outbox.deferred[0] !== call) return;
    outbox.wake?.abort();
    outbox.spaceWait.controller.abort();
    outbox.spaceWait = new SpaceWait(outbox.spaceWait.isBare, outbox.spaceWait.isForLocalPool);
  }

  failTasks(errorOf: (task: string) => Error): void {
    for (const outbox of this.#outboxes.values())
      for (const call of outbox.deferred)
        if (call.task && !call.isDone) this.#cancel(outbox, call, errorOf(call.method));
  }

  /** Cancels the deferred tasks, as a closing pool cancels the sent ones, and flushes the deferred actor calls. */
  close(): Promise<number> | undefined {
    this.failTasks(task => cancelled(task, `the pool of task "${task}" was closed`));
    return this.flush();
  }

  /**
   * Sends the calls that are deferred for one actor or for all, like those of a task that has returned. Returns a promise if any were deferred. That
   * resolves to the number that are left, once none has been sent for `CLOSE_SPACE_TIMEOUT_MS`.
   */
  flush(actor?: ActorAddress): Promise<number> | undefined {
    const applies = (outbox: Outbox) =>
      outbox.deferred.length > 0 &&
      outbox.actor !== undefined &&
      (actor === undefined || isSameActor(outbox.actor, actor));
    const outboxes = [...this.#outboxes.values().filter(applies)];
    const calls = outboxes.flatMap(({ deferred }) => deferred);
    for (const outbox of outboxes) void this.#hurry(outbox);
    return calls.length === 0 ? undefined : this.#whenSent(calls);
  }

  async #whenSent(calls: DeferredCall[]): Promise<number> {
    for (let [left, since] = [calls, now()]; ; await sleep(DRAIN_POLL_MS)) {
      const { length } = left;
      left = left.filter(({ isDone }) => !isDone);
      if (left.length < length) since = now();
      if (left.length === 0 || now() - since >= CLOSE_SPACE_TIMEOUT_MS) return left.length;
    }
  }

  /** Forgets the calls that were sent to a store that the server has since replaced. */
  onNewStore(): void {
    for (const outbox of this.#outboxes.values()) outbox.window = this.#newWindow(outbox, outbox.window.concurrency);
  }

  #find(result: ObjectRef): { outbox: Outbox; call: DeferredCall } | undefined {
    const found = this.#bySlot.get(result.slot);
    return found && resultsOf(found.call).some(ref => result.equals(ref)) ? found : undefined;
  }

  #outboxOfActor(actor: ActorId): Outbox {
    const last = this.#lastOutbox;
    if (last?.caller === currentCaller() && last.actor !== undefined && isSameActor(last.actor, actor)) return last;
    // The outbox must not retain the id, which keeps the actor alive.
    const { number, node, concurrency } = actor;
    return this.#open(
      `actor ${number} ${node}`,
      { actor: { number, ...(node !== undefined && { node }) } },
      concurrency,
    );
  }

  #outboxOfTasks({ key, isDependent }: TaskRequest<unknown>): Outbox {
    const last = this.#lastOutbox;
    if (last?.caller === currentCaller() && last.tasks?.key === key && last.tasks.isDependent === isDependent)
      return last;
    return this.#open(`tasks ${key} ${isDependent}`, { tasks: { key, isDependent } });
  }

  // Returns the current caller's outbox with this name, and creates it if necessary.
  #open(name: string, { actor, tasks }: Pick<Outbox, "actor" | "tasks">, concurrency = 1): Outbox {
    const caller = currentCaller();
    const key = `${caller} ${name}`;
    if (!this.#outboxes.has(key)) {
      if (this.#outboxes.size >= this.#sweepAt) this.#sweep();
      const window = this.#newWindow({ actor }, concurrency);
      const spaceWait = new SpaceWait(tasks !== undefined && this.#pool.isHost(), this.#pool.isLocal());
      this.#outboxes.set(key, { actor, tasks, caller, deferred: [], deferredBytes: 0, window, spaceWait });
    }
    this.#lastOutbox = this.#outboxes.get(key)!;
    return this.#lastOutbox;
  }

  // `PoolClient` applies the option `queue` to tasks, because it counts all of them together.
  #newWindow({ actor }: Pick<Outbox, "actor">, concurrency: number): CallWindow {
    const window = new CallWindow(this.#pool.store(), actor === undefined ? Infinity : this.#pool.limit());
    return Object.assign(window, { concurrency });
  }

  #sweep(): void {
    for (const [key, { deferred, window }] of this.#outboxes)
      if (deferred.length + window.prune() === 0) this.#outboxes.delete(key);
    this.#sweepAt = Math.max(MIN_SWEEP, 2 * this.#outboxes.size);
  }

  // A deferred call's ref also takes a table entry, so accept no more calls than the table could hold once they are sent.
  #hasRoomForRefs({ window }: Outbox): boolean {
    const fits = () => (this.#bySlot.size + window.calls) * ENTRIES_PER_CALL < this.#maxObjects;
    if (fits()) return true;
    window.prune();
    const maxObjects = attempt(() => gateOf(window.store).tryNow(store => store.stats().maxObjects));
    this.#maxObjects = maxObjects ?? this.#maxObjects;
    return maxObjects === undefined || fits();
  }

  #submit({ actor, caller, window }: Outbox, call: StoredCall, result: ObjectRef): ObjectRef {
    const { method, args, needs, bytes, actorCall } = call;
    this.#pool.send(actor!, { method, args, needs, result, actorCall, caller });
    window.add(result, bytes);
    return result;
  }

  // Like `pool.run`, frees the result's entry at once. A garbage collection may come too late for a small table.
  async #run(store: Store, outbox: Outbox, call: StoredCall, result: BareRef): Promise<unknown> {
    try {
      return await store.get(this.#submit(outbox, call, result));
    } finally {
      discard(result);
    }
  }

  #defer(store: Store, outbox: Outbox, call: DeferredCall): DeferredCall {
    for (const { slot } of resultsOf(call)) this.#bySlot.set(slot, { outbox, call });
    outbox.deferredBytes += call.bytes;
    if (call.args instanceof EncodedCopy) call.retained = call.args.retained;
    // Release deferred calls before the pool's own listener runs, because that one forwards them to the actor.
    if (!this.#watched.has(store)) attachmentOf(store).pendingReads.beforeBlocking.unshift(this.#beforeBlocking);
    this.#watched.add(store);
    // Send deferred calls before the task returns: its worker may then stop, and its caller may assume that they were made.
    beforeReturn(outbox, () => this.#hurry(outbox));
    // The first call may already be waiting for space, so it keeps its place.
    const { deferred } = outbox;
    const isBehind = (at: number) => at > 0 && deferred[at]!.priority! < call.priority!;
    deferred.splice(call.priority ? partitionPoint(deferred.length, isBehind) : deferred.length, 0, call);
    outbox.pumped ??= this.#pool.track(this.#pump(outbox));
    return call;
  }

  #settle(outbox: Outbox, call: DeferredCall): void {
    call.isDone = true;
    for (const { slot } of resultsOf(call)) this.#bySlot.delete(slot);
    outbox.deferredBytes -= call.bytes;
    for (const ref of call.retained ?? []) ref[Symbol.dispose]();
    if (call.task === undefined) return;
    this.deferredTaskCount--;
    this.#pool.onUndeferred();
  }

  // Returns a promise if some calls still have to wait.
  #hurry(outbox: Outbox): Promise<void> | undefined {
    if (outbox.deferred.length === 0) return undefined;
    outbox.window.isDue = true;
    outbox.deadline = now() + ARGUMENT_SPACE_TIMEOUT_MS;
    this.#advance(outbox);
    outbox.wake?.abort();
    return outbox.deferred.length === 0 ? undefined : outbox.pumped;
  }

  readonly #beforeBlocking = (refs: readonly ObjectRef[]): void => {
    for (const ref of refs) {
      const outbox = this.#find(ref)?.outbox;
      // The awaited call may depend on calls that are deferred in other outboxes.
      for (const other of this.#outboxes.values())
        if (other !== outbox && !other.window.groups.some(({ result }) => result.equals(ref)))
          this.#advance(other, true);
      if (outbox !== undefined) this.#release(outbox, ref);
      if (this.#find(ref) === undefined) continue;
      const what = "getSync would deadlock: the call waits for store space, and cannot be sent meanwhile";
      throw new InvalidArgumentError(what, { store: this.#pool.store().name }, "write await pool.get(ref)");
    }
  };

  // Sends the deferred calls up to the one with the result `last`.
  #release(outbox: Outbox, last: ObjectRef): void {
    for (const call of outbox.deferred) {
      call.isReleased = true;
      if (call === this.#find(last)?.call) break;
    }
    this.#advance(outbox);
    outbox.wake?.abort();
  }

  async #pump(outbox: Outbox): Promise<void> {
    while (outbox.deferred.length > 0) {
      outbox.wake = new AbortController();
      const { signal } = outbox.wake;
      const call = outbox.deferred[0]!;
      try {
        if (call.args instanceof Promise) call.args = await race(call.args, { signal });
        else await this.#awaitRoom(outbox, signal);
      } catch (error) {
        if (!signal.aborted) this.#fail(outbox, call, error);
      }
      this.#advance(outbox);
    }
    outbox.wake = undefined;
    outbox.pumped = undefined;
    outbox.deadline = undefined;
    outbox.window.isDue = false;
  }

  async #awaitRoom(outbox: Outbox, signal: AbortSignal): Promise<void> {
    await nextTurn();
    const { window, deferred } = outbox;
    const [next] = deferred;
    if (next === undefined || window.check({ bytes: next.bytes }) === undefined) return;
    const results = window.groups.map(({ result }) => result);
    // An error, such as a lost result, is for the reader of that result.
    const waiting = window.store.wait(results, { count: 1, signal, timeoutMs: DEFERRED_CALL_POLL_MS });
    await waiting.catch(() => pause(DEFERRED_CALL_POLL_MS, signal));
    if (window.prune() < results.length) return;
    // The deadline breaks a deadlock: the actor may be awaiting a task that cannot return until these calls are sent.
    if (next.task === undefined && now() >= (outbox.deadline ?? Infinity)) {
      const error = new TaskQueueFullError(window.calls, "stalled actor");
      for (const call of deferred.splice(0)) this.#fail(outbox, call, error);
    }
    if (next.task !== undefined && outbox.tasks!.isDependent) await this.#sendReady(outbox, signal);
    await this.#widenIfStalled(window, next, signal);
  }

  // The sent calls may be waiting for deferred ones. Sending more helps only if those could start.
  async #widenIfStalled(window: CallWindow, next: DeferredCall, signal: AbortSignal): Promise<void> {
    if (!window.isStalled) return;
    // The calls of a task that has returned may need its resources or its result in order to start.
    let running = window.isDue ? Infinity : window.concurrency - 1;
    if (next.task !== undefined && !window.isDue) running = await race(this.#pool.runningCount(), { signal });
    if (running >= window.prune() && window.isStalled) window.widen(next.bytes);
  }

  // The sent calls may wait indefinitely for their arguments, so deferred calls whose own are ready don't wait for them.
  async #sendReady(outbox: Outbox, signal: AbortSignal): Promise<void> {
    const { window, deferred } = outbox;
    const isReady = ({ isDone, retained = [] }: DeferredCall) =>
      !isDone && pendingRefs(window.store, retained).length === 0;
    const ready = gateOf(window.store).tryNow(() => deferred.filter(isReady)) ?? [];
    if (outbox.readyWindow?.store !== window.store) outbox.readyWindow = this.#newWindow(outbox, window.concurrency);
    const waiting = ready.find(call => !this.#trySend(outbox, call, false, outbox.readyWindow));
    outbox.deferred = deferred.filter(call => !call.isDone);
    // Only the first call's wait for space is awaited.
    if (waiting?.args instanceof Promise) outbox.deferred = [...new Set([waiting, ...outbox.deferred])];
    else if (waiting !== undefined) await this.#widenIfStalled(outbox.readyWindow, waiting, signal);
  }

  // Sends deferred calls until one has to wait.
  #advance(outbox: Outbox, isExempt = false): void {
    let at = 0;
    for (const call of outbox.deferred) {
      if (!call.isDone && !this.#trySend(outbox, call, isExempt)) break;
      // JavaScriptCore retains the old variables of `#pump`, and through them the call's result.
      Object.assign(call, { result: undefined, task: undefined });
      at++;
    }
    outbox.deferred.splice(0, at);
    if (at > 0 && outbox.deadline !== undefined) outbox.deadline = now() + ARGUMENT_SPACE_TIMEOUT_MS;
  }

  // Returns false if the call must wait.
  #trySend(outbox: Outbox, call: DeferredCall, isExempt: boolean, window = outbox.window): boolean {
    const store = this.#pool.store();
    try {
      if (!(isRef(call.args) || call.args instanceof Promise)) {
        if (window.check({ bytes: call.bytes, isExempt: isExempt || call.isReleased }) !== undefined) return false;
        call.args = putArguments(store, call.args, outbox.spaceWait);
      }
      if (!isRef(call.args)) return false;
      const { method, args, needs, bytes, actorCall, result, task } = call;
      const sent = { method, args, needs, bytes, actorCall };
      if (task !== undefined ? !task.send(args, window) : !this.#trySendMethod(store, outbox, sent, result)) {
        call.args = awaitFreeEntry(store, outbox.spaceWait).then(() => args);
        return false;
      }
      this.#settle(outbox, call);
    } catch (error) {
      this.#fail(outbox, call, error);
    }
    return true;
  }

  // Returns false if the object table is full.
  #trySendMethod(store: Store, outbox: Outbox, call: StoredCall, result: DeferredCall["result"]): boolean {
    if (!("promise" in result)) return Boolean(this.#submit(outbox, call, result));
    const entry = pendingOf(store).tryPromiseBare();
    // Release the ref explicitly, or the freed arguments would occupy a table entry until the next GC.
    const release = () => store.closed || refsOf(store).release([call.args]);
    if (entry !== undefined) result.resolve(this.#run(store, outbox, call, entry).finally(release));
    return entry !== undefined;
  }

  #fail(outbox: Outbox, call: DeferredCall, error: unknown): void {
    if (call.isDone) return;
    this.#settle(outbox, call);
    const { method, args, result } = call;
    const store = this.#pool.store();
    const failure = () => (call.task ? requestFailure : failureOf)(error, { task: method, pid: process.pid });
    if ("promise" in result) result.reject(error);
    else rejectResults(storeOfRef(result) ?? store, resultsOf(call), failure());
    if (isRef(args) || args instanceof Promise)
      Promise.resolve(args)
        .then(ref => (ref instanceof BareRef ? discard(ref) : freeArguments(store, ref)))
        .catch(ignore);
  }
}

function isSameActor(a: ActorAddress, b: ActorAddress): boolean {
  return a.number === b.number && a.node === b.node;
}

function resultsOf({ task, result }: DeferredCall): readonly ObjectRef[] {
  return task?.results ?? ("promise" in result ? [] : [result]);
}

function cancelled(task: string, message = cancelledMessage(task, undefined)): Error {
  const error = new TaskCancelledError(message, { task, pid: 0 });
  requestedErrors.add(error);
  return error;
}

/** Waits for a free table entry by storing a placeholder, so it triggers GCs and times out like any put. */
async function awaitFreeEntry(store: Store, wait: SpaceWait): Promise<void> {
  await nextTurn();
  const placeholder = await putArguments(store, [], wait);
  freeArguments(store, placeholder);
  refsOf(store).release([placeholder]);
}

/** Stores the arguments of a call or an actor's constructor, waiting for space if needed. */
export function putArguments(store: Store, args: unknown, wait: Partial<SpaceWait>): ObjectRef | Promise<ObjectRef> {
  const { signal, isBare, isForLocalPool } = wait;
  const options = { timeoutMs: ARGUMENT_SPACE_TIMEOUT_MS, signal, isBare, isForLocalPool, [OVERFLOWS]: true };
  const mark = sharedMemoryMark();
  const stored = valuesOf(store).writer.putWhenFits(args, options);
  warnOfSharedMemory(mark);
  return stored;
}
