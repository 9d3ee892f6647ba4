import { checkOptions } from "../../base/arguments.ts";
import { awaited, type Eager, runEagerly } from "../../base/async/eager.ts";
import { PlasmidError } from "../../base/errors.ts";
import { RECREATE, type Recreatable } from "../../codec/wire/parts.ts";
import { isConflict } from "../../native/failure.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import { type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import { nextTurn, now } from "../../runtime/time/clock.ts";
import type { PutOptions } from "../options.ts";
import type { PendingReads } from "../read/pending-reads.ts";
import { ReadMode } from "../read/read-mode.ts";
import type { Resolver, Version } from "../read/resolver.ts";
import { PUT_ASYNC_TIMEOUT_MS, UPDATE_RETRY_MS } from "../timeouts.ts";
import { checkSignal, timeoutOf, type WaitOptions } from "../wait/wait-options.ts";
import { CONDITION, type PutCondition, updateOf } from "../write/put-condition.ts";
import type { QueuedWrite } from "../write/write-queues.ts";
import type { MeasuredObject, Writer } from "../write/writer.ts";
import type { Contention } from "./contention.ts";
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

interface Deps extends TurnDeps {
  readonly resolver: Resolver;
  readonly pendingReads: PendingReads;
  readonly writer: Writer;
}

/** The outcome of an update. `ref` doesn't retain the new version. */
export interface Updated {
  readonly value: unknown;
  readonly ref: ObjectRef;
}

type Change = (old: never) => unknown;
type NamedPutOptions = PutOptions & { name: string; replace: true };
/** Makes the compiler report an option of `put` that updates don't pass on. */
type AllPutOptions = Record<keyof NamedPutOptions, unknown>;
type ReadBackMode = typeof ReadMode.BLOCKING | typeof ReadMode.IN_MEMORY;

/** Replaces the value of a name with a function of it: reads, calls the function, and puts if the name is unchanged. */
export class Updater {
  readonly #deps: Deps;
  readonly #contentions = new Map<string, Contention>();
  readonly #store: string;
  /** The collection that the last update stored. Weak, because it holds its parts. */
  #last: Weak<{ name: string; ref: ObjectRef; recreate: () => unknown }> | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#store = deps.segment.name;
  }

  /** Returns the turn for one synchronous update of the name. The caller must dispose of it. */
  turnFor(name: string): Turn {
    return new Turn(this.#deps, this.#contentions, name, "blocking");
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
    const value = checkResult(change(old.value as never), this.#store, "use updateAsync");
    checkDefined(value, options.name, this.#store);
    return turn.mayPut() ? this.put(value, old, options, turn) : undefined;
  }

  /** Stores the version that follows `old`. Returns undefined if the name has changed. */
  put(value: unknown, old: Version, options: NamedPutOptions, turn: Turn): Updated | undefined {
    let ref: BareRef;
    try {
      ref = this.#deps.writer.putIf(value, options, this.#conditionOf(old, turn));
    } catch (error) {
      if (error === OVERTAKEN || isConflict(error)) return undefined;
      throw error;
    }
    if (ref.token !== 0) ref.handle = this.#deps.segment.handle(ref.token);
    return { value: this.#stored(options.name, ref, value, old, ReadMode.BLOCKING), ref };
  }

  updateAsync(name: string, change: Change, options: (UpdateOptions & WaitOptions) | undefined): Promise<Updated> {
    return runEagerly(this.#updateInOrder(name, change, options));
  }

  *#updateInOrder(name: string, change: Change, given: (UpdateOptions & WaitOptions) | undefined): Eager<Updated> {
    checkUpdate(change, this.#store);
    checkOptions(given, OPTIONS, UPDATE_ASYNC_OPTION_NAMES);
    const { writer } = this.#deps;
    const options = { name, replace: true, pin: given?.pin, identity: given?.identity, signal: given?.signal } as const;
    const deadline = now() + timeoutOf(given);
    checkSignal(options, this.#store);
    let updated: (Updated & MeasuredObject) | undefined;
    {
      using place = writer.queues.enter(name);
      if (place.isWaiting) yield* place.wait(options, given?.timeout === undefined ? undefined : deadline);
      using turn = new Turn(this.#deps, this.#contentions, name, place.isNested ? "nested" : "async");
      for (;;) {
        const waiting = turn.waitAsync(options, deadline);
        if (waiting !== undefined) yield waiting;
        updated = yield* this.#attemptAsync(change, options, deadline, place, turn);
        if (updated !== undefined) break;
        turn.lost(deadline === Infinity ? UPDATE_RETRY_MS : Infinity, deadline);
        // Attempts that keep failing without a wait must not keep the event loop from running.
        if (turn.hasTicket) yield nextTurn();
        checkSignal(options, this.#store);
      }
    }
    const pacing = writer.pace(updated.bytes);
    if (pacing !== undefined) yield pacing;
    return updated;
  }

  // A separate method, for the same reason as `#attempt`. Returns undefined if the name has changed.
  *#attemptAsync(
    change: Change,
    options: NamedPutOptions & WaitOptions,
    deadline: number,
    place: QueuedWrite,
    turn: Turn,
  ): Eager<(Updated & MeasuredObject) | undefined> {
    const { name } = options;
    const found = this.#current(name, ReadMode.NON_BLOCKING);
    const old = found.spilled ? yield* awaited(this.#restored(name, found, options, deadline)) : found;
    if (old === undefined) return undefined;
    const value = yield* place.callFunction(() => change(old.value as never), options, deadline);
    checkDefined(value, name, this.#store);
    if (!turn.mayPut()) return undefined;
    const condition = this.#conditionOf(old, turn);
    const timeout = deadline === Infinity ? PUT_ASYNC_TIMEOUT_MS : Math.max(0, deadline - now());
    let stored: MeasuredObject;
    try {
      stored = yield* this.#deps.writer.putEagerly(value, { ...options, timeout, [CONDITION]: () => condition }, true);
    } catch (error) {
      if (error === OVERTAKEN || isConflict(error)) return undefined;
      throw error;
    }
    const { ref, bytes } = stored;
    return { value: this.#stored(name, ref, value, old, ReadMode.IN_MEMORY), ref, bytes };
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

  #conditionOf({ ref }: Version, turn: Turn): PutCondition {
    const onLongWork = () => {
      if ((ref !== undefined && this.#deps.segment.byRef.isBound(ref) === 0) || !turn.claim()) throw OVERTAKEN;
    };
    return { ...updateOf(ref), onLongWork };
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
