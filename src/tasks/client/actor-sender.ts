import { pause, race } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import { isRef, type ObjectRef, refAt } from "../../object/ref.ts";
import type { Snapshot } from "../../object/snapshot.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { coalesced, nextTurn, now } from "../../runtime/time/clock.ts";
import { getOrInsertComputed } from "../../runtime/values/maps.ts";
import { attachmentOf, gateOf, pendingOf, refsOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { discard, freeArguments, pendingRefs } from "../protocol/arguments.ts";
import { TaskQueueFullError } from "../protocol/errors.ts";
import { cancelledCall, failureOf, rejectResults } from "../protocol/failure.ts";
import { type ActorAddress, type ActorId, type RefWords, wordsOf } from "../protocol/messages.ts";
import type { MethodCall } from "../protocol/task-call.ts";
import { ARGUMENT_SPACE_TIMEOUT_MS, HELD_CALL_POLL_MS } from "../timeouts.ts";
import { beforeReturn, currentCaller } from "./context.ts";
import { captureContext, withContext } from "./propagation.ts";
import { stillPending } from "./signals.ts";

/** Maximum fraction of the object table that one client's sent calls may use. Each call takes two entries. */
const TABLE_SHARE = 1 / 4;

/** Replaces `TABLE_SHARE` for urgent calls: those whose task has returned, or whose actor is being disposed. */
const DUE_SHARE = 3 / 4;

/** Minimum number of calls and lanes before a sweep, which drops finished calls and idle lanes. */
const MIN_SWEEP = 64;

/** A call that is buffered in this process until there is room in the actor's queue and in the store. */
interface HeldCall {
  readonly method: string;
  /** Keeps the actor alive. */
  readonly actor: ActorId;
  /** The arguments: first a private snapshot, then a promise while they wait for store space, and finally their ref. */
  args: Snapshot | Promise<ObjectRef> | ObjectRef;
  readonly needs: ObjectRef[] | undefined;
  /** A promise if the caller only needs the value. The call then uses no object table entry until it is sent. */
  readonly result: ObjectRef | PromiseWithResolvers<unknown>;
  isCancelled: boolean;
  /** Whether to send the call even if its lane is at its limit. */
  isReleased: boolean;
}

type StoredCall = Pick<MethodCall, "method" | "args" | "needs">;

/** The calls from one caller to one actor. */
interface Lane {
  readonly address: ActorAddress;
  readonly caller: number;
  readonly concurrency: number;
  /** The number of sent calls that may be unfinished. */
  count: number;
  /** The results of sent calls whose caller got a ref. Stored as words, because real refs would keep them alive. */
  refs: RefWords[];
  readonly held: HeldCall[];
  /** Interrupts the wait of the first held call. */
  wake?: AbortController | undefined;
  /** Aborts the first held call's wait for store space. Otherwise the store would keep reserving space for it. */
  spaceWait: AbortController;
  /** Resolves once no call is held. */
  pumped?: Promise<void> | undefined;
  /** Set if `DUE_SHARE` applies: the held calls fail at this time, unless the actor finishes a call first. */
  deadline?: number | undefined;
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
  /** The sum of the lanes' counts. */
  #count = 0;
  #sweepAt = MIN_SWEEP;
  // Deferred, because a finished call's table entries stay in use until the event loop delivers the actor's report.
  readonly #sweepLater = coalesced(() => this.#sweep(), 1);
  /** The held calls whose caller got a ref, by that ref's slot. */
  readonly #bySlot = new Map<number, { readonly lane: Lane; readonly call: HeldCall }>();
  /** The size of the object table. Read only once there are many calls, and again by each sweep: it can grow. */
  #maxObjects = Infinity;
  readonly #watched = new WeakSet<Store>();

  constructor(pool: SenderPool) {
    this.#pool = pool;
  }

  /** Returns a ref to the call's result, or without `needsRef` a promise for its value. @throws TaskQueueFullError */
  call(actor: ActorId, method: string, values: readonly unknown[], needsRef: boolean): ObjectRef | Promise<unknown> {
    const store = this.#pool.store();
    if (this.#count + this.#lanes.size >= this.#sweepAt) this.#sweepLater();
    if (this.#count >= MIN_SWEEP && this.#maxObjects === Infinity) this.#readTableSize();
    const lane = this.#laneOf(actor, currentCaller());
    const list = withContext(values, captureContext());
    const pending = values.length === 0 ? values : pendingRefs(store, values);
    const needs = pending.length === 0 ? undefined : (pending as ObjectRef[]).map(ref => refsOf(store).borrow(ref));
    const isNext = lane.held.length === 0 && lane.count < this.#limitOf(lane);
    if (needsRef && !isNext) this.#checkRefs();
    const args = isNext ? putArguments(store, list, lane.spaceWait.signal) : valuesOf(store).codec.snapshot(list);
    if (isRef(args)) {
      const call = { method, args, needs };
      return needsRef ? this.#submit(lane, call, pendingOf(store).promise()) : this.#run(store, lane, call);
    }
    const result = needsRef ? pendingOf(store).promise() : Promise.withResolvers<unknown>();
    this.#hold(store, lane, { method, actor, args, needs, result, isCancelled: false, isReleased: false });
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
    if (lane.held[0] !== call) return true;
    lane.wake?.abort();
    lane.spaceWait.abort();
    lane.spaceWait = new AbortController();
    return true;
  }

  /** Sends the held calls regardless of the limits, as far as the store has space. Returns whether there were any. */
  release(): boolean {
    const lanes = [...this.#lanes.values()].filter(({ held }) => held.length > 0);
    for (const lane of lanes) this.#release(lane);
    return lanes.length > 0;
  }

  /** Sends the calls that are held for an actor, as far as `DUE_SHARE` allows. */
  hurry({ number, node }: ActorAddress): void {
    for (const lane of this.#lanes.values())
      if (lane.address.number === number && lane.address.node === node) void this.#hurry(lane);
  }

  #find(result: ObjectRef): { lane: Lane; call: HeldCall } | undefined {
    const found = this.#bySlot.get(result.slot);
    return found && result.equals(found.call.result as ObjectRef) ? found : undefined;
  }

  #laneOf({ number, node, concurrency = 1 }: ActorId, caller: number): Lane {
    const last = this.#lastLane;
    if (last?.caller === caller && last.address.number === number && last.address.node === node) return last;
    this.#lastLane = getOrInsertComputed(this.#lanes, `${number} ${node} ${caller}`, () => {
      const address = { number, ...(node !== undefined && { node }) };
      return { address, caller, concurrency, count: 0, refs: [], held: [], spaceWait: new AbortController() };
    });
    return this.#lastLane;
  }

  // A lane's limit is the unused rest of the client's share, so a flooded actor never starves another. At least
  // `concurrency` calls are always allowed, because they may be waiting for each other.
  #limitOf({ concurrency, count, deadline }: Lane): number {
    if (deadline) return Math.max(concurrency, (this.#maxObjects * DUE_SHARE) / 2 - this.#count + count);
    return Math.max(concurrency, Math.min(this.#pool.limit(), (this.#maxObjects * TABLE_SHARE) / 2 - this.#count));
  }

  #add(lane: Lane, count: number): void {
    lane.count += count;
    this.#count += count;
    if (lane.deadline && count < 0) lane.deadline = now() + ARGUMENT_SPACE_TIMEOUT_MS;
  }

  #prune(lane: Lane): void {
    const { length } = lane.refs;
    lane.refs = gateOf(this.#pool.store()).ifUnlocked(store => stillPending(store, lane.refs)) ?? lane.refs;
    this.#add(lane, lane.refs.length - length);
  }

  #sweep(): void {
    this.#readTableSize();
    for (const [key, lane] of this.#lanes) {
      this.#prune(lane);
      if (lane.count + lane.held.length === 0) this.#lanes.delete(key);
      else this.#wakeIfRoom(lane);
    }
    this.#lastLane = undefined;
    this.#sweepAt = Math.max(MIN_SWEEP, 2 * (this.#count + this.#lanes.size));
  }

  // Returns how many more calls must finish before the lane resumes sending. Resuming once about a quarter of its limit
  // is free keeps the actor busy with few wake-ups.
  #missing(lane: Lane): number {
    const limit = this.#limitOf(lane);
    return lane.count - limit + Math.max(1, (limit - lane.concurrency) >> 2);
  }

  #wakeIfRoom(lane: Lane): void {
    if (lane.wake?.signal.aborted === false && this.#missing(lane) <= 0) lane.wake.abort();
  }

  #readTableSize(): void {
    const read = () => gateOf(this.#pool.store()).ifUnlocked(store => store.stats().maxObjects);
    this.#maxObjects = attempt(read) ?? this.#maxObjects;
  }

  // A held call's ref also takes a table entry, so refuse more calls than the table could hold at two entries each.
  #checkRefs(): void {
    if (this.#maxObjects === Infinity) this.#readTableSize();
    const isFull = () => this.#bySlot.size + this.#count >= this.#maxObjects / 2;
    if (isFull()) this.#sweep();
    if (isFull()) throw new TaskQueueFullError(this.#maxObjects / 2, "actor refs");
  }

  #submit(lane: Lane, { method, args, needs }: StoredCall, result: ObjectRef): ObjectRef {
    this.#pool.send(lane.address, { method, args, needs, result, caller: lane.caller });
    lane.refs.push(wordsOf(result));
    this.#add(lane, 1);
    return result;
  }

  // Like `pool.run`, frees the result's entry at once. A garbage collection may come too late for a small table.
  async #run(store: Store, lane: Lane, { method, args, needs }: StoredCall, entry?: BareRef): Promise<unknown> {
    const result = entry ?? pendingOf(store).promiseBare();
    this.#add(lane, 1);
    try {
      this.#pool.send(lane.address, { method, args, needs, result, caller: lane.caller });
      return await store.get(result);
    } finally {
      this.#add(lane, -1);
      this.#wakeIfRoom(lane);
      discard(result);
    }
  }

  #hold(store: Store, lane: Lane, call: HeldCall): void {
    if (!("promise" in call.result)) this.#bySlot.set(call.result.slot, { lane, call });
    // Release held calls before the pool's own listener runs, because that one forwards them to the actor.
    if (!this.#watched.has(store)) attachmentOf(store).pendingReads.beforeBlocking.unshift(this.#beforeBlocking);
    this.#watched.add(store);
    // Send held calls before the task returns: its worker may then stop, and its caller may assume that they were made.
    beforeReturn(lane, () => this.#hurry(lane));
    lane.held.push(call);
    if (lane.pumped !== undefined) return;
    lane.pumped = this.#pump(lane);
    this.#pool.track(lane.pumped);
  }

  // Returns a promise if some calls still have to wait.
  #hurry(lane: Lane): Promise<void> | undefined {
    if (lane.held.length === 0) return undefined;
    this.#readTableSize();
    lane.deadline = now() + ARGUMENT_SPACE_TIMEOUT_MS;
    this.#advance(lane);
    lane.wake?.abort();
    return lane.held.length === 0 ? undefined : lane.pumped;
  }

  readonly #beforeBlocking = (refs: readonly ObjectRef[]): void => {
    for (const ref of refs) {
      const lane = this.#find(ref)?.lane;
      if (lane !== undefined) this.#release(lane, ref);
      if (this.#find(ref) === undefined) continue;
      const what = "getSync would deadlock: the actor's call waits for store space, and cannot be sent meanwhile";
      throw new InvalidArgumentError(what, { store: this.#pool.store().name }, "write await pool.get(ref)");
    }
  };

  // Sends the held calls up to the one with the result `last`.
  #release(lane: Lane, last?: ObjectRef): void {
    for (const call of lane.held) {
      call.isReleased = true;
      if (last !== undefined && call === this.#find(last)?.call) break;
    }
    this.#advance(lane);
    lane.wake?.abort();
  }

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
      this.#advance(lane);
    }
    lane.wake = undefined;
    lane.pumped = undefined;
    lane.deadline = undefined;
  }

  async #awaitRoom(lane: Lane, signal: AbortSignal): Promise<void> {
    await nextTurn();
    this.#prune(lane);
    const count = Math.min(this.#missing(lane), lane.refs.length);
    const refs = lane.refs.map(words => refAt(words));
    if (count > 0) await this.#pool.store().wait(refs, { count, signal, timeoutMs: HELD_CALL_POLL_MS });
    else if (this.#missing(lane) > 0) await pause(HELD_CALL_POLL_MS, signal);
    this.#prune(lane);
    this.#sweepLater();
    // The deadline breaks a deadlock: the actor may be awaiting a task that cannot return until these calls are sent.
    if (lane.deadline === undefined || now() < lane.deadline) return;
    const error = new TaskQueueFullError(lane.count, "stalled actor");
    for (const call of lane.held.splice(0)) this.#fail(call, error);
  }

  // Sends held calls until one has to wait.
  #advance(lane: Lane): void {
    let at = 0;
    for (const call of lane.held) {
      const mayGo = call.isReleased || isRef(call.args) || lane.count < this.#limitOf(lane);
      if (call.isCancelled) this.#freeArguments(call);
      else if (!mayGo || !this.#trySend(lane, call)) break;
      at++;
    }
    lane.held.splice(0, at);
  }

  // Returns false if the call must wait for store space.
  #trySend(lane: Lane, call: HeldCall): boolean {
    const store = this.#pool.store();
    try {
      if (!(isRef(call.args) || call.args instanceof Promise))
        call.args = putArguments(store, call.args, lane.spaceWait.signal);
      if (!isRef(call.args)) return false;
      const { method, args, needs, result } = call;
      if ("promise" in result) {
        const entry = pendingOf(store).tryPromiseBare();
        if (entry === undefined) {
          call.args = awaitFreeEntry(store, lane.spaceWait.signal).then(() => args);
          return false;
        }
        // Release the ref explicitly, or the freed arguments would occupy a table entry until the next GC.
        const release = () => store.closed || refsOf(store).release([args]);
        result.resolve(this.#run(store, lane, { method, args, needs }, entry).finally(release));
      } else {
        this.#bySlot.delete(result.slot);
        this.#submit(lane, { method, args, needs }, result);
      }
    } catch (error) {
      this.#fail(call, error);
    }
    return true;
  }

  #fail(call: HeldCall, error: unknown): void {
    const { method, result } = call;
    this.#freeArguments(call);
    if ("promise" in result) {
      result.reject(error);
    } else {
      this.#bySlot.delete(result.slot);
      rejectResults(this.#pool.store(), [result], failureOf(error, { task: method, pid: process.pid }));
    }
  }

  #freeArguments({ args }: HeldCall): void {
    if (isRef(args) || args instanceof Promise)
      Promise.resolve(args)
        .then(ref => freeArguments(this.#pool.store(), ref))
        .catch(ignore);
  }
}

/** Waits for a free table entry by storing a placeholder, so it triggers GCs and times out like any put. */
async function awaitFreeEntry(store: Store, signal: AbortSignal): Promise<void> {
  await nextTurn();
  const placeholder = await putArguments(store, [], signal);
  freeArguments(store, placeholder);
  refsOf(store).release([placeholder]);
}

/** Stores the arguments of an actor's constructor or method, waiting for space if needed. */
export function putArguments(store: Store, args: unknown, signal?: AbortSignal): ObjectRef | Promise<ObjectRef> {
  return valuesOf(store).writer.putWhenFits(args, { timeoutMs: ARGUMENT_SPACE_TIMEOUT_MS, signal });
}
