import { InvalidArgumentError } from "../../base/errors.ts";
import { race } from "../../base/race.ts";
import { isRef, type ObjectRef, refAt } from "../../object/ref.ts";
import type { Snapshot } from "../../object/snapshot.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { attachmentOf, pendingOf, refsOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { freeArguments, pendingRefs } from "../protocol/arguments.ts";
import { TaskQueueFullError } from "../protocol/errors.ts";
import { cancelledCall, failureOf, rejectResults } from "../protocol/failure.ts";
import { type ActorAddress, type ActorId, type RefWords, wordsOf } from "../protocol/messages.ts";
import type { MethodCall } from "../protocol/task-call.ts";
import { ARGUMENT_SPACE_TIMEOUT_MS } from "../timeouts.ts";
import { beforeReturn, currentCaller } from "./context.ts";
import { captureContext, withContext } from "./propagation.ts";
import { stillPending } from "./signals.ts";

/** All the calls that one client has sent take at most this part of the object table, with two entries each. */
const TABLE_SHARE = 1 / 4;

/** Finished calls are first forgotten when this many have been sent. */
const MIN_SWEEP = 64;

/** A call that waits in this process, for its place in the actor's queue or for store space. */
interface HeldCall {
  readonly method: string;
  /** Keeps the actor alive. */
  readonly actor: ActorId;
  /** A private copy of the arguments, the wait for their space, or their object. */
  args: Snapshot | Promise<ObjectRef> | ObjectRef;
  readonly needs: ObjectRef[] | undefined;
  /** A caller that needs no ref at once gets it when the call is sent, so that the call takes no entry until then. */
  readonly result: ObjectRef | PromiseWithResolvers<ObjectRef>;
  isCancelled: boolean;
}

/** The calls from one caller to one actor. */
interface Lane {
  readonly address: ActorAddress;
  readonly caller: number;
  readonly concurrency: number;
  /** The results of the sent calls that may be unfinished. Real refs would keep them alive. */
  sent: RefWords[];
  readonly held: HeldCall[];
  /** Interrupts the wait of the first held call. */
  wake: AbortController | undefined;
}

export interface SenderPool {
  store(): Store;
  /** The option `queue`. */
  limit(): number;
  send(actor: ActorAddress, call: MethodCall): void;
  /** Makes a drain wait for `work`. */
  track(work: Promise<void>): unknown;
}

/** Sends a client's actor calls in order, and holds them back while an actor has too many or the store is full. */
export class ActorSender {
  readonly #pool: SenderPool;
  readonly #lanes = new Map<string, Lane>();
  #lastLane: Lane | undefined;
  /** The number of results in all `sent` lists. */
  #sentCount = 0;
  #sweepAt = MIN_SWEEP;
  /** The held calls that have a ref, by the slot of that. */
  readonly #bySlot = new Map<number, { readonly lane: Lane; readonly call: HeldCall }>();
  /** The size of the object table. Read only once there are many calls. */
  #maxObjects = Number.POSITIVE_INFINITY;
  readonly #watched = new WeakSet<Store>();

  constructor(pool: SenderPool) {
    this.#pool = pool;
  }

  /** Returns the call's result. Without `needsRef`, that is a promise if the call is held. @throws TaskQueueFullError */
  call(actor: ActorId, method: string, values: readonly unknown[], needsRef: boolean): ObjectRef | Promise<ObjectRef> {
    const store = this.#pool.store();
    if (this.#sentCount >= this.#sweepAt) this.#sweep(store);
    const lane = this.#laneOf(actor, currentCaller());
    const list = withContext(values, captureContext());
    const pending = values.length === 0 ? values : pendingRefs(store, values);
    const needs = pending.length === 0 ? undefined : (pending as ObjectRef[]).map(ref => refsOf(store).borrow(ref));
    const isNext = lane.held.length === 0 && this.#hasRoom(store, lane);
    if (needsRef && !isNext) this.#checkRefs(store);
    const args = isNext ? putArguments(store, list) : valuesOf(store).codec.snapshot(list);
    if (isNext && !(args instanceof Promise))
      return this.#send(lane, { method, args: args as ObjectRef, needs, result: pendingOf(store).promise() });
    const result = needsRef ? pendingOf(store).promise() : Promise.withResolvers<ObjectRef>();
    this.#hold(store, lane, { method, actor, args, needs, result, isCancelled: false });
    return "promise" in result ? result.promise : result;
  }

  /** Cancels the held call with this result. Returns false if there is none. */
  cancel(result: ObjectRef): boolean {
    const found = this.#find(result);
    if (found === undefined) return false;
    const { lane, call } = found;
    this.#bySlot.delete(result.slot);
    call.isCancelled = true;
    rejectResults(this.#pool.store(), [result], cancelledCall(call.method));
    if (lane.held[0] === call) lane.wake?.abort();
    return true;
  }

  /** Sends the held calls regardless of the limits, as far as the store has space. Returns whether there were any. */
  release(matches: (address: ActorAddress) => boolean = () => true): boolean {
    const lanes = [...this.#lanes.values()].filter(({ held, address }) => held.length > 0 && matches(address));
    for (const lane of lanes) this.#advance(lane, true);
    return lanes.length > 0;
  }

  #find(result: ObjectRef): { lane: Lane; call: HeldCall } | undefined {
    const found = this.#bySlot.get(result.slot);
    return found && result.equals(found.call.result as ObjectRef) ? found : undefined;
  }

  #laneOf({ number, node, concurrency = 1 }: ActorId, caller: number): Lane {
    const last = this.#lastLane;
    if (last?.caller === caller && last.address.number === number && last.address.node === node) return last;
    this.#lastLane = this.#lanes.getOrInsertComputed(`${number} ${node} ${caller}`, () => {
      const address = { number, ...(node !== undefined && { node }) };
      return { address, caller, concurrency, sent: [], held: [], wake: undefined };
    });
    return this.#lastLane;
  }

  // A lane may take as many entries as all lanes together leave over, so a flooded actor never starves another. The
  // calls that can run always go, because they may be waiting for each other.
  #isBelowLimit({ sent, concurrency }: Lane): boolean {
    const room = Math.min(this.#pool.limit(), (this.#maxObjects * TABLE_SHARE) / 2 - this.#sentCount);
    return sent.length < Math.max(concurrency, room);
  }

  #hasRoom(store: Store, lane: Lane): boolean {
    if (this.#isBelowLimit(lane)) return true;
    this.#prune(store, lane);
    return this.#isBelowLimit(lane);
  }

  #prune(store: Store, lane: Lane): void {
    this.#sentCount -= lane.sent.length;
    lane.sent = stillPending(store, lane.sent);
    this.#sentCount += lane.sent.length;
  }

  #sweep(store: Store): void {
    for (const [key, lane] of this.#lanes) {
      this.#prune(store, lane);
      if (lane.sent.length + lane.held.length === 0) this.#lanes.delete(key);
    }
    this.#lastLane = undefined;
    this.#sweepAt = Math.max(MIN_SWEEP, 2 * this.#sentCount);
    if (this.#sentCount >= MIN_SWEEP / 2) this.#readTableSize(store);
  }

  #readTableSize(store: Store): void {
    if (this.#maxObjects === Number.POSITIVE_INFINITY) this.#maxObjects = store.stats().maxObjects;
  }

  // A ref takes an entry even while its call is held. This many calls would have filled the table if they were sent.
  #checkRefs(store: Store): void {
    this.#readTableSize(store);
    const isFull = () => this.#bySlot.size + this.#sentCount >= this.#maxObjects / 2;
    if (isFull()) this.#sweep(store);
    if (isFull()) throw new TaskQueueFullError(this.#maxObjects / 2, true);
  }

  #send(lane: Lane, { method, args, needs, result }: Omit<MethodCall, "caller">): ObjectRef {
    this.#pool.send(lane.address, { method, args, needs, result, caller: lane.caller });
    lane.sent.push(wordsOf(result));
    this.#sentCount++;
    return result;
  }

  #hold(store: Store, lane: Lane, call: HeldCall): void {
    if (!("promise" in call.result)) this.#bySlot.set(call.result.slot, { lane, call });
    // Ahead of the pool's own listener, which passes the calls on.
    if (!this.#watched.has(store)) attachmentOf(store).pendingReads.beforeBlocking.unshift(this.#beforeBlocking);
    this.#watched.add(store);
    // Its process may be stopped once a task has returned, and whoever reads the result may count on the calls.
    beforeReturn(lane, () => this.#advance(lane, true));
    if (lane.held.push(call) === 1 && lane.wake === undefined) this.#pool.track(this.#pump(lane));
  }

  readonly #beforeBlocking = (refs: readonly ObjectRef[]): void => {
    for (const ref of refs) {
      const lane = this.#find(ref)?.lane;
      if (lane !== undefined) this.#advance(lane, true, ref);
      if (this.#find(ref) === undefined) continue;
      const what = "getSync would deadlock: the actor's call waits for store space, and cannot be sent meanwhile";
      throw new InvalidArgumentError(what, { store: this.#pool.store().name }, "write await pool.get(ref)");
    }
  };

  async #pump(lane: Lane): Promise<void> {
    while (lane.held.length > 0) {
      lane.wake = new AbortController();
      const { signal } = lane.wake;
      const call = lane.held[0]!;
      try {
        if (call.args instanceof Promise) call.args = await race(call.args, { signal });
        else await this.#awaitRoom(lane, signal);
      } catch (error) {
        if (!signal.aborted) this.#fail(lane.held.shift()!, error);
      }
      this.#advance(lane, false);
    }
    lane.wake = undefined;
  }

  async #awaitRoom(lane: Lane, signal: AbortSignal): Promise<void> {
    if (this.#isBelowLimit(lane)) return;
    // Waiting for a quarter of the queued calls keeps the actor busy, and pays for the checks.
    const count = Math.max(1, (lane.sent.length - lane.concurrency) >> 2);
    const sent = lane.sent.map(words => refAt(words));
    const store = this.#pool.store();
    await store.wait(sent, { count, signal });
    this.#sweep(store);
  }

  // Sends held calls until one has to wait, or the one with the result `last` has gone.
  #advance(lane: Lane, isForced: boolean, last?: ObjectRef): void {
    const { held } = lane;
    let at = 0;
    for (; at < held.length && (last === undefined || this.#find(last) !== undefined); at++) {
      const call = held[at]!;
      if (call.isCancelled) this.#discard(call);
      else if (!(isForced || isRef(call.args) || this.#isBelowLimit(lane)) || !this.#trySend(lane, call)) break;
    }
    held.splice(0, at);
    if (isForced) lane.wake?.abort();
  }

  // Returns false if the call must wait for store space.
  #trySend(lane: Lane, call: HeldCall): boolean {
    const store = this.#pool.store();
    try {
      if (!(isRef(call.args) || call.args instanceof Promise)) call.args = putArguments(store, call.args);
      if (!isRef(call.args)) return false;
      const { method, args, needs, result } = call;
      if ("promise" in result) {
        result.resolve(this.#send(lane, { method, args, needs, result: pendingOf(store).promise() }));
      } else {
        this.#bySlot.delete(result.slot);
        this.#send(lane, { method, args, needs, result });
      }
    } catch (error) {
      this.#fail(call, error);
    }
    return true;
  }

  #fail(call: HeldCall, error: unknown): void {
    const { method, result } = call;
    this.#discard(call);
    if ("promise" in result) {
      result.reject(error);
    } else {
      this.#bySlot.delete(result.slot);
      rejectResults(this.#pool.store(), [result], failureOf(error, { task: method, pid: process.pid }));
    }
  }

  #discard({ args }: HeldCall): void {
    if (isRef(args) || args instanceof Promise)
      Promise.resolve(args)
        .then(ref => freeArguments(this.#pool.store(), ref))
        .catch(ignore);
  }
}

/** Stores the arguments of an actor's constructor or method, waiting for space if needed. */
export function putArguments(store: Store, args: readonly unknown[] | Snapshot): ObjectRef | Promise<ObjectRef> {
  return valuesOf(store).writer.putWhenFits(args, { timeoutMs: ARGUMENT_SPACE_TIMEOUT_MS });
}
