import { AsyncLocalStorage } from "node:async_hooks";
import { race, whenAborted } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { timeouts } from "../../base/timeouts.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { now, startInterval, startUserTimeout } from "../../runtime/time/clock.ts";
import { maintenanceOf, refsOf } from "../../store/access.ts";
import { isUnfinished } from "../protocol/arguments.ts";
import { TaskCancelledError } from "../protocol/errors.ts";
import { requestedErrors } from "../protocol/failure.ts";
import { STORE_SHARE } from "../protocol/store-share.ts";
import { MAP_POLL_MS, MAP_SOURCE_CLOSE_MS } from "../timeouts.ts";
import { type Item, MapCall, type MapJob, type Output } from "./map-call.ts";
import type { ItemCapture } from "./map-capture.ts";
import { MapFeeder } from "./map-feeder.ts";
import type { MapPool, MapSettings } from "./map-pool.ts";
import { MapQueue } from "./map-queue.ts";
import type { Source, Step } from "./map-source.ts";
import { MapWindow } from "./map-window.ts";

/** Values of `lastKept` with which `#end` cancels all calls, or none. */
const [NONE, ALL] = [-1, Infinity];

const errorStep = (value: unknown, ack?: Step["ack"]): Step => ({ value, isError: true, ack });

/**
 * Sends the items of a source as far ahead of its reader as `MapWindow` allows. It is a source itself, for the next stage.
 *
 * Whatever stops a map, it ends in one way: `#end` cuts off the calls after some position, and the reader gets the results
 * up to there, followed by the error if there is one.
 */
export class MapStream implements Source {
  readonly ownsRefs: boolean;
  readonly #settings: MapSettings;
  readonly #source: Source;
  readonly #queue: MapQueue;
  #start: (() => void) | undefined;
  #job: MapJob | undefined;
  #feeder: MapFeeder | undefined;
  #callCount = 0;
  #lastRun: Promise<unknown> | undefined;
  /** Set once no further call will be added. */
  #ending: { error: Step | undefined } | undefined;
  /** Disposed of once no call runs any more. */
  readonly #cleanUp = new DisposableStack();
  /** Aborted once the reader will get no further results. */
  readonly #discarded = new AbortController();
  #closed: Promise<unknown> | undefined;
  #isPulling = false;
  /** These resume the source and the paused calls when there is room, and the reader when there is a result. */
  #onRoom: (() => void) | undefined;
  readonly #paused = new Map<MapCall, () => void>();
  #onOutput: (() => void) | undefined;
  /** Set while a read waits. Later ones wait behind it, so that they settle in order. */
  #reading: Promise<unknown> | undefined;
  /** Set while closing the pool waits for the reader. */
  #endReading: (() => void) | undefined;
  #readAt = 0;

  /** `connect` is called at the first read. `holds` is disposed of once the calls have ended. */
  constructor(
    settings: MapSettings,
    open: (captureOf: () => ItemCapture) => Source,
    connect: () => MapPool,
    holds?: () => Disposable,
  ) {
    this.ownsRefs = settings.yieldsRefs;
    this.#settings = settings;
    this.#queue = new MapQueue(settings);
    this.#source = open(() => this.#feeder!.capture);
    this.#cleanUp.use(holds?.());
    // The calls belong to the caller's context, wherever the loop is.
    this.#start = AsyncLocalStorage.bind(() => void this.#feed(connect));
    const { signal } = settings;
    const onAbort = () => this.#abort("its signal was aborted", signal);
    if (signal?.aborted) onAbort();
    else if (signal !== undefined) whenAborted(this.#discarded.signal, whenAborted(signal, onAbort));
  }

  /** Returns the next `Output`, or the error that ends the map. Never rejects. */
  read(): Step | undefined | Promise<Step | undefined> {
    this.#start?.();
    this.#noteReader();
    const next = this.#queue.peek();
    if (this.#reading === undefined && next !== undefined && !next.isError) return this.#take();
    const read = this.#reading?.then(() => this.#readLater()) ?? this.#readLater();
    this.#reading = read;
    void read.then(() => {
      if (this.#reading === read) this.#reading = undefined;
    });
    return read;
  }

  async #readLater(): Promise<Step | undefined> {
    while (this.#ending === undefined || this.#queue.held > 0) {
      const output = this.#queue.peek() && this.#take();
      if (output === undefined) await new Promise<void>(resolve => (this.#onOutput = resolve));
      else if (output.failed === undefined) return output;
      else await this.#skip(output, output.failed);
      this.#readAt = now();
    }
    const { error } = this.#ending;
    this.#ending.error = undefined;
    if (error !== undefined) this.#job?.pool.noteFailure(error.value);
    return error;
  }

  #take(): Output {
    const output = this.#queue.take();
    this.#onChange();
    return output;
  }

  async #skip({ value: error, ack }: Output, { value, holds }: Item): Promise<void> {
    using _ = holds;
    const { signal } = this.#discarded;
    try {
      await race(this.#settings.onError!(error as never, value as never), { signal });
      ack?.();
    } catch (thrown) {
      if (!signal.aborted) this.#discard(errorStep(thrown, ack));
    }
  }

  halt(): void {
    this.#discard(undefined);
  }

  /** Stops the map, and closes its source. @throws (rejects) what the source throws as it closes, once */
  close(): Promise<unknown> {
    this.#discard(undefined);
    return this.#closed?.catch(ignore) ?? this.#closeSource();
  }

  isStalled(): boolean {
    return this.#queue.held === 0 && this.#source.isStalled?.() === true;
  }

  #closeSource(): Promise<unknown> {
    const closed = Promise.try(() => this.#source.close());
    // A generator cannot close while it waits for its next item, which may never come.
    this.#closed = race(closed, { timeoutMs: this.#isPulling ? MAP_SOURCE_CLOSE_MS : Infinity });
    return this.#closed;
  }

  #abort(why: string, signal?: AbortSignal): void {
    const { name: task } = this.#settings;
    const message = `map of task "${task}" was cancelled: ${why}`;
    const error = new TaskCancelledError(message, { task, pid: 0 }, signal?.reason);
    if (signal !== undefined) requestedErrors.add(error);
    this.#discard(errorStep(error), true);
    this.#closeSource().catch(ignore);
    // The reader gets this error without waiting for the source.
    this.#closed = Promise.resolve();
  }

  // Ends the map at once, without the results that the reader has not taken.
  #discard(error: Step | undefined, isForced = false): void {
    this.#discarded.abort();
    this.#queue.clear();
    this.#end(error, NONE, isForced);
  }

  /** `isForced`: the workers of tasks that ignore their cancellation are killed. */
  #end(error: Step | undefined, lastKept: number, isForced = false): void {
    this.#ending = { error };
    this.#start = undefined;
    const [pool, results] = [this.#job?.pool, this.#queue.cutAfter(lastKept)];
    // This fails only if the store is unusable, which its other users find out too.
    if (pool?.store.closed === false && results.length > 0) attempt(() => pool.cancel(results, isForced));
    this.#feeder?.drop();
    this.#source.halt?.();
    this.#onChange();
  }

  async #feed(connect: () => MapPool): Promise<void> {
    this.#start = undefined;
    const source = this.#source;
    let error: Step | undefined;
    try {
      const feeder = this.#connect(connect());
      while (this.#ending === undefined) {
        if (!this.#admits(false)) {
          feeder.beforeWait(false);
          await new Promise<void>(resolve => (this.#onRoom = resolve));
          continue;
        }
        let step = source.read();
        if (step instanceof Promise) {
          feeder.beforeWait(true);
          this.#isPulling = true;
          step = await step;
          this.#isPulling = false;
        }
        if (step?.isError) error = step;
        if (step === undefined || step.isError) break;
        if (this.#ending === undefined) feeder.add(step);
        else feeder.drop(step);
      }
    } catch (thrown) {
      this.#isPulling = false;
      error = errorStep(thrown);
    }
    if (this.#ending === undefined) this.#feeder?.flush();
    if (this.#ending === undefined) this.#end(error, error && this.#settings.isCollected ? NONE : ALL);
  }

  #connect(pool: MapPool): MapFeeder {
    const settings = this.#settings;
    const { timeoutMs } = settings;
    const stopped = new AbortController();
    this.#cleanUp.use(pool);
    this.#cleanUp.defer(() => stopped.abort());
    const stats = pool.store.stats();
    const freeBytes = stats.capacity - stats.used;
    this.#job = {
      pool,
      settings,
      window: new MapWindow(pool, this.#queue, stats, !settings.isCollected),
      stopped: stopped.signal,
      controller: new AbortController(),
      viewBytesLeft: freeBytes * STORE_SHARE,
      emit: output => {
        this.#queue.emit(output);
        this.#wakeReader();
      },
      roomFor: call => (this.#mayGoOn(call) ? undefined : new Promise(resolve => this.#paused.set(call, resolve))),
      fail: (call, error) => {
        // In this order, or the results of the next call would be due.
        this.#end(error, settings.isOrdered ? call.number : NONE);
        this.#finish(call);
      },
    };
    if (timeoutMs !== undefined) {
      const timer = startUserTimeout(() => this.#abort(`it took longer than ${timeoutMs} ms`), timeoutMs);
      this.#cleanUp.defer(() => timer.cancel());
    }
    this.#feeder = new MapFeeder(this.#job, this.#source, freeBytes, (items, run) => this.#add(items, run));
    return this.#feeder;
  }

  #add(items: readonly Item[], run: (call: MapCall) => Promise<unknown>): void {
    const call = new MapCall(this.#job!, this.#callCount++, items);
    if (this.#ending !== undefined) return void call.release();
    this.#queue.add(call);
    // An iterator may start the work of each ref as it yields it, so pulling ahead of pending ones could fill the store.
    if (this.#settings.isCollection && this.#isBlocked(call)) this.#queue.blocked.add(call);
    const ran = this.#lastRun === undefined ? run(call) : this.#runAfter(this.#lastRun, call, run);
    const finished = ran.catch(error => call.fail(items[0]!, error)).then(this.#finish.bind(this, call));
    if (this.#feeder!.isSequential) this.#lastRun = finished;
  }

  async #runAfter(last: Promise<unknown>, call: MapCall, run: (call: MapCall) => Promise<unknown>): Promise<void> {
    await last;
    if (call.state === "running") await run(call);
  }

  #finish(call: MapCall): void {
    call.release();
    if (call.state !== "running") return;
    this.#job!.window.onFinished(call.bytes);
    this.#queue.finish(call);
    this.#onChange();
  }

  #isBlocked({ items }: MapCall): boolean {
    return items[0]!.refs.some(ref => isUnfinished(this.#job!.pool.store, ref));
  }

  #admits(isPaused: boolean): boolean {
    const { blocked } = this.#queue;
    if (blocked.size > 0) for (const call of blocked) if (!this.#isBlocked(call)) blocked.delete(call);
    return this.#job!.window.admits(isPaused);
  }

  // The call that the reader waits for goes on even without room, which the later ones may have used up.
  #mayGoOn(call: MapCall): boolean {
    return call.state !== "running" || this.#job!.window.hasRoom || (call.unread === 0 && this.#queue.isDue(call));
  }

  #wakeReader(): void {
    if (this.#queue.peek() === undefined && (this.#ending === undefined || this.#queue.held > 0)) return;
    this.#onOutput?.();
    this.#onOutput = undefined;
  }

  #onChange(): void {
    if (this.#ending !== undefined && this.#queue.running === 0) {
      this.#cleanUp.dispose();
      this.#endReading?.();
    }
    if (this.#onOutput !== undefined) this.#wakeReader();
    if (this.#paused.size > 0)
      for (const [call, resume] of this.#paused) if (this.#mayGoOn(call) && this.#paused.delete(call)) resume();
    // If the store is unusable, the source finds that out once it resumes.
    if (this.#onRoom === undefined || (this.#ending === undefined && attempt(() => this.#admits(true)) === false))
      return;
    this.#onRoom();
    this.#onRoom = undefined;
  }

  // Closing the pool waits for a reader. A dropped iterator is never closed, so an idle reader counts as gone.
  #noteReader(): void {
    this.#readAt = now();
    if (this.#endReading !== undefined || this.#cleanUp.disposed) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = startInterval(() => this.#poll(), MAP_POLL_MS.max).unref();
    this.#endReading = () => {
      this.#endReading = undefined;
      timer.cancel();
      resolve();
    };
    this.#job!.pool.track(promise);
  }

  #poll(): void {
    const { store } = this.#job!.pool;
    if (this.#reading === undefined && now() - this.#readAt > timeouts.idleReaderMs) this.#endReading?.();
    attempt(() => {
      // Unlike a wait, polling for results would not notice that the server has died.
      if (this.ownsRefs && refsOf(store).isNode) maintenanceOf(store).reap();
      if (this.#isPulling) this.#feeder!.beforeWait(true);
    });
    // The window also widens without a finished call, if a node joins or the store gets space.
    this.#onChange();
  }
}
