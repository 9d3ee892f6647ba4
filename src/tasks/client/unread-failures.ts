/**
 * Warns of failed calls whose results nothing reads. As with a promise, a result counts as handled once its ref has been
 * read or passed on, so no other process has to report its reads.
 */

import { attempt } from "../../base/attempt.ts";
import type { WarningCode } from "../../base/warnings.ts";
import { beforeCollecting } from "../../gc/thread.ts";
import { isRef, type ObjectRef, type RefWatcher, weakCopyOf } from "../../object/ref.ts";
import { now, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { gateOf, refsOf, storeOfRef } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { errorIn, isPending, isStored } from "../protocol/arguments.ts";
import type { TaskError } from "../protocol/errors.ts";
import { errorTextOf, failureOf, requestedErrors } from "../protocol/failure.ts";
import { UNREAD_POLL_MS, UNREAD_POLL_MS_PER_RESULT } from "../timeouts.ts";
import type { LastFailure } from "./last-failure.ts";
import { withReason } from "./signals.ts";

/** A pool warns of at most this many tasks. */
const MAX_WARNINGS = 100;
/** A busy application may never let the timer fire, so calls also check whether a poll is due. */
const CALLS_PER_CLOCK_READ = 1024;

const weaken = (ref: ObjectRef) => weakCopyOf(ref, ref.home);

/** Runs `work` on a ref's store, unless that fails or would block the application. A later check tries again. */
function ifUnlocked(ref: ObjectRef, work: (store: Store) => boolean | undefined): boolean | undefined {
  const store = storeOfRef(ref);
  return store && attempt(() => gateOf(store).tryNow(work));
}

/** The results of one call. */
class Watch implements RefWatcher {
  /** Retains the result so that it is not freed before it is checked. Undefined once no warning can be needed. */
  result: ObjectRef | undefined;
  /** Weak refs to the call's other results. */
  others: ObjectRef[] | undefined;
  hasEnded = false;
  failure: { readonly task: string; readonly message: string; readonly stack: string | null } | undefined;
  readonly #weakResult: ObjectRef;

  constructor(
    result: ObjectRef,
    readonly failures: LastFailure,
    readonly signal: AbortSignal | undefined,
  ) {
    this.result = result;
    this.#weakResult = weaken(result);
  }

  onUse(): void {
    this.result = undefined;
  }

  onFailedWait(targets: readonly unknown[], error: unknown): void {
    const watches = targets.values().map(target => (isRef(target) ? (target.watcher as Watch | null) : null));
    const isSource = (watch: Watch) => targets.length === 1 || watch.#isCancelled;
    const source = watches.find(watch => watch?.signal?.aborted && isSource(watch));
    this.failures.note(withReason(error, source?.signal));
  }

  get #isCancelled(): boolean {
    return (
      ifUnlocked(this.#weakResult, store => requestedErrors.has(errorIn(store, this.#weakResult) as object)) === true
    );
  }

  onDispose(): void {
    const store = storeOfRef(this.#weakResult);
    this.hasEnded ||= store !== undefined && isStored(store, this.#weakResult);
    this.check();
  }

  /** If the call has finished, records whether it failed. */
  check(): void {
    const { failure, result } = this;
    if (failure === undefined && result !== undefined) ifUnlocked(result, store => this.#check(store, result));
  }

  #check(store: Store, ref: ObjectRef): undefined {
    // A large result of another node stays pending here, and must not be retained forever.
    if (isPending(store, ref) && (refsOf(store).originOf(ref)?.isHere ?? true)) return;
    const error = errorIn(store, this.#weakResult);
    this.result = undefined;
    if (error === undefined || requestedErrors.has(error as Error)) return;
    const { task = "", name, message } = error as Partial<TaskError>;
    const { stack } = errorTextOf(failureOf(error, { task, pid: 0 }));
    this.failure = { task, message: `${name}: ${message}`, stack };
    this.failures.text ??= this.failure.message;
    this.result = this.#weakResult;
  }

  /** Whether all refs to the results were dropped. A result is freed with its last ref, so this checks the store. */
  get isDropped(): boolean {
    const refs = [this.result!, ...(this.others ?? [])];
    return ifUnlocked(refs[0]!, store => store.closed || !refs.some(ref => store.contains(ref))) === true;
  }
}

/** The results of a pool's calls that are not known to have been read, or to have succeeded. */
export class UnreadFailures {
  #watches: Watch[] = [];
  #checkedAt = 0;
  #timer: Timeout | undefined;
  readonly #warned = new Set<string>();
  readonly #failures: LastFailure;

  constructor(failures: LastFailure) {
    this.#failures = failures;
  }

  /** Watches the results of a call. The first one is stored last. */
  watch(result: ObjectRef, all: readonly ObjectRef[] | undefined, signal: AbortSignal | undefined): void {
    const watch = new Watch(result, this.#failures, signal);
    result.watcher = watch;
    if (all !== undefined && all.length > 1) {
      watch.others = all.slice(1).map(weaken);
      for (const other of all) other.watcher = watch;
    }
    const watches = this.#watches;
    if (watches.length > 0 && watches[watches.length - 1]!.result === undefined) watches.pop();
    if (watches.push(watch) % CALLS_PER_CLOCK_READ === 0 && now() > this.#checkedAt + this.#intervalMs) this.check();
    if (this.#timer !== undefined) return;
    this.#checkedAt = now();
    beforeCollecting.add(this.#release);
    // Run before the other exit listeners, while the workers are still alive.
    if (watching.add(this).size === 1) process.prependListener("exit", closeAll);
    this.#checkLater();
  }

  /** Forgets the unfinished calls, which fail because the pool stops. */
  onStop(): void {
    this.check();
    this.#watches = this.#watches.filter(({ failure }) => failure !== undefined);
  }

  /** Warns of all unread failures. */
  close(): void {
    this.check(true);
    this.#watches = [];
    this.#timer?.cancel();
    this.#timer = undefined;
    beforeCollecting.delete(this.#release);
    if (watching.delete(this) && watching.size === 0) process.off("exit", closeAll);
  }

  get #intervalMs(): number {
    return UNREAD_POLL_MS + this.#watches.length * UNREAD_POLL_MS_PER_RESULT;
  }

  #checkLater(): void {
    const check = () => (this.check() > 0 ? this.#checkLater() : this.close());
    this.#timer = startTimeout(check, this.#intervalMs).unref();
  }

  /** Checks for failures now. Returns the number of results that are left. */
  check(isLast = false): number {
    // Decoding an error and warning of it run application code, which may make further calls.
    for (const watch of this.#watches.splice(0)) {
      watch.check();
      if (watch.result === undefined) continue;
      if (watch.failure !== undefined && (isLast || watch.isDropped)) this.#warn(watch.failure);
      else this.#watches.push(watch);
    }
    this.#checkedAt = now();
    return this.#watches.length;
  }

  // A full store needs the space of dropped results now.
  readonly #release = (): void => {
    for (const watch of this.#watches) {
      const { result } = watch;
      const store = result?.handle ? storeOfRef(result) : undefined;
      // This needs no lock, so it also works just after a slow process was found holding that.
      if (store !== undefined && !isPending(store, result!)) watch.result = weaken(result!);
    }
  };

  #warn({ task, message, stack }: NonNullable<Watch["failure"]>): void {
    if (this.#warned.has(task) || this.#warned.size >= MAX_WARNINGS) return;
    this.#warned.add(task);
    const warning = new Error(`Nothing read the result of a call that failed. ${message}`);
    const advice = "Read the result, or catch the error in the task. Further failures of this task are not reported.";
    const detail = stack === null ? advice : `${stack}\n${advice}`;
    const code: WarningCode = "PLASMID_UNREAD_FAILURE";
    // `warn` waits for the next tick, which never comes at exit.
    process.emit("warning", Object.assign(warning, { name: "PlasmidWarning", code, detail }));
  }
}

const watching = new Set<UnreadFailures>();

function closeAll(): void {
  for (const failures of watching) failures.close();
}
