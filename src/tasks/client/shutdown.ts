import { checkOptions, isOptions, showValue, warnOnce } from "../../base/arguments.ts";
import { pause, race } from "../../base/async/race.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import type { Duration } from "../../base/units/duration.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { inEmptyContext } from "../../runtime/context/empty-context.ts";
import type { Store } from "../../store/store.ts";
import { timeoutOf } from "../../store/wait/wait-options.ts";
import { DRAIN_POLL_MS, KEEP_ALIVE_POLL_MS } from "../timeouts.ts";
import { taskContext } from "./context.ts";
import { UnreadFailures } from "./unread-failures.ts";

/** Options for `pool.close`. */
export interface CloseOptions {
  /**
   * Refuses new calls, and waits for those that were already made, with their subtasks. The store then stays open, so
   * that you can read the results. Default: false.
   */
  drain?: boolean;
  /**
   * With `drain`, how long to wait before the unfinished tasks are cancelled: milliseconds, or a string like `"30s"`.
   * Default: no limit.
   */
  timeout?: Duration;
  /** @deprecated Use `timeout`. */
  timeoutMs?: Duration;
}

const OPTION_NAMES = new OptionNames<CloseOptions>("close", { drain: 1, timeout: "or Ms" });

/** What differs between the kinds of pool. */
export interface Closable {
  store(): Store;
  /** Whether the host has finished all of this pool's work. */
  isIdle(signal: AbortSignal): boolean | Promise<boolean>;
  /** Cancels the remaining work, and leaves the store open. */
  stop(hasDrained: boolean): void | Promise<void>;
}

/** Closes a pool, at once or after its work has finished. */
export class Shutdown {
  readonly unread = new UnreadFailures();
  /** The number of calls that were accepted, but may still hand work to the host. */
  #pendingCount = 0;
  /** Exists from the start of a drain. Aborted at its end. */
  #drain: AbortController | undefined;
  #stopped: { readonly done: void | Promise<void> } | undefined;
  #isClosed = false;
  readonly #stopping = new AbortController();
  /** Set if nothing but `#holdUntilIdle` keeps the process alive for the pool. */
  #unreferenced: Closable | undefined;
  #isHolding = false;
  #hasNewCalls = false;

  /** From each call on, keeps the process alive for as long as a drain would wait. */
  keepAliveWhileBusy(pool: Closable): void {
    this.#unreferenced = pool;
  }

  /** Begins every call. Tasks that run in this process may still submit subtasks. @throws InvalidArgumentError during a drain */
  checkAccepts(pool: { readonly store: Store }): void {
    this.#hasNewCalls = true;
    if (this.#unreferenced !== undefined && !this.#isHolding) void inEmptyContext(this.#holdUntilIdle);
    if (this.#drain === undefined || this.#stopped !== undefined || taskContext() !== undefined) return;
    const advice = "stop the code that makes calls before you close the pool";
    throw new InvalidArgumentError("the pool is closing", { store: pool.store.name }, advice);
  }

  /** Makes a drain wait for `work`, which the host does not know of yet. */
  async track<T>(work: Promise<T>): Promise<T> {
    this.#pendingCount++;
    try {
      return await work;
    } finally {
      this.#pendingCount--;
    }
  }

  async close(pool: Closable, options: CloseOptions | undefined): Promise<void> {
    const timeoutMs = drainTimeoutOf(options);
    if (timeoutMs !== undefined) {
      if (this.#stopped === undefined) await this.#waitUntilIdle(pool, timeoutMs);
      return await this.#stop(pool);
    }
    if (this.#isClosed) return;
    this.#isClosed = true;
    try {
      const stopped = this.#stop(pool);
      if (stopped !== undefined) await stopped;
    } finally {
      this.unread.close();
      pool.store().close();
    }
  }

  // Polls, so that calls need no bookkeeping while the pool is open.
  async #waitUntilIdle(pool: Closable, timeoutMs: number): Promise<void> {
    this.#drain ??= new AbortController();
    const { signal } = this.#drain;
    const poll = async () => {
      while (!signal.aborted && !pool.store().closed) {
        if (this.#pendingCount === 0 && (await pool.isIdle(signal))) return;
        await pause(DRAIN_POLL_MS, signal);
      }
    };
    await race(poll(), { timeoutMs, signal, onAbort: ignore });
  }

  // Whenever this waits, its timer or its wait for the server keeps the process alive.
  readonly #holdUntilIdle = async (): Promise<void> => {
    const [pool, { signal }] = [this.#unreferenced!, this.#stopping];
    this.#isHolding = true;
    for (let isIdle = false; (!isIdle || this.#hasNewCalls) && !signal.aborted; ) {
      this.#hasNewCalls = false;
      await pause(KEEP_ALIVE_POLL_MS, signal);
      if (this.#hasNewCalls || signal.aborted) continue;
      isIdle = pool.store().closed || (this.#pendingCount === 0 && (await pool.isIdle(signal)));
    }
    this.#isHolding = false;
  };

  #stop(pool: Closable): void | Promise<void> {
    this.#stopping.abort();
    this.#drain?.abort();
    this.unread.onStop();
    this.#stopped ??= { done: pool.stop(!this.#isClosed) };
    return this.#stopped.done;
  }
}

/** Returns undefined if the pool closes without a drain. @throws InvalidArgumentError */
function drainTimeoutOf(options: CloseOptions | undefined): number | undefined {
  checkOptions(options, "{ drain: true }", OPTION_NAMES);
  if (!isOptions(options)) return undefined;
  const { drain = false, timeout, timeoutMs = timeout } = options;
  if (typeof drain !== "boolean")
    throw new InvalidArgumentError(`drain is ${showValue(drain)}`, {}, "use true or false, and timeout for a limit");
  if (drain) return timeoutOf(options);
  if (timeoutMs !== undefined && options.drain === undefined)
    warnOnce(
      "close.timeout",
      () => "pool.close ignores the timeout without drain: true, and cancels unfinished tasks.",
    );
  return undefined;
}
