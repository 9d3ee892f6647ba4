import { pause, race, whenAborted } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { timeouts } from "../../base/timeouts.ts";
import { BUFFER_THRESHOLD } from "../../object/object-encoder.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { nextTurn, now, startInterval, startUserTimeout } from "../../runtime/time/clock.ts";
import { maintenanceOf, refsOf, valuesOf } from "../../store/access.ts";
import { countAsWait } from "../../store/wait/thread-waits.ts";
import { bytesHere, errorIn, freeArguments, isPending, isUnfinished } from "../protocol/arguments.ts";
import { CallError, TaskCancelledError } from "../protocol/errors.ts";
import { requestedErrors } from "../protocol/failure.ts";
import { STORE_SHARE } from "../protocol/store-share.ts";
import { MAP_POLL_MS, MAP_SOURCE_CLOSE_MS } from "../timeouts.ts";
import { ChunkSink, type Items, isCollection, type MapPool, type SentChunk, sendChunks } from "./map-chunks.ts";
import { AHEAD_MS, MapWindow } from "./map-window.ts";

/** Validated options of a map. */
export interface MapSettings {
  readonly args: readonly unknown[];
  readonly chunk: number;
  readonly timeoutMs: number | undefined;
  readonly signal: AbortSignal | undefined;
  /** The caller keeps all results, so it gains nothing from an early one, and its source may be copied whole. */
  readonly isCollected: boolean;
  readonly isOrdered: boolean;
  readonly yieldsRefs: boolean;
  /** The items are refs that only this map has. */
  readonly ownsItems: boolean;
}

interface RunningChunk {
  readonly number: number;
  /** The position of its first item in the source. */
  readonly index: number;
  readonly count: number;
  readonly result: ObjectRef;
  /** The items that it owns, and their size. */
  readonly inputs: readonly ObjectRef[];
  readonly inputBytes: number;
}

export interface FinishedChunk {
  readonly number: number;
  readonly values: unknown[];
  readonly bytes: number;
}

/** The reason with which a map stops when its reader leaves, or has all results. */
const CLOSED = Symbol("closed");

/** Sends the items of a source as far ahead of its reader as `MapWindow` allows, and reads the results as they finish. */
export class MapStream {
  /** True if the caller's timeout or signal has stopped the map, which does not tolerate tasks that ignore that. */
  isAborted = false;
  /** Every wait of the caller goes through this. */
  readonly deliver: MapPool["deliver"];
  readonly #pool: MapPool;
  readonly #settings: MapSettings;
  readonly #stopped = new AbortController();
  readonly #cleanUp = new DisposableStack();
  readonly #window: MapWindow;
  readonly #sink: ChunkSink;
  /** Settles when the source has ended, or has been closed. */
  readonly #sent: Promise<void>;
  readonly #mayOvertake: boolean;
  readonly #running = new Set<RunningChunk>();
  /** Those among them that had pending items at the last check, with these items. */
  readonly #blocked = new Map<RunningChunk, readonly unknown[]>();
  /** Those that were submitted in this turn, and are not watched yet. */
  #unwatched: RunningChunk[] = [];
  /** In an ordered map, the chunks that have finished before an earlier one, by number. */
  readonly #early = new Map<number, FinishedChunk>();
  readonly #ready: FinishedChunk[] = [];
  readonly #counts = { submitted: 0, ordered: 0 };
  #viewBytesLeft: number;
  #hasAllItems = false;
  #hasThrown = false;
  /** Set while the source waits for room, and while the reader waits for a result. */
  #room: PromiseWithResolvers<void> | undefined;
  #more: PromiseWithResolvers<void> | undefined;
  /** Set while closing the pool waits for the reader. */
  #endReading: (() => void) | undefined;
  #readAt = 0;

  constructor(pool: MapPool, items: Items, settings: MapSettings) {
    const { chunk, timeoutMs, signal, isCollected } = settings;
    this.#pool = pool;
    this.deliver = pool.deliver;
    this.#settings = settings;
    this.#cleanUp.use(pool);
    const stats = pool.store.stats();
    const freeBytes = stats.capacity - stats.used;
    this.#viewBytesLeft = freeBytes * STORE_SHARE;
    this.#window = new MapWindow(pool, stats, !isCollected);
    // An iterator may start the work of each ref as it yields it, so pulling ahead of pending ones could fill the store.
    this.#mayOvertake = isCollection(items);
    this.#sink = new ChunkSink(pool, this.#stopped.signal, freeBytes, this.#add.bind(this));
    const onAbort = () => this.cancel("its signal was aborted", true);
    if (signal?.aborted) onAbort();
    else if (signal !== undefined) this.#cleanUp.defer(whenAborted(signal, onAbort));
    if (timeoutMs !== undefined && !this.isAborted) {
      const timer = startUserTimeout(() => this.cancel(`it took longer than ${timeoutMs} ms`, false), timeoutMs);
      this.#cleanUp.defer(() => timer.cancel());
    }
    this.#sent = Promise.try(sendChunks, items, chunk, this.#sink, isCollected);
    const onEnd = () => {
      this.#hasAllItems = true;
      this.#onChange();
    };
    this.#sent.then(onEnd, error => this.#stop(error));
  }

  /** Returns the next chunk if it is ready. */
  take(): FinishedChunk | undefined {
    const chunk = this.#ready.shift();
    this.#noteReader();
    if (chunk === undefined) return undefined;
    this.#window.resultBytes -= chunk.bytes;
    this.#onChange();
    return chunk;
  }

  /** Waits until `take` may have a chunk. Resolves to false at the end. @throws (rejects) the first failure, once */
  async waitForMore(): Promise<boolean> {
    const { signal } = this.#stopped;
    if (!signal.aborted) {
      this.#more ??= Promise.withResolvers();
      await this.#more.promise;
      this.#readAt = now();
      return true;
    }
    if (signal.reason === CLOSED || this.#hasThrown) return false;
    this.#hasThrown = true;
    if (!this.isAborted) await this.#awaitSource().catch(ignore);
    throw signal.reason;
  }

  /** Stops for a reader that leaves. @throws (rejects) what the source throws as it closes */
  async close(): Promise<void> {
    const wasRunning = !this.#stopped.signal.aborted;
    this.#hasThrown = true;
    this.#stop(CLOSED);
    this.#drop(this.#ready.splice(0));
    if (wasRunning) await this.#awaitSource();
  }

  /** Stops at once, and fails the reader. */
  cancel(why: string, isRequested: boolean): void {
    if (this.#stopped.signal.aborted) return;
    const { name: task } = this.#pool;
    const error = new TaskCancelledError(`map of task "${task}" was cancelled: ${why}`, { task, pid: 0 });
    if (isRequested) requestedErrors.add(error);
    this.isAborted = true;
    this.#stop(error);
    this.#drop(this.#ready.splice(0));
  }

  // A generator cannot close while it waits for its next item, which may never come.
  async #awaitSource(): Promise<void> {
    const closed = this.#sent.catch(ignore).then(() => this.#sink.closing);
    await race(closed, { timeoutMs: this.#sink.isPulling ? MAP_SOURCE_CLOSE_MS : Infinity });
  }

  #stop(reason: unknown): void {
    if (this.#stopped.signal.aborted) return;
    this.#stopped.abort(reason);
    // Cancel the newest call first. Cancelling the oldest would free a worker to start the next one.
    this.#cancelCalls([...this.#running].reverse());
    this.#drop(this.#early.values());
    for (const collection of [this.#running, this.#blocked, this.#early]) collection.clear();
    this.#sink.close();
    this.#cleanUp.dispose();
    this.#room?.reject(this.#stopped.signal.reason);
    this.#more?.resolve();
    this.#room = this.#more = undefined;
    this.#endReading?.();
  }

  #cancelCalls(chunks: readonly RunningChunk[]): void {
    const { store } = this.#pool;
    if (store.closed) return;
    const results = chunks.map(({ result }) => result);
    // This fails only if the store is unusable, which its other users find out too.
    attempt(() => {
      if (this.isAborted) this.#pool.abort(results);
      else for (const result of results) this.#pool.cancel(result);
      for (const result of results) if (!isPending(store, result)) result[Symbol.dispose]();
      for (const chunk of chunks) this.#releaseInputs(chunk);
    });
  }

  #drop(chunks: Iterable<FinishedChunk>): void {
    if (this.#settings.yieldsRefs) for (const { values } of chunks) (values[0] as ObjectRef)[Symbol.dispose]();
  }

  #releaseInputs({ inputs, inputBytes }: RunningChunk): void {
    const { store } = this.#pool;
    this.#window.inputBytes -= inputBytes;
    for (const input of inputs) {
      // The worker's own ref would last until its next garbage collection. A cluster may need the object for recomputing.
      if (!refsOf(store).isNode) freeArguments(store, input);
      input[Symbol.dispose]();
    }
  }

  // Closing the pool waits for a reader. One that has dropped its iterator never says so, but stops asking for results.
  #noteReader(): void {
    this.#readAt = now();
    if (this.#endReading !== undefined || this.#stopped.signal.aborted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const check = () => {
      if (this.#more === undefined && now() - this.#readAt > timeouts.idleReaderMs) this.#endReading?.();
      // The window also widens without a finished call, if a node joins or the store gets space.
      Promise.try(() => this.#onChange()).catch(error => this.#stop(error));
    };
    const timer = startInterval(check, MAP_POLL_MS.max).unref();
    this.#endReading = () => {
      this.#endReading = undefined;
      timer.cancel();
      resolve();
    };
    this.#pool.track(promise);
  }

  // Adds a submitted chunk. Returns a promise if the next one must wait.
  #add(result: ObjectRef, { items, index, bytes }: SentChunk): Promise<void> | undefined {
    const inputs = this.#settings.ownsItems ? (items as ObjectRef[]) : [];
    const inputBytes = inputs.reduce((sum, input) => sum + bytesHere(this.#pool.store, input), 0);
    const chunk = { number: this.#counts.submitted++, index, count: items.length, result, inputs, inputBytes };
    // The submission may have been waiting for space when the map stopped.
    if (this.#stopped.signal.aborted) this.#cancelCalls([chunk]);
    this.#stopped.signal.throwIfAborted();
    this.#running.add(chunk);
    this.#window.inputBytes += inputBytes;
    this.#window.argumentBytes = bytes;
    if (this.#mayOvertake && items.some(this.#isPending)) this.#blocked.set(chunk, items.filter(this.#isPending));
    if (this.#unwatched.push(chunk) === 1) this.#watchNew().catch(error => this.#stop(error));
    if (this.#admits(false)) return undefined;
    this.#room = Promise.withResolvers();
    return this.#room.promise;
  }

  readonly #isPending = (item: unknown): boolean => isRef(item) && isUnfinished(this.#pool.store, item);

  #admits(isPaused: boolean): boolean {
    for (const [chunk, items] of this.#blocked) if (!items.some(this.#isPending)) this.#blocked.delete(chunk);
    const [running, blocked] = [this.#running.size, this.#blocked.size];
    return this.#window.admits({ running, blocked, ready: this.#ready.length, early: this.#early.size }, isPaused);
  }

  #onChange(): void {
    if (this.#hasAllItems && this.#running.size === 0) this.#stop(CLOSED);
    if (this.#ready.length > 0) {
      this.#more?.resolve();
      this.#more = undefined;
    }
    if (this.#room === undefined || !this.#admits(true)) return;
    this.#room.resolve();
    this.#room = undefined;
  }

  // The chunks of each turn share a wait, so a new chunk never has to interrupt one.
  async #watchNew(): Promise<void> {
    await nextTurn();
    const chunks = new Map(this.#unwatched.splice(0).map(chunk => [chunk.result, chunk]));
    while (chunks.size > 0 && !this.#stopped.signal.aborted) {
      const finished = await this.#awaitSome([...chunks.keys()]);
      if (finished.length > 0) this.#window.onFinished(finished.length);
      for (const result of finished) {
        const chunk = chunks.get(result)!;
        chunks.delete(result);
        if (!this.#finishNow(chunk)) await this.#finishLater(chunk);
      }
      this.#onChange();
    }
  }

  async #awaitSome(results: ObjectRef[]): Promise<ObjectRef[]> {
    const { store } = this.#pool;
    const { signal } = this.#stopped;
    // Waiting for the result of another node would fetch it, although only the next stage needs it.
    if (this.#settings.yieldsRefs && refsOf(store).isNode) {
      for (let ms = MAP_POLL_MS.initial; results.every(this.#isPending) && !signal.aborted; ms *= 1.1) {
        // Unlike a wait, a poll would not notice that the server has died.
        if (ms > MAP_POLL_MS.max) maintenanceOf(store).reap();
        await countAsWait(pause(Math.min(ms, MAP_POLL_MS.max), signal));
      }
      return results.filter(result => !this.#isPending(result));
    }
    const batchSize = Math.min(results.length, this.#window.batchSize);
    if (batchSize > 1) await store.wait([results[batchSize - 1]!], { signal, timeout: AHEAD_MS });
    return (await store.wait(results, { signal, count: 1 })).ready;
  }

  // Returns false if the result needs an asynchronous read, which also reports any error.
  #finishNow(chunk: RunningChunk): boolean {
    const { store } = this.#pool;
    const { result } = chunk;
    if (this.#settings.yieldsRefs) {
      const isValue = isPending(store, result) || (store.contains(result) && errorIn(store, result) === undefined);
      if (isValue) this.#finish(chunk, result, bytesHere(store, result));
      return isValue;
    }
    const small = attempt(() => valuesOf(store).resolver.peekSmall(result));
    if (small !== undefined) this.#finish(chunk, small.value, 0);
    return small !== undefined;
  }

  async #finishLater(chunk: RunningChunk): Promise<void> {
    const { store } = this.#pool;
    const { result } = chunk;
    const bytes = bytesHere(store, result);
    // The reader may keep its results. Once the share for views is spent they are copies, so that the store cannot fill.
    if (bytes >= BUFFER_THRESHOLD) this.#viewBytesLeft -= bytes;
    const isCopied = bytes >= BUFFER_THRESHOLD && this.#viewBytesLeft < 0;
    try {
      const copy = isCopied ? attempt(() => valuesOf(store).resolver.copyOf(result)) : undefined;
      const value = copy ?? (await store.get(result, { signal: this.#stopped.signal }));
      this.#finish(chunk, this.#settings.yieldsRefs ? result : value, bytes);
    } catch (error) {
      // The worker knows only the position within the chunk.
      throw error instanceof CallError ? Object.assign(error, { index: chunk.index + (error.index ?? 0) }) : error;
    }
  }

  #finish(chunk: RunningChunk, value: unknown, bytes: number): void {
    if (!this.#running.delete(chunk)) return;
    this.#blocked.delete(chunk);
    if (!this.#settings.yieldsRefs) chunk.result[Symbol.dispose]();
    this.#releaseInputs(chunk);
    this.#window.onResult(bytes);
    const finished = { number: chunk.number, values: chunk.count === 1 ? [value] : (value as unknown[]), bytes };
    if (!this.#settings.isOrdered) return void this.#ready.push(finished);
    this.#early.set(chunk.number, finished);
    for (const counts = this.#counts; this.#early.has(counts.ordered); this.#early.delete(counts.ordered++))
      this.#ready.push(this.#early.get(counts.ordered)!);
  }
}
