import { partitionPoint } from "../../base/arrays/binary-search.ts";
import { race } from "../../base/async/race.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { nextTurn, now } from "../../runtime/time/clock.ts";
import { attachmentOf, gateOf, pendingOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { DeferredPut } from "../../store/write/writer.ts";
import { ArgumentsWait, isPending, putArguments } from "../protocol/arguments.ts";
import { TaskQueueFullError } from "../protocol/errors.ts";
import { ARGUMENT_SPACE_TIMEOUT_MS } from "../timeouts.ts";
import { CallWindow } from "./call-window.ts";
import {
  type CallRequest,
  type DeferredCall,
  type DeferredCalls,
  dropStored,
  hasEnded,
  stageOf,
} from "./deferred-calls.ts";

/** `submit` never defers smaller arguments for lack of space, because the call's ref takes about as much. */
const MIN_DEFERRED_BYTES = 256;

export interface SenderPool {
  store(): Store;
  /** The option `queue`. */
  limit(): number;
  /** See `PoolClient.isHost`. */
  isHost(): boolean;
  /** Whether arguments of this size may travel in the message of a call that hands out no ref. */
  mayInline(bytes: number): boolean;
  /** Whether no task can be about to free store space. */
  isIdle(): boolean;
  runningCount(): Promise<number>;
  /** Called when a task is no longer deferred. */
  onUndeferred(): void;
  /** Makes a drain wait for `work`. */
  track(work: Promise<void>): Promise<void>;
}

/** The calls that an outbox takes: those from one caller with one `CallRequest.key`. */
interface Route {
  readonly caller: number;
  readonly key: string;
  readonly isActor: boolean;
  /** For tasks with pending arguments, returns the outbox for those that overtake once theirs are ready. */
  readonly bypass: (() => CallOutbox) | undefined;
}

/** Sends the deferred calls of one route in order, as its window and the store have room for them. */
export class CallOutbox {
  window: CallWindow;
  deferredBytes = 0;
  readonly #pool: SenderPool;
  readonly #deferred: DeferredCalls;
  /** A call that has failed stays until it is the first. */
  #queue: DeferredCall[] = [];
  /** For whatever the first call waits for. It is replaced once it has been aborted. */
  #wait: ArgumentsWait;
  /** Resolves once the queue is empty. */
  #drained: Promise<void> | undefined;
  #bypass: CallOutbox | undefined;

  constructor(
    pool: SenderPool,
    deferred: DeferredCalls,
    readonly route: Route,
  ) {
    this.#pool = pool;
    this.#deferred = deferred;
    // `PoolClient` applies the option `queue` to tasks, because it counts all of them together.
    this.window = new CallWindow(pool.store(), route.isActor ? pool.limit() : Infinity);
    this.#wait = new ArgumentsWait(!route.isActor && pool.isHost());
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  /** Stores the arguments of a new call if the window admits them, and otherwise copies them to private memory. */
  put(list: unknown, kind: CallRequest["kind"]): { put: DeferredPut; bytes: number } {
    const isSubmit = kind === "submit";
    const { window } = this;
    let bytes = 0;
    const put = valuesOf(window.store).writer.putWhenFits(list, this.#wait, size => {
      // The calls of a synchronous loop may exceed memory, so they go to disk if they can.
      const isExempt = isSubmit && (size < MIN_DEFERRED_BYTES || attachmentOf(window.store).segment.spills);
      bytes = isExempt ? 0 : size;
      if (!this.isEmpty || !(isExempt || window.admits(bytes))) return "copy";
      if (kind === "run" && this.#pool.mayInline(size)) return "inline";
      // `submit` throws for a full store, unless a task may be about to free space.
      return isSubmit && (isExempt || bytes > window.capacity || this.#pool.isIdle()) ? "block" : "wait";
    });
    return { put, bytes };
  }

  /** Creates the refs of a call's results. Returns false if the object table is full and the caller can wait for it. */
  createResults({ kind, results, resultCount }: CallRequest): boolean {
    const pending = pendingOf(this.window.store);
    const blocks = kind === "submit" || kind === "call";
    while (results.length < resultCount) {
      const result = blocks ? pending.promise() : kind === "run" ? pending.tryPromiseBare() : pending.tryPromise();
      if (result === undefined) return false;
      results.push(result);
    }
    return true;
  }

  /** Sends a call, and counts it in the window unless `bytes` is 0. Returns false if the object table is full. */
  trySend(call: CallRequest, args: ObjectRef, bytes: number): boolean {
    if (!this.createResults(call)) return false;
    call.send(args);
    // `submit` blocks for a file, so the scheduler in this thread could not free those of finished calls meanwhile.
    const file = bytes > this.window.capacity && this.#wait.isBare ? args : undefined;
    if (bytes > 0) this.window.add(call.results[0]!, bytes, file);
    return true;
  }

  defer(call: DeferredCall): void {
    this.#deferred.add(call);
    const queue = this.#queue;
    // The first call may already be waiting for space, so it keeps its place.
    const isBehind = (at: number) => at > 0 && queue[at]!.priority < call.priority;
    queue.splice(call.priority ? partitionPoint(queue.length, isBehind) : queue.length, 0, call);
    this.#drained ??= this.#pool.track(this.#drain());
  }

  fail(call: DeferredCall, error: unknown): void {
    if (hasEnded(call)) return;
    this.#deferred.transition(call, { state: "failed", error });
    // Otherwise the store would keep reserving space for it.
    if (call === this.#queue[0]) this.#interrupt();
  }

  /** Makes the calls due, because their caller waits only for them to be sent. Returns a promise if some must wait. */
  hurry(): Promise<void> | undefined {
    if (!this.isEmpty) this.window.deadline = now() + ARGUMENT_SPACE_TIMEOUT_MS;
    this.sendNow();
    return this.isEmpty ? this.#bypass?.hurry() : this.#drained!.then(() => this.#bypass?.hurry());
  }

  /** Sends what can be sent without waiting. The limits of the window don't apply up to the call `exempt`. */
  sendNow(exempt?: DeferredCall | "all"): void {
    const state = this.#queue[0]?.stage.state;
    // A wait for the store goes on.
    if (state !== "copied" && state !== "failed") return;
    this.#interrupt();
    this.#advance(exempt === "all" ? Infinity : exempt && this.#queue.indexOf(exempt) + 1);
  }

  #interrupt(): void {
    this.#wait.controller.abort();
    this.#wait = new ArgumentsWait(this.#wait.isBare);
  }

  // Sends calls until one has to wait.
  #advance(exemptCount = 0): void {
    let count = 0;
    while (count < this.#queue.length && this.#move(this.#queue[count]!, count < exemptCount)) count++;
    this.#queue.splice(0, count);
    if (count > 0 && this.window.isDue) this.window.deadline = now() + ARGUMENT_SPACE_TIMEOUT_MS;
  }

  // Moves a call as far as it gets without waiting. Returns whether it has ended.
  #move(call: DeferredCall, isExempt: boolean): boolean {
    const { window } = this;
    try {
      if (call.stage.state === "copied" && (isExempt || window.admits(call.bytes)))
        this.#deferred.transition(call, stageOf(putArguments(window.store, call.stage.copy, this.#wait)));
      if (call.stage.state === "stored" && this.trySend(call, call.stage.args, call.bytes))
        this.#deferred.transition(call, { state: "sent" });
    } catch (error) {
      this.fail(call, error);
    }
    return hasEnded(call);
  }

  // Has no variables, because JavaScriptCore would retain their old values, and through them the results of sent calls.
  async #drain(): Promise<void> {
    while (!this.isEmpty) {
      await this.#awaitFirst();
      this.#advance();
    }
    this.#drained = undefined;
    this.window.deadline = Infinity;
  }

  // Waits until the first call may be able to move on, or until an interrupt.
  async #awaitFirst(): Promise<void> {
    const call = this.#queue[0]!;
    const { stage } = call;
    const { signal } = this.#wait;
    try {
      if (stage.state === "copied") await race(this.#awaitRoom(call.bytes, signal), { signal });
      if (stage.state === "stored") await race(this.#awaitEntry(this.#wait), { signal });
      if (stage.state !== "storing") return;
      const args = await race(stage.put, { signal });
      if (!signal.aborted) this.#deferred.transition(call, { state: "stored", args });
    } catch (error) {
      if (!signal.aborted) call.outbox.fail(call, error);
    }
  }

  // Stores a placeholder, so that it triggers GCs and times out like any put.
  async #awaitEntry(wait: ArgumentsWait): Promise<void> {
    await nextTurn();
    const { store } = this.window;
    dropStored(store, await putArguments(store, [], wait));
  }

  async #awaitRoom(bytes: number, signal: AbortSignal): Promise<void> {
    await nextTurn();
    const { window, route } = this;
    if (signal.aborted || window.admits(bytes)) return;
    if ((await window.awaitProgress(signal)) || signal.aborted) return;
    // The deadline breaks a deadlock: the actor may be awaiting a task that cannot return until these calls are sent.
    if (route.isActor && now() >= window.deadline) {
      const error = new TaskQueueFullError(window.calls, "stalled actor");
      for (const call of this.#queue) this.fail(call, error);
    }
    if (route.bypass !== undefined) this.#overtake(route.bypass());
    if (!window.isStalled) return;
    // The sent calls may be waiting for deferred ones. Sending more helps only if those could start. The calls of a task
    // that has returned may need its resources or its result in order to start.
    const running = window.isDue ? Infinity : route.isActor ? window.concurrency - 1 : await this.#pool.runningCount();
    if (!signal.aborted && running >= window.prune() && window.isStalled) window.widen(bytes);
  }

  // The sent calls may wait indefinitely for their arguments, so calls whose own are ready go through another window.
  #overtake(bypass: CallOutbox): void {
    const { store, concurrency } = this.window;
    const isReady = ({ stage }: DeferredCall) =>
      stage.state === "copied" ? !stage.copy.retained.some(ref => isPending(store, ref)) : stage.state === "stored";
    this.#bypass = bypass;
    bypass.window.concurrency = concurrency;
    for (const call of gateOf(store).tryNow(() => this.#queue.filter(isReady)) ?? []) {
      // The others stay, so that they count toward `deferredBytes` and can still go through this window.
      if (!bypass.isEmpty) break;
      this.#deferred.remove(call);
      call.outbox = bypass;
      bypass.defer(call);
      bypass.sendNow();
    }
    this.#queue = this.#queue.filter(call => call.outbox === this);
    if (this.window.isDue && !bypass.window.isDue) void bypass.hurry();
  }
}
