import { attempt } from "../../base/attempt.ts";
import { idText, type ObjectRef, refAt } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { now } from "../../runtime/time/clock.ts";
import { type GatedStore, gateOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { PendingResults } from "../client/signals.ts";
import { errorIn, freeArguments, isPending, outcomeOf } from "../protocol/arguments.ts";
import {
  cancelledCall,
  type ErrorText,
  errorTextOf,
  type Failure,
  failureOf,
  rejectResults,
} from "../protocol/failure.ts";
import { CONSTRUCTOR_CALL, type MethodRun, type RefWords } from "../protocol/messages.ts";
import { type MethodCall, resultsOf } from "../protocol/task-call.ts";
import type { Scheduler } from "../scheduler/scheduler.ts";
import { type CallCounter, type CallOutcome, outcomeOfError, type TaskHistory } from "../scheduler/task-history.ts";
import type { ActorState, QueuedCall } from "../state-machine/actor.ts";

/** A batch of this many calls is sent immediately, so that the actor can work while the caller submits more. */
const MAX_UNSENT = 256;

export interface Call extends QueuedCall {
  readonly request: MethodCall;
  /** Ends the wait for its arguments. */
  wait: AbortController | undefined;
  /** Whether the actor has sent its result in place of storing it. */
  hasReplied: boolean;
  /** Set once the call has been counted, on this node or another. */
  outcome: CallOutcome | undefined;
  /** Whether it was unfinished when its actor was stopped. */
  isAborted?: boolean;
}

/** Whether a call has its value or error, or has lost its result. The actor may not have reported it yet. */
export function hasResult(store: GatedStore, { hasReplied, request }: Call): boolean {
  return hasReplied || !isPending(store, request.result);
}

export interface QueueEvents {
  send(calls: readonly Call[]): void;
  /** The actor's latest process, or 0. */
  pid(): number;
  /** Called when a call has ended, unless it has an `onEnd` of its own. */
  onFinished(call: MethodCall, hasFailed: boolean): void;
  cancelTask(store: Store, result: ObjectRef): void;
}

/** An actor's unfinished calls and their subtasks. `ActorState` decides when to send calls; this class does the I/O. */
export class ActorQueue {
  readonly state: ActorState<Call>;
  readonly #store: GatedStore;
  readonly #history: TaskHistory;
  readonly #type: string;
  #last: { method?: string; name: string } = { name: "" };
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

  constructor(
    { store, scheduler }: { store: GatedStore; scheduler: Scheduler },
    type: string,
    state: ActorState<Call>,
    events: QueueEvents,
  ) {
    this.#store = store;
    this.#history = scheduler.history;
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
      outcome: undefined,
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
    // The node that has sent the call counts it, because only that knows the reason.
    if (call.request.onEnd !== undefined) call.outcome ??= "cancelled";
    // The caller stores the error of a timeout before it cancels. The actor may never report the call.
    const error = call.outcome === undefined && this.#storedError(call);
    if (error) this.#count(call, outcomeOfError(error), error);
    if (call.state !== "sent") this.drop(call);
  }

  drop(call: Call): void {
    this.fail(call, cancelledCall(`${this.#type}.${call.request.method}`));
  }

  fail(call: Call, failure: Failure): void {
    rejectResults(this.#store, resultsOf(call.request), failure);
    this.cancelSubtasks(call.number);
    this.#count(call, outcomeOfError(failure.data), this.#history.journal && errorTextOf(failure));
    this.remove(call);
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

  /** Without `hasFailed`, the stored result shows the outcome. */
  finish(call: Call, time: number, hasFailed?: boolean, run?: MethodRun): void {
    this.state.finish(call, time);
    this.keepSubtasks(call.number);
    // A server's actor sends what a method has thrown. Any other error is its caller's timeout or cancellation.
    const isUnknown =
      hasFailed === undefined || (hasFailed && run?.[2] === undefined && this.#history.journal !== undefined);
    const error = isUnknown && call.outcome === undefined ? this.#storedError(call) : run?.[2];
    const isDone = error === undefined && !hasFailed;
    this.#count(call, isDone ? "done" : outcomeOfError(error ?? { isRequested: call.isCancelled }), error, run);
    this.remove(call);
  }

  #storedError({ request }: Call): ErrorText | undefined {
    const error = attempt(() => gateOf(this.#store).tryNow(store => errorIn(store, request.result)));
    return error === undefined ? undefined : errorTextOf(failureOf(error, { task: request.method, pid: 0 }));
  }

  #count(call: Call, outcome: CallOutcome, error: ErrorText | undefined, run?: MethodRun): void {
    if (call.outcome !== undefined) return;
    call.outcome = outcome;
    const { method, result } = call.request;
    const [task, pid] = [this.#nameOf(method), this.#events.pid()];
    this.#history.countMethod({ task, outcome, pid, result, error, run: run && { start: run[0], duration: run[1] } });
  }

  // Consecutive calls usually have the same method, which saves building and hashing the name.
  #nameOf(method: string): string {
    if (this.#last.method !== method) this.#last = { method, name: `${this.#type}.${method}` };
    return this.#last.name;
  }

  /**
   * Adds the calls that the history does not have yet, apart from those on another node. Up to `concurrency` are running.
   * One whose result is stored is finished, even before the actor reports it.
   */
  countUnfinished(add: CallCounter, concurrency: number): void {
    let running = 0;
    for (const call of this.state.calls.values()) {
      if (call.outcome !== undefined || (call.state === "sent" && this.state.target === "node")) continue;
      const name = this.#nameOf(call.request.method);
      if (call.state !== "sent" || running === concurrency) add(name, "waiting", 1);
      else if (!hasResult(this.#store, call)) {
        running++;
        add(name, "running", 1);
      } else {
        const error = this.#storedError(call);
        add(name, error === undefined ? "done" : outcomeOfError(error), 1);
      }
    }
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

  /** A returned call has not started, and goes back to the node that has sent it. */
  remove(call: Call, isReturned = false): void {
    const { args, onEnd, onReply } = call.request;
    this.detach(call);
    onReply?.();
    if (onEnd !== undefined) {
      onEnd(isReturned, call.outcome === "failed");
    } else {
      freeArguments(this.#store, args);
      this.#events.onFinished(call.request, call.outcome === "failed");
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
