import { checkInteger, checkOptionsStrict, showValue } from "../../base/arguments.ts";
import { now } from "../../base/clock.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { BUFFER_THRESHOLD } from "../../object/object-codec.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { type ChunkSink, type Items, sendChunks } from "./map-chunks.ts";
import { isGenerator, type Task } from "./task.ts";

/**
 * Options of `map`.
 *
 * @example `const options: MapOptions = { chunk: 16 };`
 */
export interface MapOptions {
  /** Items per task. Default: 1. */
  chunk?: number;
}

const MAP_OPTION_NAMES = new OptionNames<MapOptions>("map", { chunk: 1 });

/** Bounds on the chunks in flight per worker. Within them, `map` aims to keep `AHEAD_MS` of work queued. */
const MIN_AHEAD = 2;
const MAX_AHEAD = 64;
const AHEAD_MS = 10;
/** Upper estimate of how fast tasks write results. Used to queue no more work than the store has room for. */
const BYTES_PER_MS = 2 ** 26;
/** The weight of the newest sample in the moving average of the time per chunk. */
const SMOOTHING = 0.1;

/** The pool operations that `map` needs. */
export interface MapPool {
  readonly store: Store;
  /** The number of workers across all nodes. */
  workers(): number;
  /** Builds the argument list to store for these items. */
  listOf(items: readonly unknown[]): readonly unknown[];
  /** Submits a chunk. `list` comes from `listOf`, or is a snapshot of it. Returns a promise only if it must wait. */
  submit(items: readonly unknown[], list: unknown): ObjectRef | Promise<ObjectRef>;
  cancel(result: ObjectRef): void;
}

/** See `PoolClient.map`. */
export async function runMap(pool: MapPool, items: Items, chunkSize: number): Promise<unknown[]> {
  const { store } = pool;
  const results: unknown[] = [];
  const running: ObjectRef[] = [];
  const { capacity, used } = store.stats();
  const aheadMs = Math.min(AHEAD_MS, (capacity - used) / BYTES_PER_MS);
  let last = now();
  let meanMs = AHEAD_MS;
  const reader = new ResultReader(store, capacity - used);
  const readNext = async () => {
    for (const result of (await reader.read(running.shift()!)) as unknown[]) results.push(result);
    const time = now();
    meanMs += (time - last - meanMs) * SMOOTHING;
    last = time;
  };
  const isBusy = () => {
    const workers = Math.max(1, pool.workers());
    return running.length >= Math.min(workers * MAX_AHEAD, Math.max(workers * MIN_AHEAD, aheadMs / meanMs));
  };
  const catchUp = async () => {
    while (isBusy()) await readNext();
  };
  const track = (result: ObjectRef) => {
    running.push(result);
    return isBusy() ? catchUp() : undefined;
  };
  const sink: ChunkSink = {
    preserve: item => store.internals.codec.preserve(item),
    snapshot: chunk => store.internals.codec.snapshot(pool.listOf(chunk)),
    send(chunk, snapshot) {
      const result = pool.submit(chunk, snapshot ?? pool.listOf(chunk));
      return result instanceof Promise ? result.then(track) : track(result);
    },
  };
  try {
    await sendChunks(items, chunkSize, sink);
    while (running.length > 0) await readNext();
    return results;
  } finally {
    // Cancel the newest task first. Cancelling the oldest would free a worker to start the next one.
    while (running.length > 0 && !store.closed) pool.cancel(running.pop()!);
  }
}

/** Validates the arguments of `map` and returns the chunk size. @throws InvalidArgumentError */
export function checkMap(task: unknown, items: unknown, options: MapOptions | undefined): number {
  if (typeof (task as Task | undefined)?.run !== "function")
    throw new InvalidArgumentError(`map needs a task, but got ${showValue(task)}`, {}, "define one with task()");
  if (isGenerator((task as Task).run))
    throw new InvalidArgumentError(
      `map cannot run the generator "${(task as Task).name}"`,
      {},
      "submit it for each item, or return an array",
    );
  const list = items as Partial<Iterable<unknown> & AsyncIterable<unknown>> | undefined;
  if (typeof (list?.[Symbol.asyncIterator] ?? list?.[Symbol.iterator]) !== "function")
    throw new InvalidArgumentError(`the items are ${showValue(items)}`, {}, "pass an array or another iterable");
  checkOptionsStrict(options, "{ chunk: 16 }", MAP_OPTION_NAMES);
  const chunk = options?.chunk ?? 1;
  return chunk === Infinity ? chunk : checkInteger(chunk, "chunk", 1);
}

/** The fraction of free store space that zero-copy results may hold. */
const VIEW_SHARE = 0.25;

/** Reads the results of a `map`: zero-copy until a byte budget is spent, then as copies, so the store cannot fill. */
class ResultReader {
  readonly #store: Store;
  #viewBytesLeft: number;

  constructor(store: Store, freeBytes: number) {
    this.#store = store;
    this.#viewBytesLeft = freeBytes * VIEW_SHARE;
  }

  /** Reads a result and disposes its ref. @throws (rejects) the errors of `Store.get` */
  async read(ref: ObjectRef): Promise<unknown> {
    using result = ref;
    const store = this.#store;
    if (!store.contains(result)) await store.wait([result]);
    const bytes = store.internals.server.objectInfo(result)?.bytes ?? 0;
    if (bytes >= BUFFER_THRESHOLD) this.#viewBytesLeft -= bytes;
    return bytes >= BUFFER_THRESHOLD && this.#viewBytesLeft < 0
      ? store.internals.copyOf(result)
      : await store.get(result);
  }
}
