import { AsyncLocalStorage } from "node:async_hooks";
import { race, whenAborted } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { attachmentOf, gateOf } from "../../store/access.ts";
import { ActorDiedError, TaskCancelledError, TaskQueueFullError } from "../protocol/errors.ts";
import { cancelledMessage, requestedErrors } from "../protocol/failure.ts";
import type { ActorAddress } from "../protocol/messages.ts";
import { ENTRIES_PER_CALL } from "../protocol/store-share.ts";
import { beforeReturn, currentCaller, currentContext } from "./context.ts";
import { type CallRequest, type DeferredCall, DeferredCalls, dropStored, stageOf } from "./deferred-calls.ts";
import { CallOutbox, type SenderPool } from "./outbox.ts";

/** Minimum number of outboxes before the idle ones are dropped. */
const MIN_SWEEP = 64;

/** Sends a client's calls at once if it can, and otherwise defers them in the outbox of their route. */
export class CallSender {
  readonly deferred: DeferredCalls;
  readonly #pool: SenderPool;
  readonly #outboxes = new Map<string, CallOutbox>();
  #lastOutbox: CallOutbox | undefined;
  #sweepAt = MIN_SWEEP;
  /** The size of the object table when it was last read. It can grow. */
  #maxObjects = 0;

  constructor(pool: SenderPool) {
    this.#pool = pool;
    this.deferred = new DeferredCalls(pool.onUndeferred);
  }

  /**
   * Sends or defers a call, of which `concurrency` can run at once. If its results don't exist yet, returns a promise
   * that resolves once it is sent.
   *
   * @throws TaskQueueFullError
   */
  submit(request: CallRequest, list: unknown, concurrency: number): Promise<void> | undefined {
    const { kind } = request;
    const outbox = this.#outboxOf(currentCaller(), request);
    outbox.window.concurrency = concurrency;
    if (kind === "call" && !outbox.isEmpty && !this.#hasRoomForRefs(outbox))
      throw new TaskQueueFullError(this.#maxObjects / ENTRIES_PER_CALL, "actor refs");
    const { put, bytes } = isRef(list) ? { put: list, bytes: 0 } : outbox.put(list, kind);
    try {
      if (isRef(put) && outbox.trySend(request, put, bytes)) return undefined;
    } catch (error) {
      dropStored(outbox.window.store, put as ObjectRef);
      throw error;
    }
    const stage = stageOf(put);
    // `submitAsync` waits only beyond what the store could take, because the sent tasks may be waiting for its caller.
    const hasRoom = stage.state === "copied" && outbox.deferredBytes < outbox.window.capacity;
    const getsRefs =
      kind === "submitAsync" ? hasRoom && this.#hasRoomForRefs(outbox) : kind === "submit" || kind === "call";
    const waiter = getsRefs && outbox.createResults(request) ? undefined : Promise.withResolvers<void>();
    this.#defer({ ...request, send: request.actor ? request.send : inContext(request), stage, outbox, bytes, waiter });
    return waiter?.promise;
  }

  #defer(call: DeferredCall & { outbox: CallOutbox }): void {
    const { outbox, signal } = call;
    const { beforeBlocking } = attachmentOf(outbox.window.store).pendingReads;
    // Release deferred calls before the pool's own listener runs, because that one forwards them to the actor.
    if (!beforeBlocking.includes(this.#beforeBlocking)) beforeBlocking.unshift(this.#beforeBlocking);
    // Send deferred calls before the task returns: its worker may then stop, and its caller may assume that they were made.
    beforeReturn(outbox, outbox.hurry.bind(outbox));
    outbox.defer(call);
    if (signal?.aborted) cancel(call);
    else if (signal !== undefined) call.unsubscribe = whenAborted(signal, () => cancel(call));
  }

  // A deferred call's ref also takes a table entry, so accept no more calls than the table could hold once they are sent.
  #hasRoomForRefs({ window }: CallOutbox): boolean {
    const fits = () => (this.deferred.bySlot.size + window.calls) * ENTRIES_PER_CALL < this.#maxObjects;
    if (fits()) return true;
    window.prune();
    const maxObjects = attempt(() => gateOf(window.store).tryNow(store => store.stats().maxObjects));
    this.#maxObjects = maxObjects ?? this.#maxObjects;
    return maxObjects === undefined || fits();
  }

  /** Cancels the deferred call with this result. Returns false if there is none. */
  cancel(result: ObjectRef): boolean {
    const call = this.deferred.find(result);
    if (call !== undefined) cancel(call);
    return call !== undefined;
  }

  /** Fails the deferred calls for which `errorOf` returns an error, and returns their number. */
  fail(errorOf: (call: DeferredCall) => Error | undefined): number {
    const { size } = this.deferred.all;
    for (const call of this.deferred.all) {
      const error = errorOf(call);
      if (error !== undefined) call.outbox.fail(call, error);
    }
    return size - this.deferred.all.size;
  }

  /** Cancels the deferred calls, as a closing pool cancels the sent ones. */
  close(): void {
    this.fail(({ name, actor }) => (actor ? stopped(name) : cancelled(name, `the pool of task "${name}" was closed`)));
  }

  /**
   * Sends the calls that are deferred for an actor, like those of a task that has returned. Returns a promise if there
   * are any. That resolves to the number that were cancelled, because they were still unsent at `deadline`.
   */
  flush(actor: ActorAddress, deadline: number): Promise<number> | undefined {
    const key = keyOf(actor);
    const sent = [...this.#outboxes.values()].flatMap(outbox => (outbox.route.key === key && outbox.hurry()) || []);
    if (sent.length === 0) return undefined;
    const onTimeout = () => this.fail(call => (call.key === key ? stopped(call.name) : undefined));
    const flushed = Promise.all(sent).then(() => 0);
    return race(flushed, { timeoutMs: deadline - now(), onTimeout });
  }

  /** Forgets the calls that were sent to a store that the server has since replaced. */
  onNewStore(): void {
    for (const outbox of this.#outboxes.values()) outbox.window = outbox.window.renewed(this.#pool.store());
  }

  readonly #beforeBlocking = (refs: readonly ObjectRef[]): void => {
    for (const ref of refs) {
      const call = this.deferred.find(ref);
      // The awaited call may depend on calls that are deferred in other outboxes.
      for (const other of this.#outboxes.values())
        if (other !== call?.outbox && !other.window.groups.some(({ result }) => result.equals(ref)))
          other.sendNow("all");
      call?.outbox.sendNow(call);
      if (this.deferred.find(ref) === undefined) continue;
      const what = "getSync would deadlock: the call waits for store space, and cannot be sent meanwhile";
      throw new InvalidArgumentError(what, { store: this.#pool.store().name }, "write await pool.get(ref)");
    }
  };

  #outboxOf(caller: number, request: Pick<CallRequest, "key" | "isDependent" | "actor">): CallOutbox {
    const { key, isDependent, actor } = request;
    if (this.#lastOutbox?.route.caller === caller && this.#lastOutbox.route.key === key) return this.#lastOutbox;
    const name = `${caller} ${key}`;
    if (!this.#outboxes.has(name)) {
      if (this.#outboxes.size >= this.#sweepAt) this.#sweep();
      const bypass = isDependent ? this.#outboxOf.bind(this, caller, { key: `ready ${key}` }) : undefined;
      this.#outboxes.set(name, new CallOutbox(this.#pool, this.deferred, { caller, key, isActor: !!actor, bypass }));
    }
    this.#lastOutbox = this.#outboxes.get(name)!;
    return this.#lastOutbox;
  }

  #sweep(): void {
    for (const [name, { isEmpty, window }] of this.#outboxes)
      if (window.prune() === 0 && isEmpty) this.#outboxes.delete(name);
    this.#sweepAt = Math.max(MIN_SWEEP, 2 * this.#outboxes.size);
  }
}

export function keyOf({ number, node }: ActorAddress): string {
  return `actor ${number} ${node}`;
}

/** Binds `send` to the caller's context, which names the parent task. */
function inContext({ name, signal, send }: CallRequest): CallRequest["send"] {
  return AsyncLocalStorage.bind((args: ObjectRef) => {
    if (signal?.aborted || currentContext()?.signal.aborted) throw cancelled(name);
    send(args);
  });
}

function cancel(call: DeferredCall): void {
  call.outbox.fail(call, cancelled(call.name));
}

function cancelled(task: string, message = cancelledMessage(task, undefined)): Error {
  return requested(new TaskCancelledError(message, { task, pid: 0 }));
}

export function stopped(task: string): Error {
  const message = `the actor of call "${task}" is gone: it was disposed, or its pool closed`;
  return requested(new ActorDiedError(message, { task, pid: 0 }));
}

function requested(error: Error): Error {
  requestedErrors.add(error);
  return error;
}
