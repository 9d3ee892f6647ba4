import { checkOptions } from "../../base/arguments.ts";
import { isThenable } from "../../base/async/race.ts";
import { PlasmidError, TimedOutError } from "../../base/errors.ts";
import { RECREATE, type Recreatable } from "../../codec/wire/parts.ts";
import type { Governor } from "../../gc/governor.ts";
import { isConflict } from "../../native/failure.ts";
import type { Segment } from "../../native/segment.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import { type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import { nextTurn, now } from "../../runtime/time/clock.ts";
import type { PutOptions } from "../options.ts";
import type { PendingReads } from "../read/pending-reads.ts";
import { ReadMode } from "../read/read-mode.ts";
import type { Resolver, Version } from "../read/resolver.ts";
import type { Refs } from "../refs.ts";
import { PUT_ASYNC_TIMEOUT_MS, UPDATE_RETRY_MS } from "../timeouts.ts";
import { checkSignal, timeoutOf, type WaitOptions, within } from "../wait/wait-options.ts";
import { CONDITION, type PutCondition, updateOf } from "../write/put-condition.ts";
import type { Writer } from "../write/writer.ts";
import { Turn, Turns } from "./turn.ts";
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

interface Deps {
  readonly segment: Segment;
  readonly refs: Refs;
  readonly resolver: Resolver;
  readonly pendingReads: PendingReads;
  readonly writer: Writer;
  readonly gc: Governor;
}

/** The outcome of an update. `ref` doesn't retain the new version. */
export interface Updated {
  readonly value: unknown;
  readonly ref: ObjectRef;
}

type NamedPutOptions = PutOptions & { name: string; replace: true };
type ReadBackMode = typeof ReadMode.BLOCKING | typeof ReadMode.IN_MEMORY;
type Change = (old: never) => unknown;

/** Replaces the value of a name with a function of it: reads, calls the function, and puts if the name is unchanged. */
export class Updater {
  readonly #deps: Deps;
  readonly #turns: Turns;
  readonly #store: string;
  /** The collection that the last update stored. Weak, because it holds its parts. */
  #last: Weak<{ name: string; ref: ObjectRef; recreate: () => unknown }> | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#turns = new Turns(deps.segment, deps.refs, deps.gc);
    this.#store = deps.segment.name;
  }

  /** Returns the turn for one update of the name. The caller must dispose of it. */
  turnFor(name: string): Turn {
    return new Turn(this.#turns, name);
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
      ref = this.#deps.writer.putIf(value, options, this.#conditionOf(old, turn, false));
    } catch (error) {
      if (error === OVERTAKEN || isConflict(error)) return undefined;
      throw error;
    }
    if (ref.token !== 0) ref.handle = this.#deps.segment.handle(ref.token);
    return { value: this.#stored(options.name, ref, value, old, ReadMode.BLOCKING), ref };
  }

  async updateAsync(name: string, change: Change, given: (UpdateOptions & WaitOptions) | undefined): Promise<Updated> {
    checkUpdate(change, this.#store);
    checkOptions(given, OPTIONS, UPDATE_ASYNC_OPTION_NAMES);
    const options = { ...putOptionsOf(name, given), signal: given?.signal };
    const deadline = now() + timeoutOf(given);
    const timeLeft = () => (deadline === Infinity ? PUT_ASYNC_TIMEOUT_MS : Math.max(0, deadline - now()));
    using turn = this.turnFor(name);
    // A separate function, for the same reason as `#attempt`.
    const attempt = async (): Promise<Updated | undefined> => {
      const old = this.#current(name, ReadMode.NON_BLOCKING);
      const current = old.spilled ? await this.#restored(name, old, options, deadline) : old;
      if (current === undefined) return undefined;
      let value = change(current.value as never);
      if (isThenable(value)) value = await within(Promise.resolve(value), "the update", options, deadline, this.#store);
      checkDefined(value, name, this.#store);
      if (!turn.mayPut(true)) return undefined;
      const ref = await this.#putAsync(value, this.#conditionOf(old, turn, true), {
        ...options,
        timeout: timeLeft(),
      });
      if (ref !== undefined) return { value: this.#stored(name, ref, value, current, ReadMode.IN_MEMORY), ref };
      return undefined;
    };
    for (; ; await this.#lost(turn, deadline)) {
      checkSignal(options, this.#store);
      const waiting = turn.waitAsync(options, deadline);
      if (waiting !== undefined) await waiting;
      const updated = await attempt();
      if (updated !== undefined) return updated;
    }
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
    condition: PutCondition,
    options: NamedPutOptions & WaitOptions,
  ): Promise<ObjectRef | undefined> {
    try {
      return (await this.#deps.writer.putAsync(value, { ...options, [CONDITION]: () => condition })).ref;
    } catch (error) {
      if (error === OVERTAKEN || isConflict(error)) return undefined;
      throw error;
    }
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

function putOptionsOf(name: string, options: UpdateOptions | undefined): NamedPutOptions {
  return { name, replace: true, pin: options?.pin, identity: options?.identity };
}
