import { checkOptions } from "../../base/arguments.ts";
import { isThenable } from "../../base/async/race.ts";
import { PlasmidError, TimedOutError } from "../../base/errors.ts";
import { RECREATE, type Recreatable } from "../../codec/wire/parts.ts";
import { isConflict } from "../../native/failure.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import { type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import { nextTurn, now } from "../../runtime/time/clock.ts";
import type { PendingReads } from "../read/pending-reads.ts";
import { ReadMode } from "../read/read-mode.ts";
import type { Resolver, Version } from "../read/resolver.ts";
import { PUT_ASYNC_TIMEOUT_MS, UPDATE_RETRY_MS } from "../timeouts.ts";
import { checkSignal, timeoutOf, type WaitOptions, within } from "../wait/wait-options.ts";
import { CONDITION, type PutCondition, updateOf } from "../write/put-condition.ts";
import type { Writer } from "../write/writer.ts";
import { Batch, putOptionsFor } from "./batch.ts";
import { Contentions } from "./contention.ts";
import {
  type Begun,
  type Change,
  LocalQueues,
  type NamedPutOptions,
  type Request,
  type Updated,
} from "./local-queue.ts";
import { Turn, type TurnDeps } from "./turn.ts";
import {
  checkDefined,
  checkResult,
  checkUpdate,
  UPDATE_ASYNC_OPTION_NAMES,
  UPDATE_OPTION_NAMES,
  type UpdateOptions,
} from "./update-options.ts";

const OPTIONS = "{ pin: false }";

/** Thrown to abort a put when another update is ahead, and would repeat its merge or has already invalidated it. */
const OVERTAKEN = Symbol("overtaken");

/** The put of a batch has failed, so its leader must store its own result. */
const SPLIT = Symbol("split");

interface Deps extends TurnDeps {
  readonly codec: ObjectCodec;
  readonly resolver: Resolver;
  readonly pendingReads: PendingReads;
  readonly writer: Writer;
}

/** Makes the compiler report an option of `put` that updates don't pass on. */
type AllPutOptions = Record<keyof NamedPutOptions, unknown>;
type ReadBackMode = typeof ReadMode.BLOCKING | typeof ReadMode.IN_MEMORY;

/** Replaces the value of a name with a function of it: reads, calls the function, and puts if the name is unchanged. */
export class Updater {
  readonly #deps: Deps;
  readonly #contentions: Contentions;
  readonly #queues: LocalQueues;
  readonly #store: string;
  /** The collection that the last update stored. Weak, because it holds its parts. */
  #last: Weak<{ name: string; ref: ObjectRef; recreate: () => unknown }> | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#contentions = new Contentions(deps.segment);
    this.#queues = new LocalQueues(deps.segment.name);
    this.#store = deps.segment.name;
  }

  /** Returns the turn for one update of the name. The caller must dispose of it. */
  turnFor(name: string): Turn {
    return new Turn(this.#deps, this.#contentions, name);
  }

  update(name: string, change: Change, options: UpdateOptions | undefined): Updated {
    checkUpdate(change, this.#store);
    checkOptions(options, OPTIONS, UPDATE_OPTION_NAMES);
    const putOptions = putOptionsOf(name, options);
    using turn = this.turnFor(name);
    for (; ; turn.lost(UPDATE_RETRY_MS)) {
      turn.wait();
      const updated = this.#attempt(change, putOptions, turn);
      if (updated !== undefined) return updated;
    }
  }

  // A separate method, so that an update that waits for its turn does not retain the version of its failed attempt.
  #attempt(change: Change, options: NamedPutOptions, turn: Turn): Updated | undefined {
    const old = this.#current(options.name, ReadMode.BLOCKING);
    turn.noteRead();
    const value = checkResult(change(old.value as never), this.#store, "use updateAsync");
    checkDefined(value, options.name, this.#store);
    return turn.mayPut() ? this.put(value, old, options, turn) : undefined;
  }

  /** Stores the version that follows `old`. Returns undefined if the name has changed. */
  put(value: unknown, old: Version, options: NamedPutOptions, turn: Turn): Updated | undefined {
    let ref: BareRef;
    try {
      ref = this.#deps.writer.putIf(value, options, this.#conditionOf(old, turn, false));
    } catch (error) {
      if (error === OVERTAKEN || isConflict(error)) return undefined;
      throw error;
    }
    if (ref.token !== 0) ref.handle = this.#deps.segment.handle(ref.token);
    return { value: this.#stored(options.name, ref, value, old, ReadMode.BLOCKING), ref };
  }

  /** With `isAlone`, the function gets a stored version, and `ref` identifies exactly its result. */
  async updateAsync(
    name: string,
    change: Change,
    given: (UpdateOptions & WaitOptions) | undefined,
    isAlone = false,
  ): Promise<Updated> {
    checkUpdate(change, this.#store);
    checkOptions(given, OPTIONS, UPDATE_ASYNC_OPTION_NAMES);
    const options = { name, replace: true, pin: given?.pin, identity: given?.identity, signal: given?.signal } as const;
    const deadline = now() + timeoutOf(given);
    const request: Request = { change, options, deadline, spaceMs: PUT_ASYNC_TIMEOUT_MS, isAlone };
    const queues = this.#queues;
    let turn: Turn | undefined;
    try {
      for (let isFirst = true; ; isFirst = false) {
        checkSignal(options, this.#store);
        // An update with a ticket skips the local queue: those updates are behind it in the core, and would wait for it.
        const entering = isFirst || !(turn!.hasTicket || queues.isLeader(request)) ? queues.enter(request) : undefined;
        let answer = entering && (await entering);
        if (answer !== undefined && "updated" in answer) return answer.updated;
        if (answer !== undefined && "error" in answer) throw answer.error;
        if (entering !== undefined) checkSignal(options, this.#store);
        turn ??= this.turnFor(name);
        if (turn.expectsBatch && !request.isAlone && answer === undefined && !queues.followerOf(request))
          await nextTurn();
        const waiting = answer === undefined ? turn.waitAsync(options, deadline) : turn.begin();
        if (waiting !== undefined) await waiting;
        queues.setAttempting(request, true);
        const updated = await this.#attemptAsync(request, turn, answer);
        if (updated !== undefined) {
          if (queues.followerOf(request) !== undefined) turn.hasSuccessor = true;
          return updated;
        }
        answer = undefined;
        queues.setAttempting(request, false);
        if (!queues.isLeader(request)) {
          // It is slow, so it needs a long turn of its own. It waits for that here, because the core's queue is short.
          request.isAlone = true;
          if (isFirst) turn.leave();
        }
        await this.#lost(turn, deadline);
      }
    } finally {
      turn?.[Symbol.dispose]();
      queues.leave(request);
    }
  }

  // A separate method, for the same reason as `#attempt`.
  async #attemptAsync(request: Request, turn: Turn, begun: Begun | undefined): Promise<Updated | undefined> {
    const { options, deadline } = request;
    const { name } = options;
    if (begun !== undefined && begun.old === undefined) {
      await within(Promise.allSettled([begun.result]), "the update", options, deadline, this.#store);
      return undefined;
    }
    let old: Version | undefined = begun?.old ?? this.#current(name, ReadMode.NON_BLOCKING);
    if (old.spilled) old = await this.#restored(name, old, options, deadline);
    if (old === undefined) return undefined;
    turn.noteRead();
    let value = begun?.result ?? request.change(old.value as never);
    if (isThenable(value)) value = await within(Promise.resolve(value), "the update", options, deadline, this.#store);
    checkDefined(value, name, this.#store);
    if (!turn.mayPut(true)) return undefined;
    if (!request.isAlone && this.#queues.followerOf(request) !== undefined) {
      const updated = await this.#putBatch(new Batch(this.#queues, request, value), old, turn);
      if (updated !== SPLIT) return updated;
    }
    return await this.#putAsync(value, old, turn, putOptionsFor(request));
  }

  async #putBatch(batch: Batch, old: Version, turn: Turn): Promise<Updated | undefined | typeof SPLIT> {
    const begin = now();
    let updated: Updated | undefined;
    try {
      await batch.fill(turn, this.#deps.codec, this.#store);
      if (turn.mayPut(true)) updated = await this.#putAsync(batch.value, old, turn, batch.putOptions());
    } catch (error) {
      if (!batch.isShared) throw error;
      batch.split(now() - begin);
      return SPLIT;
    } finally {
      if (updated === undefined) batch.lost();
    }
    if (updated === undefined) return undefined;
    turn.noteBatch(batch.isShared);
    return batch.stored(updated);
  }

  #remember(name: string, ref: ObjectRef, value: unknown, old: Version): boolean {
    const recreate = typeof value === "object" ? (value as Recreatable | null)?.[RECREATE]?.(old.value) : undefined;
    if (recreate === undefined) return false;
    const version = { name, ref: ref.handle === null ? ref : weakCopyOf(ref), recreate };
    // Reuse the holder, because the engine retains the target of each new WeakRef until the event loop turn ends.
    const holder = this.#last?.deref();
    if (holder === undefined) this.#last = weakRef(version);
    else Object.assign(holder, version);
    return true;
  }

  #current(name: string, mode: typeof ReadMode.BLOCKING | typeof ReadMode.NON_BLOCKING): Version {
    return this.#lastVersion(name) ?? this.#deps.resolver.resolveVersion(name, mode);
  }

  // Saves consecutive updates from reading back what the previous one has just written.
  #lastVersion(name: string): Version | undefined {
    const last = this.#last?.deref();
    const { byRef } = this.#deps.segment;
    const isCurrent = last !== undefined && last.name === name && byRef.isBound(last.ref) === 1;
    return isCurrent ? { ref: last.ref, value: last.recreate() } : undefined;
  }

  // Returns undefined if the name has changed.
  async #putAsync(
    value: unknown,
    old: Version,
    turn: Turn,
    options: NamedPutOptions & WaitOptions,
  ): Promise<Updated | undefined> {
    const condition = this.#conditionOf(old, turn, true);
    let ref: ObjectRef;
    try {
      ({ ref } = await this.#deps.writer.putAsync(value, { ...options, [CONDITION]: () => condition }));
    } catch (error) {
      if (error === OVERTAKEN || isConflict(error)) return undefined;
      throw error;
    }
    return { value: this.#stored(options.name, ref, value, old, ReadMode.IN_MEMORY), ref };
  }

  #conditionOf({ ref }: Version, turn: Turn, isAsync: boolean): PutCondition {
    const onLongWork = () => {
      if ((ref !== undefined && this.#deps.segment.byRef.isBound(ref) === 0) || !turn.claim(isAsync)) throw OVERTAKEN;
    };
    return { ...updateOf(ref), onLongWork };
  }

  async #lost(turn: Turn, deadline: number): Promise<void> {
    if (now() >= deadline)
      throw new TimedOutError("the name kept changing until the timeout had passed", { store: this.#store });
    turn.lost(deadline === Infinity ? PUT_ASYNC_TIMEOUT_MS : Infinity);
    // Attempts that never wait must not keep the event loop from running.
    await nextTurn();
  }

  // Reads a spilled version without blocking. Returns undefined if it is gone and no longer bound to the name.
  async #restored(
    name: string,
    { ref }: Version,
    options: WaitOptions,
    deadline: number,
  ): Promise<Version | undefined> {
    const { pendingReads, resolver } = this.#deps;
    try {
      const timeoutMs = Math.max(0, deadline - now());
      return { ref, value: await pendingReads.get(ref!, { signal: options.signal, timeout: timeoutMs }) };
    } catch (error) {
      if (resolver.isSuperseded(error, name, ref!)) return undefined;
      throw error;
    }
  }

  // Returns the value to hand to the caller, and releases the ref. A value with buffers or refs is read back, so that
  // it uses the store's memory. Any other, and one that can be recreated, would decode to a mere copy.
  #stored(name: string, ref: ObjectRef, value: unknown, old: Version, mode: ReadBackMode): unknown {
    const isRemembered = this.#remember(name, ref, value, old);
    if (ref.handle === null) return value;
    try {
      if (isRemembered) return value;
      const found = this.#deps.resolver.resolve(ref, mode);
      return "absent" in found ? value : found.value;
    } catch (error) {
      // The update has happened, so it must not appear to have failed.
      if (error instanceof PlasmidError) return value;
      throw error;
    } finally {
      ref[Symbol.dispose]();
    }
  }
}

function putOptionsOf(name: string, options: UpdateOptions | undefined): NamedPutOptions & AllPutOptions {
  return { name, replace: true, pin: options?.pin, identity: options?.identity };
}
