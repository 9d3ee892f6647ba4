import { checkInteger, checkOptions, showValue } from "../../base/arguments.ts";
import { race, whenAborted } from "../../base/async/race.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import type { Duration } from "../../base/units/duration.ts";
import { BUFFER_THRESHOLD } from "../../object/object-encoder.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import { coalesced, now, startUserTimeout } from "../../runtime/time/clock.ts";
import { inspectorOf, refsOf, valuesOf } from "../../store/access.ts";
import type { WaitOptions } from "../../store/wait/wait-options.ts";
import { isPending } from "../protocol/arguments.ts";
import { TaskCancelledError } from "../protocol/errors.ts";
import { requestedErrors } from "../protocol/failure.ts";
import { STORE_SHARE } from "../protocol/store-share.ts";
import { MAP_POLL_MS } from "../timeouts.ts";
import { ChunkSink, type Items, isCollection, type MapPool, sendChunks } from "./map-chunks.ts";
import { checkSignal, normalizeTimeout } from "./submit-options.ts";

/** Options of `map`. */
export interface MapOptions {
  /** Items per task. A task reads its items as one value, so they share the objects they have in common. Default: 1. */
  chunk?: number;
  /**
   * Cancels the whole `map` after this many milliseconds, or after a time like `"1m"`. For each task, use `task.with`.
   * Default: no timeout.
   */
  timeout?: Duration;
  /** Aborting this signal cancels the `map`. Default: none. */
  signal?: AbortSignal;
}

/** Validated `MapOptions`. */
interface MapSettings {
  readonly args: readonly unknown[];
  readonly chunk: number;
  readonly timeoutMs: number | undefined;
  readonly signal: AbortSignal | undefined;
}

export type AllMapOptions = MapOptions & { args?: readonly unknown[] };

const MAP_OPTION_NAMES = new OptionNames<AllMapOptions>("map", { args: 1, chunk: 1, timeout: 1, signal: 1 });

/** Bounds on the chunks in flight per worker. Within them, `map` aims to keep `AHEAD_MS` of work queued. */
const MIN_AHEAD = 2;
const MAX_AHEAD = 64;
const AHEAD_MS = 10;
/** Upper estimate of how fast tasks write results. Used to queue no more work than the store has room for. */
const BYTES_PER_MS = 2 ** 26;
/** The weight of the newest sample in the moving average of the time per chunk. */
const SMOOTHING = 0.1;

/** See `PoolClient.map`. `task` names the task in errors. */
export async function runMap(pool: MapPool, task: string, items: Items, settings: MapSettings): Promise<unknown[]> {
  const { chunk: chunkSize, timeoutMs, signal } = settings;
  const stopped = new AbortController();
  const { capacity, used } = pool.store.stats();
  const chunks = new RunningChunks(pool, stopped, capacity - used);
  // An iterator may start the work of each ref as it yields it, so pulling ahead of pending ones could fill the store.
  const mayOvertake = isCollection(items);
  const sink = new ChunkSink(pool, stopped.signal, capacity - used, (result, chunk) =>
    chunks.add(result, mayOvertake ? chunk : []),
  );
  const cancel = (why: string) => {
    chunks.isAborted = true;
    stopped.abort(new TaskCancelledError(`map of task "${task}" was cancelled: ${why}`, { task, pid: 0 }));
    if (signal?.aborted) requestedErrors.add(stopped.signal.reason);
  };
  const onAbort = () => cancel("its signal was aborted");
  if (signal?.aborted) onAbort();
  stopped.signal.throwIfAborted();
  const forgetSignal = signal && whenAborted(signal, onAbort);
  const timer =
    timeoutMs === undefined
      ? undefined
      : startUserTimeout(() => cancel(`it took longer than ${timeoutMs} ms`), timeoutMs);
  try {
    const results = sendChunks(items, chunkSize, sink).then(() => chunks.results());
    return await race(results, { signal: stopped.signal });
  } finally {
    timer?.cancel();
    forgetSignal?.();
    chunks.close();
    sink.close();
  }
}

/** Validates the items and options of `map`. `bound` is the signal of `task.with`. @throws InvalidArgumentError */
export function checkMap(
  items: unknown,
  options: AllMapOptions | undefined,
  bound: AbortSignal | undefined,
): MapSettings {
  const list = items as Partial<Iterable<unknown> & AsyncIterable<unknown>> | undefined;
  if (typeof (list?.[Symbol.asyncIterator] ?? list?.[Symbol.iterator]) !== "function")
    throw new InvalidArgumentError(`the items are ${showValue(items)}`, {}, "pass an array or another iterable");
  checkOptions(options, "{ chunk: 16 }", MAP_OPTION_NAMES);
  const chunk = options?.chunk ?? 1;
  if (chunk !== Infinity) checkInteger(chunk, "chunk", 1);
  for (const signal of [bound, options?.signal]) checkSignal(signal);
  const args = options?.args ?? [];
  if (!Array.isArray(args))
    throw new InvalidArgumentError("args is not an array", {}, "write { args: [first, second] }");
  const signal = bound && options?.signal ? AbortSignal.any([bound, options.signal]) : (bound ?? options?.signal);
  return { args, chunk, timeoutMs: normalizeTimeout(options), signal };
}

/** The submitted chunks of a `map`. Results are read in the order they finish, so a slow chunk holds up no others. */
class RunningChunks {
  readonly #pool: MapPool;
  readonly #stopped: AbortController;
  /** The unread results, with the index of each chunk. */
  readonly #running = new Map<ObjectRef, number>();
  /** Those among them that had pending items at the last check, with these items. They occupy no worker. */
  readonly #blocked = new Map<ObjectRef, readonly unknown[]>();
  readonly #results: unknown[][] = [];
  readonly #aheadMs: number;
  #viewBytesLeft: number;
  #meanMs = AHEAD_MS;
  #lastReadAt = now();
  #isReading = false;
  /** The read that the timer has started, if any. */
  #polling: Promise<unknown> | undefined;
  #isClosed = false;
  /** True if the caller's timeout or signal has stopped the `map`, which does not tolerate tasks that ignore that. */
  isAborted = false;

  /** `stopped` is aborted with a failure that is found while the caller is not waiting here. */
  constructor(pool: MapPool, stopped: AbortController, freeBytes: number) {
    this.#pool = pool;
    this.#stopped = stopped;
    this.#viewBytesLeft = freeBytes * STORE_SHARE;
    this.#aheadMs = Math.min(AHEAD_MS, freeBytes / BYTES_PER_MS);
  }

  /** Adds a submitted chunk, which others may overtake while one of `items` is pending. Returns a promise if the next must wait. */
  add(result: ObjectRef, items: readonly unknown[]): Promise<void> | undefined {
    this.#running.set(result, this.#results.push([]) - 1);
    if (items.some(this.#isPending)) this.#blocked.set(result, items.filter(this.#isPending));
    // The submission may have been waiting for space when the `map` stopped.
    if (this.#isClosed) return void this.close();
    this.#pollLater();
    return this.#isBusy() ? this.#readWhile(() => this.#isBusy()) : undefined;
  }

  /** Waits for all chunks and returns their results in order. */
  async results(): Promise<unknown[]> {
    await this.#readWhile(() => this.#running.size > 0);
    return this.#results.flat();
  }

  /** Cancels the unfinished chunks. */
  close(): void {
    this.#isClosed = true;
    // Cancel the newest task first. Cancelling the oldest would free a worker to start the next one.
    const results = [...this.#running.keys()].reverse();
    this.#running.clear();
    this.#blocked.clear();
    if (this.#pool.store.closed) return;
    if (this.isAborted) this.#pool.abort(results);
    else for (const result of results) this.#pool.cancel(result);
  }

  get #workers(): number {
    return Math.max(1, this.#pool.workers());
  }

  #isBusy(): boolean {
    const workers = this.#workers;
    if (this.#running.size >= workers * MAX_AHEAD) return true;
    for (const [result, items] of this.#blocked) if (!items.some(this.#isPending)) this.#blocked.delete(result);
    return this.#running.size - this.#blocked.size >= Math.max(workers * MIN_AHEAD, this.#aheadMs / this.#meanMs);
  }

  readonly #isPending = (item: unknown): boolean => {
    if (!isRef(item) || !isPending(this.#pool.store, item)) return false;
    // An object of another node is pending here although it exists.
    const refs = refsOf(this.#pool.store);
    return !refs.isNode || refs.originOf(item) === undefined;
  };

  async #readWhile(isNeeded: () => boolean): Promise<void> {
    this.#isReading = true;
    if (this.#polling !== undefined) await this.#polling;
    const { signal } = this.#stopped;
    while (isNeeded()) {
      // If chunks are short, sleep until about half are done. A wake-up for each would take CPU time from the workers.
      if (this.#running.size - this.#blocked.size > this.#workers * MIN_AHEAD) {
        const ready = [...this.#running.keys()].filter(result => !this.#blocked.has(result));
        await this.#pool.store.wait([ready[ready.length >> 1]!], { signal, timeout: AHEAD_MS });
      }
      await this.#readReady({ signal });
    }
    this.#isReading = false;
  }

  // Finds failures and frees results while the source has no next item, or the next chunk waits for space.
  readonly #pollLater = coalesced(() => {
    if (this.#running.size === 0) return;
    this.#pollLater();
    if (this.#isReading) return;
    this.#polling ??= this.#readReady({ timeout: 0 })
      .catch(error => this.#stopped.abort(error))
      .finally(() => (this.#polling = undefined));
  }, MAP_POLL_MS);

  // Waits until at least one chunk has finished, and reads all that have.
  async #readReady(options: WaitOptions): Promise<void> {
    const { ready } = await this.#pool.store.wait([...this.#running.keys()], { ...options, count: 1 });
    for (const result of ready) {
      const index = this.#running.get(result);
      if (index === undefined) return;
      this.#running.delete(result);
      this.#blocked.delete(result);
      this.#results[index] = (await this.#read(result)) as unknown[];
      const time = now();
      this.#meanMs += (time - this.#lastReadAt - this.#meanMs) * SMOOTHING;
      this.#lastReadAt = time;
    }
  }

  // Reads a result and disposes its ref. Once the share for views is spent it copies, so that the store cannot fill.
  async #read(ref: ObjectRef): Promise<unknown> {
    using result = ref;
    const { store } = this.#pool;
    if (!store.contains(result)) await store.wait([result]);
    const small = valuesOf(store).resolver.peekSmall(result);
    if (small !== undefined) return small.value;
    const bytes = inspectorOf(store).objectInfo(result)?.bytes ?? 0;
    if (bytes >= BUFFER_THRESHOLD) this.#viewBytesLeft -= bytes;
    return bytes >= BUFFER_THRESHOLD && this.#viewBytesLeft < 0
      ? valuesOf(store).resolver.copyOf(result)
      : await store.get(result);
  }
}
