import { isIntegerIn, showValue } from "../../base/arguments.ts";
import { InvalidArgumentError, StoreFullError, TimedOutError } from "../../base/errors.ts";
import { retryAfterImport } from "../../codec/automatic/pending-import.ts";
import type { Governor } from "../../gc/governor.ts";
import { isInProcess } from "../../native/backend.ts";
import { Code } from "../../native/code.ts";
import { isOutOfSpace } from "../../native/failure.ts";
import type { Segment } from "../../native/segment.ts";
import { holdRefs, isRef, type ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { areRefs, formatTarget, type Target, targetOf } from "../target.ts";
import { GET_SYNC_TIMEOUT_MS } from "../timeouts.ts";
import type { Readiness } from "../wait/readiness.ts";
import { BlockingCall } from "../wait/thread-waits.ts";
import { checkSignal, timeoutOf, type WaitOptions, within } from "../wait/wait-options.ts";
import type { Wait, WaitQueue } from "../wait/wait-queue.ts";
import { type Absent, type Found, ReadMode, type Spilled } from "./read-mode.ts";
import type { Resolver } from "./resolver.ts";
import { Restore } from "./restore.ts";

/** Number of event loop iterations for which a get retries in a full store before it fails. */
const MAX_FULL_RETRIES = 5;

/** A get of a list watches at most this many targets at once, which bounds the fetches and restores that it starts. */
const MAX_WATCHED = 1024;

/** `wait` checks its targets in groups of this size, with one native call each. */
const TARGETS_PER_PART = 32;

interface TargetResolver {
  resolve(target: Target, mode: ReadMode): Found | Absent | Spilled;
}

/** One target that a get is waiting for. */
interface PendingRead {
  readonly target: Target;
  /** Position in the result array. */
  readonly index: number;
  readonly resolver: TargetResolver;
  readonly restore: Restore;
  /** The spilled object that `restore` is loading from disk. */
  spilled: ObjectRef | undefined;
  /** The objects that this read restored before `spilled`. They may include the target and its parts. */
  readonly restored: ObjectRef[];
  /** The result of the last attempt, which retains the parts that it read. */
  incomplete: Absent | Spilled | undefined;
  /** How many reads had completed when this object last failed to fit in the store; initially -1. */
  completedWhenFull: number;
  /** Number of event loop iterations in which the object did not fit. */
  fullRetries: number;
  /** Whether `#readAhead` has already read the value. */
  isDone: boolean;
}

/** Reads that wait for their targets, either asynchronously or by blocking this thread. */
export class PendingReads {
  /** Called before `getSync` blocks the thread to wait for these refs. A listener may throw to prevent that. */
  readonly beforeBlocking: ((refs: readonly ObjectRef[], deadline: number) => void)[] = [];
  readonly #segment: Segment;
  readonly #resolver: Resolver;
  readonly #readiness: Readiness;
  readonly #waits: WaitQueue;
  readonly #gc: Governor;
  /** Number of reads that have completed after waiting. */
  #completed = 0;
  readonly #unfinished = new Set<PendingRead | PendingRead[]>();
  #importCount = 0;

  constructor(segment: Segment, resolver: Resolver, readiness: Readiness, waits: WaitQueue, gc: Governor) {
    this.#segment = segment;
    this.#resolver = resolver;
    this.#readiness = readiness;
    this.#waits = waits;
    this.#gc = gc;
  }

  /** Whether a get waits for the module of a class, or only for refs that match. */
  isReading(matches: (ref: ObjectRef) => boolean): boolean {
    const isMatch = ({ target, isDone }: PendingRead) => isDone || (isRef(target) && matches(target));
    return this.#importCount > 0 || this.#unfinished.values().some(reads => [reads].flat().every(isMatch));
  }

  /** Waits for a target that the fast path did not find in memory. `resolver` replaces that of the store. */
  async get(target: Target, options: WaitOptions | undefined, resolver?: TargetResolver): Promise<unknown> {
    const values: unknown[] = [];
    const read = this.#pendingRead(target, 0, resolver);
    const poll = () => this.#attempt(read, values);
    const ref = isRef(target) ? target : undefined;
    // Like `holdRefs`, without its allocations: every call of a task or an actor may wait here.
    ref?.beginHold();
    this.#unfinished.add(read);
    try {
      await this.#waits.until(poll, options, () => this.#timedOut(read.target));
    } catch (error) {
      return this.retry(error, [target], options, () => this.get(target, options, resolver));
    } finally {
      this.#unfinished.delete(read);
      read.restore.end();
      ref?.endHold();
    }
    return values[0];
  }

  /** Reads a list of targets. Those already available are read in as few native calls as possible. */
  async getMany(list: readonly Target[], options: WaitOptions | undefined): Promise<unknown[]> {
    // Copy the list, because the caller may modify it before a retry.
    const targets = list.slice();
    using holds = new DisposableStack();
    try {
      const { values, absent } = this.#resolver.resolveMany(targets, ReadMode.IN_MEMORY);
      if (absent.length === 0) return values;
      holds.use(holdRefs(targets));
      const pending = absent.map(i => this.#pendingRead(targets[i]!, i));
      await this.#complete(pending, values, options);
      return values;
    } catch (error) {
      return this.retry(error, targets, options, () => this.getMany(targets, options));
    }
  }

  /** Repeats a read that has failed, if it needs a module that must be imported asynchronously. */
  async retry<T>(
    error: unknown,
    targets: readonly unknown[],
    options: WaitOptions | undefined,
    read: () => Promise<T>,
  ): Promise<T> {
    using _ = holdRefs(targets);
    const what = "importing the module of a class";
    return await retryAfterImport(error, read, importing => {
      const imported = within(importing, what, options ?? {}, now() + timeoutOf(options), this.#segment.name);
      this.#importCount++;
      return imported.finally(() => this.#importCount--);
    });
  }

  getSync(target: Target, options: WaitOptions | undefined): unknown {
    const deadline = now() + timeoutOf(options, GET_SYNC_TIMEOUT_MS);
    const found = this.#resolver.resolve(target, ReadMode.LOCAL);
    if (!("absent" in found)) return found.value;
    this.#announceBlocking([target], deadline);
    using call = new BlockingCall();
    return this.#block(targetOf(target), deadline, call);
  }

  getSyncMany(targets: readonly Target[], options: WaitOptions | undefined): unknown[] {
    const deadline = now() + timeoutOf(options, GET_SYNC_TIMEOUT_MS);
    const { values, absent } = this.#resolver.resolveMany(targets, ReadMode.LOCAL);
    this.#announceBlocking(
      absent.map(i => targets[i]!),
      deadline,
    );
    using call = new BlockingCall();
    for (const i of absent) values[i] = this.#block(targetOf(targets[i]!), deadline, call);
    return values;
  }

  #announceBlocking(targets: readonly Target[], deadline: number): void {
    const refs = targets.filter(isRef);
    if (refs.length > 0) for (const listener of this.beforeBlocking) listener(refs, deadline);
  }

  async wait<R extends Target>(
    list: readonly R[],
    options: (WaitOptions & { count?: number }) | undefined,
  ): Promise<{ ready: R[]; pending: R[] }> {
    if (!Array.isArray(list)) {
      const what = `the targets are ${showValue(list)}`;
      throw new InvalidArgumentError(what, { store: this.#segment.name }, "pass an array of refs and names");
    }
    // Copy the list, because the caller may modify it during the wait.
    const targets: readonly R[] = list.slice();
    const count = options?.count ?? targets.length;
    if (!isIntegerIn(count, 0, targets.length)) {
      throw new InvalidArgumentError(`count is ${showValue(count)} of ${targets.length} targets`, {
        store: this.#segment.name,
      });
    }
    const timeoutMs = timeoutOf(options);
    checkSignal(options, this.#segment.name);
    // Ref strings are watched as refs, but the result contains the caller's original targets.
    const given: readonly Target[] = targets;
    const watched = areRefs(given) ? given : targets.map(target => targetOf(target));
    const pending = this.#readiness.pendingOf(watched);
    if (targets.length - pending.length >= count || timeoutMs === 0) return splitAt(targets, watched, pending);
    using _ = holdRefs(targets);
    const parts: Target[][] = [];
    let readyCount = targets.length - pending.length;
    const pollPart = (part: Target[]) => {
      const codes = this.#readiness.watchMany(part);
      const left = part.filter(
        (target, i) => codes[i] === 1 || (codes[i] !== Code.LOST && !this.#readiness.watch(target)),
      );
      readyCount += part.length - left.length;
      part.splice(0, part.length, ...left);
      return part.length === 0;
    };
    const poll = (wait: Wait) => {
      for (let from = parts.length * TARGETS_PER_PART; from < pending.length; from += TARGETS_PER_PART) {
        const part = pending.slice(from, from + TARGETS_PER_PART);
        wait.addPart(() => pollPart(part));
        parts.push(part);
      }
      return readyCount >= count;
    };
    await this.#waits.until(poll, options);
    // An object that was ready at some point counts as ready, even if it has since been evicted.
    const left = parts.flat().concat(pending.slice(parts.length * TARGETS_PER_PART));
    return splitAt(targets, watched, this.#readiness.pendingOf(left));
  }

  #pendingRead(target: Target, index: number, resolver: TargetResolver = this.#resolver): PendingRead {
    return {
      target: targetOf(target),
      index,
      resolver,
      restore: new Restore(this.#segment),
      spilled: undefined,
      restored: [],
      incomplete: undefined,
      completedWhenFull: -1,
      fullRetries: 0,
      isDone: false,
    };
  }

  // Resolves once every read has stored its value in `values`.
  async #complete(reads: PendingRead[], values: unknown[], options: WaitOptions | undefined): Promise<void> {
    let next = 0;
    let nextAhead = MAX_WATCHED;
    const pending = new Set<PendingRead>();
    const attempt = (read: PendingRead) => this.#attempt(read, values) && pending.delete(read);
    const poll = (wait: Wait) => {
      for (; next < reads.length && (pending.size < MAX_WATCHED || pending.has(reads[next]!)); next++) {
        const read = reads[next]!;
        pending.add(read);
        wait.addPart(() => attempt(read));
      }
      // The other targets wait their turn. Names are still read early, or they could be evicted first.
      for (; nextAhead < reads.length; nextAhead++) {
        const index = nextAhead;
        if (typeof reads[index]!.target === "string")
          wait.addPart(() => index < next || this.#readAhead(reads[index]!, values));
      }
      return pending.size === 0;
    };
    this.#unfinished.add(reads);
    try {
      await this.#waits.until(poll, options, () =>
        this.#timedOut((pending.values().next().value ?? reads[next]!).target),
      );
    } finally {
      this.#unfinished.delete(reads);
      for (const { restore } of pending) restore.end();
    }
  }

  // Reads a name ahead of its turn, unless it is spilled. If it is unbound, requests a wake-up and returns false.
  #readAhead(read: PendingRead, values: unknown[]): boolean {
    if (!this.#readiness.watch(read.target)) return false;
    const found = this.#resolver.resolve(read.target, ReadMode.IN_MEMORY);
    read.isDone = !("absent" in found);
    values[read.index] = found.value;
    return true;
  }

  // Tries to read the value into `values`. If it returns false, a wake-up has been requested for the retry.
  #attempt(read: PendingRead, values: unknown[]): boolean {
    const { target, restore } = read;
    if (read.isDone) return true;
    // Check a running restore first, because only its result says why the object could not be read from disk.
    let code = restore.isRunning ? restore.poll() : 0;
    while (code !== undefined) {
      // The name may have been rebound in the meantime.
      if (code === Code.LOST && read.spilled !== undefined && this.#resolver.isRebound(target, read.spilled)) code = 0;
      const isFull = isOutOfSpace(code) || code === Code.NO_VIEW;
      if (code < 0 && !isFull && code !== Code.FREED && code !== Code.NOT_SEALED) {
        throw this.#segment.failure(code, formatTarget(target), true);
      }
      // Values that other reads just returned may be filling the store. Retry later, once the caller has dropped them.
      if (isFull && read.completedWhenFull !== this.#completed) return this.#scheduleRetry(read);
      let found: Found | Absent | Spilled;
      try {
        found = read.resolver.resolve(target, isFull ? ReadMode.LOCAL : ReadMode.NON_BLOCKING);
      } catch (error) {
        // The current stack may keep unused views from being garbage collected, so retry from a fresh stack.
        if (!isFull || !(error instanceof StoreFullError) || ++read.fullRetries === MAX_FULL_RETRIES) throw error;
        return this.#scheduleRetry(read);
      }
      read.incomplete = "spilled" in found || "absent" in found ? found : undefined;
      if ("spilled" in found) {
        code = this.#beginRestore(read, found.ref);
      } else if ("absent" in found) {
        // Watching a part on another node also requests it.
        if (found.parts !== undefined) this.#readiness.watchMany(found.parts);
        // If the object was sealed since the read, loop and read it again.
        if (!this.#readiness.watch(found.parts?.[0] ?? target)) return false;
        code = 0;
      } else {
        restore.end();
        this.#completed++;
        values[read.index] = found.value;
        read.isDone = true;
        return true;
      }
    }
    return false;
  }

  #beginRestore(read: PendingRead, ref: ObjectRef): number | undefined {
    if (read.restored.some(earlier => earlier.equals(ref))) {
      // It was spilled again to make room for the rest of the value. Only a blocking read holds all parts at once.
      read.restore.end();
      return Code.STORE_FULL;
    }
    if (read.spilled !== undefined && !read.spilled.equals(ref)) read.restored.push(read.spilled);
    read.spilled = ref;
    return read.restore.begin(ref);
  }

  #scheduleRetry(read: PendingRead): false {
    read.completedWhenFull = this.#completed;
    this.#waits.watchAnything();
    this.#waits.pollSoon();
    return false;
  }

  // Blocks until the target is read. Runs a GC when another process asks, as the writer may be waiting for space.
  #block(target: Target, deadline: number, call: BlockingCall): unknown {
    if (isInProcess()) throw this.#unreachable(target);
    try {
      for (let absent: Absent | undefined; ;) {
        if (now() >= deadline) throw this.#timedOut(target);
        this.#gc.serveRequest();
        this.#readiness.block(absent?.parts?.[0] ?? target, call.nextSleepMs(deadline));
        const found = this.#resolver.resolve(target, ReadMode.LOCAL);
        if (!("absent" in found)) return found.value;
        absent = found;
      }
    } finally {
      this.#segment.core.plasmid_lookup_done(this.#segment.at);
    }
  }

  // Builds the error for a `getSync` that could never finish: an in-process store has no other writer thread.
  #unreachable(target: Target): TimedOutError {
    const what = "the object does not exist, and cannot be put while getSync blocks the store's only thread";
    const context = { store: this.#segment.name, object: formatTarget(target) };
    return new TimedOutError(what, context, "Use `await store.get(…)`, or put the object first.");
  }

  #timedOut(target: Target): TimedOutError {
    return new TimedOutError("timed out waiting for the object", {
      store: this.#segment.name,
      object: formatTarget(target),
    });
  }
}

/** Splits targets into ready and pending. `pending` must be a subsequence of `watched`. */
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
