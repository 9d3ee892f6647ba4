import { attempt } from "../../base/attempt.ts";
import { idText, type ObjectRef, refAt } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { now } from "../../runtime/time/clock.ts";
import { type GatedStore, gateOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { Progress } from "../client/progress.ts";
import { PendingResults } from "../client/signals.ts";
import { errorIn, freeArguments, isPending, outcomeOf } from "../protocol/arguments.ts";
import { cancelledCall, type Failure, rejectResults } from "../protocol/failure.ts";
import { CONSTRUCTOR_CALL, type RefWords } from "../protocol/messages.ts";
import { type MethodCall, resultsOf } from "../protocol/task-call.ts";
import type { ActorState, QueuedCall } from "../state-machine/actor.ts";

/** A batch of this many calls is sent immediately, so that the actor can work while the caller submits more. */
const MAX_UNSENT = 256;

export interface Call extends QueuedCall {
  readonly request: MethodCall;
  /** Ends the wait for its arguments. */
  wait: AbortController | undefined;
  /** Whether the actor has sent its result in place of storing it. */
  hasReplied: boolean;
  /** Whether it was unfinished when its actor was stopped. */
  isAborted?: boolean;
}

/** Whether a call has its value or error, or has lost its result. The actor may not have reported it yet. */
export function hasResult(store: GatedStore, { hasReplied, request }: Call): boolean {
  return hasReplied || !isPending(store, request.result);
}

export interface QueueEvents {
  send(calls: readonly Call[]): void;
  /** Called when a call has ended, unless it has an `onEnd` of its own. */
  onFinished(call: MethodCall, hasFailed: boolean): void;
  cancelTask(store: Store, result: ObjectRef): void;
}

/** An actor's unfinished calls and their subtasks. `ActorState` decides when to send calls; this class does the I/O. */
export class ActorQueue {
  readonly state: ActorState<Call>;
  readonly #store: GatedStore;
  readonly #type: string;
  readonly #events: QueueEvents;
  /** An index for cancelling many calls at once. Built on first use, and dropped when the actor is idle. */
  #byResult: Map<string, Call> | undefined;
  /** The subtasks of each unfinished call, by call number. */
  readonly #subtasks = new Map<number, PendingResults>();
  readonly #allSubtasks = new PendingResults();
  readonly #replied: Call[] = [];
  #lastNumber = CONSTRUCTOR_CALL;
  /** The number of changes since the last `flush`. */
  #changes = 0;

  constructor(store: GatedStore, type: string, state: ActorState<Call>, events: QueueEvents) {
    this.#store = store;
    this.#type = type;
    this.state = state;
    this.#events = events;
  }

  /** With `mayFlush`, a full batch is sent at once, instead of with all other calls of the current tick. */
  add(request: MethodCall, mayFlush: boolean): void {
    const call: Call = {
      number: ++this.#lastNumber,
      caller: request.caller,
      state: "queued",
      sequence: 0,
      sentAt: 0,
      isCancelled: false,
      request,
      wait: undefined,
      hasReplied: false,
    };
    this.state.add(call);
    this.#byResult?.set(idText(request.result), call);
    this.#flushLater();
    if (mayFlush && this.#changes >= MAX_UNSENT) this.flush();
  }

  find(result: ObjectRef): Call | undefined {
    const { calls } = this.state;
    if (calls.size === 0) return undefined;
    this.#byResult ??= new Map(calls.values().map(call => [idText(call.request.result), call]));
    return this.#byResult.get(idText(result));
  }

  readonly flush = (): void => {
    this.#changes = 0;
    const { send, wait } = this.state.take(now(), this.#hasPendingArguments);
    for (const call of wait) if (call.wait === undefined) void this.#awaitArguments(call);
    if (send.length > 0) this.#events.send(send);
  };

  /** Tries to send `last` and its caller's earlier calls synchronously. Blocks until `deadline` for their arguments. */
  flushBlocking(store: Store, last: Call, deadline: number): void {
    for (const call of this.state.calls.values()) {
      if (call.number > last.number || this.state.target !== "process") return;
      // A blocked thread cannot receive the actor's reports, so check the store for finished calls.
      if (call.state === "sent" && hasResult(store, call)) this.finish(call, now());
      if (call.caller !== last.caller || call.state === "sent" || call.state === "ended") continue;
      for (const ref of call.request.needs ?? []) outcomeOf(store, ref, Math.max(1, deadline - now()));
      this.state.resolve(call);
      this.flush();
    }
  }

  /** Marks a call as cancelled, and ends it unless it has been sent. */
  cancel(store: Store, call: Call): void {
    // Keep the subtasks if the call has already returned a value. A stored error may be the caller's own cancellation.
    if (
      this.#subtasks.has(call.number) &&
      !call.hasReplied &&
      !("value" in (outcomeOf(store, call.request.result) ?? {}))
    )
      this.cancelSubtasks(call.number);
    call.isCancelled = true;
    if (call.state !== "sent") this.drop(call);
  }

  drop(call: Call): void {
    this.fail(call, cancelledCall(`${this.#type}.${call.request.method}`));
  }

  fail(call: Call, failure: Failure): void {
    rejectResults(this.#store, resultsOf(call.request), failure);
    this.cancelSubtasks(call.number);
    this.remove(call, "failed");
  }

  /** The call ends in a microtask, because replies may be read in the middle of a put. */
  onReply(number: number, value: string): void {
    const call = this.state.calls.get(number);
    if (call?.state !== "sent") return;
    call.hasReplied = true;
    if (this.#replied.push(call) === 1) queueMicrotask(this.#finishReplied);
    call.request.onReply!(value);
  }

  readonly #finishReplied = (): void => {
    const time = now();
    for (const call of this.#replied.splice(0)) if (call.state === "sent") this.finish(call, time, false);
  };

  finish(call: Call, time: number, hasFailed = this.#hasFailed(call)): void {
    this.state.finish(call, time);
    this.keepSubtasks(call.number);
    this.remove(call, hasFailed || call.isCancelled ? "failed" : "done");
  }

  #hasFailed({ request }: Call): boolean {
    return attempt(() => gateOf(this.#store).tryNow(store => errorIn(store, request.result))) !== undefined;
  }

  /** Counts the calls that are not removed yet. One whose result is stored is done, even before the actor reports it. */
  get progress(): Progress {
    const counts = { waiting: this.state.calls.size, running: 0, done: 0, failed: 0 };
    for (const call of this.state.calls.values()) {
      if (counts.running === this.state.concurrency) break;
      if (call.state !== "sent") continue;
      counts.waiting--;
      const isDone = hasResult(this.#store, call);
      counts[isDone ? "done" : "running"]++;
      if (isDone && this.#hasFailed(call)) counts.failed++;
    }
    return counts;
  }

  /** Forgets a call that goes on in another queue. */
  detach(call: Call): void {
    this.state.remove(call);
    call.wait?.abort();
    if (this.state.calls.size === 0) this.#byResult = undefined;
    else this.#flushLater();
    this.#byResult?.delete(idText(call.request.result));
  }

  /** Offers a group's call to the group, and returns whether that has taken it. */
  giveBack(call: Call, mayHaveStarted: boolean): boolean {
    if (call.isCancelled || !call.request.loan?.takeBack(mayHaveStarted)) return false;
    this.cancelSubtasks(call.number);
    this.detach(call);
    return true;
  }

  /** A "returned" call has not started, and goes back to the node that has sent it. */
  remove(call: Call, how: "done" | "failed" | "returned"): void {
    const { args, onEnd, onReply } = call.request;
    this.detach(call);
    onReply?.();
    if (onEnd !== undefined) {
      onEnd(how === "returned", how === "failed");
    } else {
      freeArguments(this.#store, args);
      this.#events.onFinished(call.request, how === "failed");
    }
  }

  /** Records a task that the actor has submitted, and attributes it to call `number` if that call is unfinished. */
  addSubtask(store: Store, number: number | undefined, result: ObjectRef): void {
    this.#allSubtasks.add(store, result);
    const call = this.state.calls.get(number ?? CONSTRUCTOR_CALL);
    if (call?.isCancelled) this.#events.cancelTask(store, result);
    else if (call !== undefined || (number === CONSTRUCTOR_CALL && this.state.target === undefined))
      this.#subtasks.getOrInsertComputed(number!, () => new PendingResults()).add(store, result);
  }

  /** The results of the unfinished tasks that the actor has submitted. */
  subtasks(): ObjectRef[] {
    return this.#allSubtasks.prune(this.#store).map(words => refAt(words));
  }

  /** The results of the tasks that an unfinished call has submitted. */
  subtasksOf(number: number): readonly RefWords[] {
    return this.#subtasks.get(number)?.prune(this.#store) ?? [];
  }

  /** The unfinished calls, except those that were cancelled, or whose caller was. */
  wantedCalls(): IteratorObject<Call> {
    return this.state.calls.values().filter(call => !call.isCancelled && !call.request.origin?.isInterrupted());
  }

  /** Lets the subtasks of a finished call keep running, because the call may have returned their refs. */
  keepSubtasks(number: number): void {
    if (this.#subtasks.size > 0) this.#subtasks.delete(number);
  }

  /** Cancels the subtasks of one call, or all that the actor has submitted. */
  cancelSubtasks(number?: number): void {
    const subtasks = number === undefined ? this.#allSubtasks : this.#subtasks.get(number);
    if (subtasks === undefined) return;
    if (number !== undefined) this.#subtasks.delete(number);
    const cancel = (store: Store) => {
      // Newest first. Otherwise cancelling a running subtask would free its worker, and a queued one would start.
      for (const words of subtasks.prune(store).toReversed()) this.#events.cancelTask(store, refAt(words));
    };
    gateOf(this.#store).run(cancel, ignore);
  }

  #flushLater(): void {
    if (this.#changes++ === 0) queueMicrotask(this.flush);
  }

  readonly #hasPendingArguments = ({ request: { needs } }: Call): boolean =>
    needs?.some(ref => isPending(this.#store, ref)) === true;

  async #awaitArguments(call: Call): Promise<void> {
    call.wait = new AbortController();
    // After an error the call goes on, and the actor reports why an argument cannot be read.
    await this.#store.wait(call.request.needs!, { signal: call.wait.signal }).catch(ignore);
    call.wait = undefined;
    this.state.resolve(call);
    this.#flushLater();
  }
}
