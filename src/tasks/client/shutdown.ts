import { checkOptions } from "../../base/arguments.ts";
import { pause, race } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { timeouts } from "../../base/timeouts.ts";
import type { Duration } from "../../base/units/duration.ts";
import { NO_REF, type ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { inEmptyContext } from "../../runtime/context/empty-context.ts";
import { attachmentOf, gateOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { timeoutOf } from "../../store/wait/wait-options.ts";
import { isPending, isUnusable } from "../protocol/arguments.ts";
import { UnfinishedCallsError } from "../protocol/errors.ts";
import { CALL_COUNT_TIMEOUT_MS, DRAIN_POLL_MS, KEEP_ALIVE_POLL_MS } from "../timeouts.ts";
import { taskContext } from "./context.ts";
import { LastFailure } from "./last-failure.ts";
import type { OpenStreams } from "./open-streams.ts";
import { UnreadFailures } from "./unread-failures.ts";

/** Options for `pool.close`. */
export interface CloseOptions {
  /**
   * With false, cancels the unfinished calls at once. With true, waits for them without a default limit, resolves even
   * after the `timeout`, and leaves the store open, so that you can read the results. Default: wait, then close the store.
   */
  drain?: boolean;
  /**
   * How long to wait before the unfinished calls are cancelled: milliseconds, or a string like `"1m"`. Default: 30,000,
   * or no limit with `drain: true`.
   */
  timeout?: Duration;
}

const OPTION_NAMES = new OptionNames<CloseOptions>("close", { drain: "boolean", timeout: 1 });

/** What differs between the kinds of pool. */
export interface Closable {
  store(): Store;
  /** Whether the host has finished all of this pool's work, including generators and cancelled calls. */
  isIdle(signal: AbortSignal): boolean | Promise<boolean>;
  /** See `TaskHost.countCalls`. Once `signal` is aborted, the result is an estimate that needs no server. */
  countCalls(max: number, signal: AbortSignal): number | Promise<number>;
  /** Cancels the remaining work, and leaves the store open. */
  stop(): void | Promise<void>;
}

/** The work of a client that its host does not know of. */
interface ClientWork {
  readonly streams: OpenStreams;
  deferredCount(): number;
  /** Cancels tasks, and kills the workers of those that ignore it. */
  abort(results: readonly ObjectRef[]): void;
}

/** Closes a pool, at once or after its work has finished. */
export class Shutdown {
  readonly failures = new LastFailure();
  readonly unread = new UnreadFailures(this.failures);
  readonly #client: ClientWork;
  /** The number of operations that were accepted, but may still hand work to the host. */
  #pendingCount = 0;
  /** The calls among them that neither the sender nor the host has yet. */
  #waitingCount = 0;
  #isDraining = false;
  #stopped: { readonly done: void | Promise<void> } | undefined;
  #closed: Promise<void> | undefined;
  readonly #stopping = new AbortController();
  /** Set if nothing but `#holdUntilIdle` keeps the process alive for the pool. */
  #unreferenced: Closable | undefined;
  #isHolding = false;
  #hasNewCalls = false;

  constructor(client: ClientWork) {
    this.#client = client;
  }

  /** From each call on, keeps the process alive for as long as `close` would wait. */
  keepAliveWhileBusy(pool: Closable): void {
    this.#unreferenced = pool;
  }

  /** Begins every call. Tasks that run in this process may still submit subtasks. @throws InvalidArgumentError during a drain */
  checkAccepts(pool: { readonly store: Store }): void {
    this.#hasNewCalls = true;
    if (this.#unreferenced !== undefined && !this.#isHolding) void inEmptyContext(this.#holdUntilIdle);
    if (!this.#isDraining || this.#stopped !== undefined || taskContext() !== undefined) return;
    const advice = "stop the code that makes calls before you close the pool";
    throw new InvalidArgumentError("the pool is closing", { store: pool.store.name }, advice);
  }

  /** Makes `close` wait for `work`, which the host does not know of yet, and which stands for `calls` calls. */
  async track<T>(work: Promise<T>, calls = 1): Promise<T> {
    this.#pendingCount++;
    this.#waitingCount += calls;
    try {
      return await work;
    } finally {
      this.#pendingCount--;
      this.#waitingCount -= calls;
    }
  }

  async close(pool: Closable, options: CloseOptions | undefined): Promise<void> {
    checkOptions(options, "{ drain: false }", OPTION_NAMES);
    const drain = options?.drain ?? undefined;
    const timeoutMs = timeoutOf(options, drain ? Infinity : timeouts.closeMs);
    if (drain) {
      await this.#waitUntil(pool, timeoutMs, signal => this.#pendingCount === 0 && pool.isIdle(signal));
      return await this.#stop(pool);
    }
    // Only the calls of `close` that were waiting report the cancelled calls.
    if (this.#closed !== undefined) return await this.#closed.catch(ignore);
    let count = 0;
    if (drain === undefined && !(await this.#waitUntil(pool, timeoutMs, signal => this.#isFinished(pool, signal))))
      count = await this.#countUnfinished(pool);
    this.#closed ??= this.#close(pool, count, timeoutMs);
    await this.#closed;
  }

  /** See `LastFailure.warnIfSlow`. A failure whose result nothing has read counts too. */
  warnIfSlow(what: string, countCalls: () => Promise<number>): Disposable {
    return this.failures.warnIfSlow(what, () => countCalls().finally(() => this.unread.check()));
  }

  async #close(pool: Closable, count: number, timeoutMs: number): Promise<void> {
    try {
      const stopped = this.#stop(pool);
      if (stopped !== undefined) await stopped;
    } finally {
      this.unread.close();
      pool.store().close();
    }
    if (count === 0) return;
    const what = `the pool "${pool.store().name}" was closed, and waited ${timeoutMs} ms in vain`;
    const advice = "Await the calls first, or close the pool with a longer timeout, or with { drain: false }.";
    throw new UnfinishedCallsError(count, what, advice);
  }

  // Returns false after the timeout. Polls, so that calls need no bookkeeping while the pool is open.
  async #waitUntil(
    pool: Closable,
    timeoutMs: number,
    isDone: (signal: AbortSignal) => boolean | Promise<boolean>,
  ): Promise<boolean> {
    if (this.#stopped !== undefined) return true;
    this.#isDraining = true;
    using _ = this.warnIfSlow(`Closing the pool "${pool.store().name}"`, () => this.#countUnfinished(pool));
    const { signal } = this.#stopping;
    const poll = async () => {
      while (!signal.aborted && !isUnusable(pool.store(), NO_REF) && !(await isDone(signal)))
        await pause(DRAIN_POLL_MS, signal);
      return true;
    };
    return await race(poll(), { timeoutMs, onTimeout: () => false, signal, onAbort: () => true });
  }

  async #isFinished(pool: Closable, signal: AbortSignal): Promise<boolean> {
    const { streams, abort } = this.#client;
    // An unread generator may hold a worker or a resource that other calls need. A reader may go on to another stream.
    if (streams.size > 0 && streams.read.length === 0) abort(streams.takePrivate().reverse());
    return await this.#hasNoWork(pool, signal);
  }

  async #hasNoWork(pool: Closable, signal: AbortSignal): Promise<boolean> {
    const isBusy = () => this.#pendingCount > 0 || this.#client.streams.read.length > 0;
    if (isBusy() || (await pool.countCalls(1, signal)) > 0) return false;
    return !isBusy() && !isDeliveringResults(pool.store());
  }

  async #countUnfinished(pool: Closable): Promise<number> {
    const patience = new AbortController();
    const counted = pool.countCalls(Number.MAX_SAFE_INTEGER, patience.signal);
    // Read these with the question: a call that is sent before the answer arrives is not in the host's count.
    const { streams, deferredCount } = this.#client;
    const ownCount = streams.read.length + deferredCount() + this.#waitingCount;
    await race(counted, { timeoutMs: CALL_COUNT_TIMEOUT_MS, onTimeout: () => patience.abort() });
    const count = (await counted) + ownCount;
    // A `map` may be waiting for its next item.
    return count || this.#pendingCount;
  }

  // Whenever this waits, its timer or its wait for the server keeps the process alive.
  readonly #holdUntilIdle = async (): Promise<void> => {
    const [pool, { signal }] = [this.#unreferenced!, this.#stopping];
    this.#isHolding = true;
    for (let isIdle = false; (!isIdle || this.#hasNewCalls) && !signal.aborted;) {
      this.#hasNewCalls = false;
      await pause(KEEP_ALIVE_POLL_MS, signal);
      if (this.#hasNewCalls || signal.aborted) continue;
      isIdle = pool.store().closed || (await this.#hasNoWork(pool, signal));
    }
    this.#isHolding = false;
  };

  #stop(pool: Closable): void | Promise<void> {
    this.#stopping.abort();
    this.unread.onStop();
    this.#stopped ??= { done: pool.stop() };
    return this.#stopped.done;
  }
}

/** Whether a get has yet to return results that exist: in the store, on disk or on another node. */
function isDeliveringResults(store: Store): boolean {
  const exists = (ref: ObjectRef) => {
    const origin = refsOf(store).originOf(ref);
    return !isPending(store, ref) || (origin !== undefined && !origin.isHere);
  };
  return attempt(() => gateOf(store).tryNow(() => attachmentOf(store).pendingReads.isReading(exists))) === true;
}
