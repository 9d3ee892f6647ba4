import { isIntegerIn, shown } from "../../base/arguments.ts";
import { now, startTimeout } from "../../base/clock.ts";
import { InvalidArgumentError, StoreFullError, TimedOutError } from "../../base/errors.ts";
import { isInProcess } from "../../native/backend.ts";
import { Code } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { areRefs, type Target, targetOf, targetText } from "../target.ts";
import { GET_SYNC_TIMEOUT_MS } from "../timeouts.ts";
import type { GcTrigger } from "../wait/gc-trigger.ts";
import type { Readiness } from "../wait/readiness.ts";
import { SpaceReclaimer } from "../wait/space-reclaimer.ts";
import { checkSignal, timeoutOf, type WaitOptions } from "../wait/wait-options.ts";
import { ALL_GROUPS, type Interest, type WaitQueue } from "../wait/wait-queue.ts";
import { type Absent, type Found, ReadMode, type Resolver, type Spilled } from "./resolver.ts";
import { Restore } from "./restore.ts";

/** In so many turns of the event loop a get looks for space before it fails. */
const FULL_TURNS = 5;

/** A get of a longer list waits for its refs and spilled objects in order: otherwise each wake-up would cost a look at all of them. */
const MOST_WATCHED = 1024;

const NO_CODES = new Int32Array();

/** One target that a get waits for. */
interface PendingRead {
  /** The group of its name or id; 0: not known yet. */
  group: number;
  readonly target: Target;
  /** Its place in the list of values. */
  readonly index: number;
  readonly restore: Restore;
  /** The object that `restore` reads. */
  spilled: ObjectRef | undefined;
  /** `#completed` when the store had no space for the object; -1 before. */
  completedWhenFull: number;
  /** Turns of the event loop that found no space for it. */
  fullTurns: number;
  /** It got its value before its turn. */
  isDone: boolean;
}

/** Reads that wait for their targets: on the event loop, or by blocking this thread. */
export class PendingReads {
  readonly #segment: Segment;
  readonly #resolver: Resolver;
  readonly #readiness: Readiness;
  readonly #waits: WaitQueue;
  readonly #gc: GcTrigger;
  #retriesInNextTurn = false;
  /** How many pending reads have got their values. */
  #completed = 0;

  constructor(segment: Segment, resolver: Resolver, readiness: Readiness, waits: WaitQueue, gc: GcTrigger) {
    this.#segment = segment;
    this.#resolver = resolver;
    this.#readiness = readiness;
    this.#waits = waits;
    this.#gc = gc;
  }

  /** The value of a target that was not in memory a moment ago. */
  async get(target: Target, options: WaitOptions | undefined): Promise<unknown> {
    const values: unknown[] = [];
    const read = this.#pendingRead(target, 0);
    const interest: Interest = { groups: ALL_GROUPS };
    const look = () => {
      if (this.#attempt(read, values)) return true;
      interest.groups = this.#groupsOf([read]);
      return false;
    };
    try {
      await this.#waits.until(look, options, () => this.#timedOut(read.target), undefined, interest);
    } finally {
      read.restore.end();
    }
    return values[0];
  }

  /** The values of a list. Those that are there take as few calls of the core as possible. */
  async getMany(targets: readonly Target[], options: WaitOptions | undefined): Promise<unknown[]> {
    const { values, absent } = this.#resolver.resolveMany(targets, ReadMode.IN_MEMORY);
    const pending = absent.map(i => this.#pendingRead(targets[i]!, i));
    if (pending.length > 0) await this.#complete(pending, values, options);
    return values;
  }

  /** Blocks until the target is there. */
  getSync(target: Target, options: { timeoutMs?: number } | undefined): unknown {
    const deadline = now() + timeoutOf(options, GET_SYNC_TIMEOUT_MS);
    const found = this.#resolver.resolve(target, ReadMode.BLOCKING);
    return "absent" in found ? this.#block(targetOf(target), deadline) : found.value;
  }

  /** Blocks until all targets of a list are there. */
  getSyncMany(targets: readonly Target[], options: { timeoutMs?: number } | undefined): unknown[] {
    const deadline = now() + timeoutOf(options, GET_SYNC_TIMEOUT_MS);
    const { values, absent } = this.#resolver.resolveMany(targets, ReadMode.BLOCKING);
    for (const i of absent) values[i] = this.#block(targetOf(targets[i]!), deadline);
    return values;
  }

  /** See `Store.wait`. */
  async wait<R extends Target>(
    list: readonly R[],
    options: (WaitOptions & { count?: number }) | undefined,
  ): Promise<{ ready: R[]; pending: R[] }> {
    if (!Array.isArray(list)) {
      const what = `the targets are ${shown(list)}`;
      throw new InvalidArgumentError(what, { store: this.#segment.name }, "give an array of refs and names");
    }
    // The program may change its list while it waits.
    const targets: readonly R[] = list.slice();
    const count = options?.count ?? targets.length;
    if (!isIntegerIn(count, 0, targets.length)) {
      throw new InvalidArgumentError(`count is ${shown(count)} of ${targets.length} targets`, {
        store: this.#segment.name,
      });
    }
    const timeoutMs = timeoutOf(options);
    checkSignal(options, this.#segment.name);
    // The text of a ref is watched as that ref, but the program gets its own targets back.
    const given: readonly Target[] = targets;
    const watched = areRefs(given) ? given : targets.map(target => targetOf(target));
    let pending = this.#readiness.pendingOf(watched);
    if (targets.length - pending.length >= count || timeoutMs === 0) return splitAt(targets, watched, pending);
    const look = () => {
      const codes = this.#readiness.watchMany(pending);
      pending = pending.filter((target, i) => codes[i] === 1 || !this.#readiness.watch(target));
      return targets.length - pending.length >= count;
    };
    await this.#waits.until(
      look,
      options,
      () => undefined,
      () => pending.length,
    );
    // An object that was seen to be ready counts, though it may be evicted by now.
    pending = this.#readiness.pendingOf(pending);
    return splitAt(targets, watched, pending);
  }

  #pendingRead(target: Target, index: number): PendingRead {
    return {
      target: targetOf(target),
      index,
      group: 0,
      restore: new Restore(this.#segment),
      spilled: undefined,
      completedWhenFull: -1,
      fullTurns: 0,
      isDone: false,
    };
  }

  // Resolves when all reads have put their values into `values`.
  async #complete(reads: PendingRead[], values: unknown[], options: WaitOptions | undefined): Promise<void> {
    let next = 0;
    let pending: PendingRead[] = [];
    // A ref keeps its object until its turn, but a name does not.
    const namesAhead = new Set(reads.filter(({ target }, i) => i >= MOST_WATCHED && typeof target === "string"));
    const interest: Interest = { groups: ALL_GROUPS };
    const look = () => {
      // One call of the core finds the reads that can go on.
      const codes = pending.length > 0 ? this.#readiness.watchMany(pending.map(({ target }) => target)) : NO_CODES;
      pending = pending.filter(
        (read, i) => (codes[i] === 1 && !read.restore.isUnderWay) || !this.#attempt(read, values),
      );
      while (pending.length < MOST_WATCHED && next < reads.length) {
        const read = reads[next++]!;
        namesAhead.delete(read);
        if (!read.isDone && !this.#attempt(read, values)) pending.push(read);
      }
      for (const read of namesAhead) if (this.#readAhead(read, values)) namesAhead.delete(read);
      interest.groups = this.#groupsOf(pending);
      return pending.length === 0;
    };
    try {
      await this.#waits.until(
        look,
        options,
        () => this.#timedOut(pending[0]!.target),
        () => pending.length + namesAhead.size,
        interest,
      );
    } finally {
      for (const { restore } of pending) restore.end();
    }
  }

  // Reads a name before its turn. False: it is not bound, and this thread is woken when it is. A spilled object waits for its turn.
  #readAhead(read: PendingRead, values: unknown[]): boolean {
    if (!this.#readiness.watch(read.target)) return false;
    const found = this.#resolver.resolve(read.target, ReadMode.IN_MEMORY);
    read.isDone = !("absent" in found);
    values[read.index] = found.value;
    return true;
  }

  // A program may have thousands of pending gets. A change of one name concerns only a few of them.
  #groupsOf(pending: readonly PendingRead[]): number {
    const [read] = pending;
    if (pending.length !== 1 || read!.restore.isUnderWay) return ALL_GROUPS;
    if (read!.group === 0) read!.group = this.#readiness.groupOf(read!.target);
    return read!.group;
  }

  // Tries to read the value. False: this thread is woken when another attempt may succeed.
  #attempt(read: PendingRead, values: unknown[]): boolean {
    const { target, restore } = read;
    // Poll first, because only the restore knows why an object could not be read.
    let code = restore.isUnderWay ? restore.poll() : 0;
    while (code !== undefined) {
      // The name may have a new value by now.
      if (code === Code.LOST && read.spilled !== undefined && this.#resolver.isRebound(target, read.spilled)) code = 0;
      const isFull = SpaceReclaimer.isOutOfSpace(code) || code === Code.NO_VIEW;
      if (code < 0 && !isFull && code !== Code.FREED && code !== Code.NOT_SEALED) {
        throw this.#segment.failure(code, targetText(target), true);
      }
      // Other reads have completed since. The program may drop their values in the next turn, and has not even seen them yet.
      if (isFull && read.completedWhenFull !== this.#completed) return this.#retryInNextTurn(read);
      let found: Found | Absent | Spilled;
      try {
        found = this.#resolver.resolve(target, isFull ? ReadMode.BLOCKING : ReadMode.NON_BLOCKING);
      } catch (error) {
        // The stack of this turn may still refer to values that nobody needs any more.
        if (!isFull || !(error instanceof StoreFullError) || ++read.fullTurns === FULL_TURNS) throw error;
        return this.#retryInNextTurn(read);
      }
      if ("spilled" in found) {
        read.spilled = found.ref;
        code = restore.begin(found.ref);
      } else if ("absent" in found) {
        // An object that was sealed since the read is read again.
        if (!this.#readiness.watch(target)) return false;
        code = 0;
      } else {
        restore.end();
        this.#completed++;
        values[read.index] = found.value;
        return true;
      }
    }
    return false;
  }

  #retryInNextTurn(read: PendingRead): false {
    read.completedWhenFull = this.#completed;
    if (!this.#retriesInNextTurn) startTimeout(() => this.#retry(), 0);
    this.#retriesInNextTurn = true;
    return false;
  }

  #retry(): void {
    this.#retriesInNextTurn = false;
    this.#waits.look();
  }

  // Answers requests for a collection meanwhile: another process may need the space for the very object that this one waits for.
  #block(target: Target, deadline: number): unknown {
    if (isInProcess()) throw this.#unreachable(target);
    try {
      for (;;) {
        if (now() >= deadline) throw this.#timedOut(target);
        this.#gc.answer();
        this.#readiness.block(target, Math.max(0, deadline - now()));
        const found = this.#resolver.resolve(target, ReadMode.BLOCKING);
        if (!("absent" in found)) return found.value;
      }
    } finally {
      this.#segment.core.plasmid_lookup_done(this.#segment.at);
    }
  }

  // A store within one process has no other thread.
  #unreachable(target: Target): TimedOutError {
    const what = "it is not there, and nobody can put it while getSync blocks the only thread that has this store";
    const context = { store: this.#segment.name, object: targetText(target) };
    return new TimedOutError(what, context, "Write `await store.get(…)`, or put it before.");
  }

  #timedOut(target: Target): TimedOutError {
    return new TimedOutError("the time given ran out", { store: this.#segment.name, object: targetText(target) });
  }
}

/** Splits targets into those that are ready and the others. `pending` has some of `watched`, in the same order. */
function splitAt<R>(
  targets: readonly R[],
  watched: readonly Target[],
  pending: readonly Target[],
): { ready: R[]; pending: R[] } {
  if (pending.length === 0) return { ready: targets.slice(), pending: [] };
  const ready: R[] = [];
  const left: R[] = [];
  for (let i = 0; i < targets.length; i++)
    (left.length < pending.length && watched[i] === pending[left.length] ? left : ready).push(targets[i]!);
  return { ready, pending: left };
}
