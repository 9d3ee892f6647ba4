import { pause } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { DecodeError, EncodeError, isStoredError } from "../../codec/wire/errors.ts";
import { isGone } from "../../native/failure.ts";
import { BUFFER_THRESHOLD } from "../../object/object-encoder.ts";
import { isRef, type ObjectRef } from "../../object/ref.ts";
import { randomUuid } from "../../runtime/values/random.ts";
import { attachmentOf, refsOf, valuesOf } from "../../store/access.ts";
import { countAsWait } from "../../store/wait/thread-waits.ts";
import { bytesHere, errorIn, freeArguments, isPending, isUnfinished, type ListSource } from "../protocol/arguments.ts";
import { CallError, TaskUnknownError } from "../protocol/errors.ts";
import { isActorGone, requestedErrors } from "../protocol/failure.ts";
import { type ChunkResult, Journal, messagesIn, type Packed, unpack } from "../protocol/map-items.ts";
import { MAP_POLL_MS } from "../timeouts.ts";
import { currentContext } from "./context.ts";
import { atItem } from "./map-capture.ts";
import type { MapPool, MapRequest, MapSettings } from "./map-pool.ts";
import type { Step } from "./map-source.ts";
import type { MapWindow } from "./map-window.ts";
import type { RefStream } from "./stream.ts";

/** The journal of a chunk has this much room for each result, up to a limit and a part of the store. */
const JOURNAL = { bytesPerItem: 4096, maxBytes: 2 ** 18, share: 1 / 256 };

/** What the function is called with: an item of the source, or a batch. */
export interface Item {
  /** Its position in the source. */
  readonly index: number;
  /** Only kept for `onError`. */
  readonly value: unknown;
  /** The refs that are replaced by their values. */
  readonly refs: readonly ObjectRef[];
  readonly ack: (() => void) | undefined;
  /** Releases what the map holds for it. */
  readonly holds: Disposable | undefined;
}

/** A result, or the failure of an item that `onError` will get. */
export interface Output extends Step {
  readonly call: MapCall;
  readonly bytes: number;
  readonly failed?: Item;
}

/** What the calls of one map share. */
export interface MapJob {
  readonly pool: MapPool;
  readonly settings: MapSettings;
  readonly window: MapWindow;
  /** Aborted once the map needs no further results. */
  readonly stopped: AbortSignal;
  /** The signal of the next request. A call that has to wait takes it over, so that the others need none of their own. */
  controller: AbortController;
  /** The reader may keep its results. Once these bytes are spent they are copies, so that the store cannot fill. */
  viewBytesLeft: number;
  emit(output: Output): void;
  /** Returns a promise if the call must wait before it produces more. */
  roomFor(call: MapCall): Promise<void> | undefined;
  /** Ends the map with an error, after the results up to those of this call. */
  fail(call: MapCall, error: Step): void;
}

/** Runs one item, or a chunk, and emits the results. */
export class MapCall {
  /** Its outputs, until those of all earlier calls have gone to the reader. */
  readonly early: Output[] = [];
  /** The number of its outputs that the reader has not taken, and whether the map holds nothing else of it. */
  unread = 0;
  isOnlyUnread = false;
  /** The size of its outputs. */
  bytes = 0;
  state: "running" | "finished" | "cancelled" = "running";
  readonly #job: MapJob;
  #results: ObjectRef[] = [];
  #deferral: AbortController | undefined;
  #readBytes = 0;
  #holds: Disposable | undefined;

  constructor(
    job: MapJob,
    readonly number: number,
    readonly items: readonly Item[],
  ) {
    this.#job = job;
    this.#holds = items[0]!.holds;
  }

  /** Releases its item, unless `onError` still needs that. The items of a chunk hold nothing. */
  release(): void {
    this.#holds?.[Symbol.dispose]();
  }

  /** Stops waiting to be sent. Returns the result to cancel, if it has been sent. */
  cancel(): ObjectRef[] {
    this.state = "cancelled";
    this.#deferral?.abort();
    return this.#results.slice(0, 1);
  }

  /** Calls the function once. `values` are the items in `list`. Not an async function, which would retain them. */
  runOne(list: ListSource, values: readonly unknown[]): Promise<unknown> {
    const [{ pool, settings }, item] = [this.#job, this.items[0]!];
    const fail = (error: unknown) => this.fail(item, error);
    const emit = (value: unknown) => this.#emit(value, this.#readBytes, item.ack);
    try {
      if (!pool.isGenerator && !settings.yieldsRefs) return this.#run(list, values).then(emit, fail);
      const sent = Promise.resolve(this.#send(list, values, request => pool.submit(request, "map")));
      if (pool.isGenerator) return sent.then(stream => this.#readStream(stream as RefStream, item), fail);
      return sent.then(result => this.#whenStored(result as ObjectRef)).then(emit, fail);
    } catch (error) {
      return fail(atItem(error, item.index));
    }
  }

  /** A call of a chunk ends early after a failure or a large result. The rest is then sent again, in smaller pieces. */
  async runChunk(packed: readonly Packed[]): Promise<void> {
    for (let done = 0, size = packed.length; done < packed.length && this.state === "running";) {
      const count = await this.#runPiece(packed.slice(done, done + size), done);
      size = count < size ? Math.max(1, count) : 2 * size;
      done += count;
      if (done < packed.length) await this.#job.roomFor(this);
    }
  }

  // Returns the number of items that have finished or failed.
  async #runPiece(packed: readonly Packed[], start: number): Promise<number> {
    const { pool } = this.#job;
    const { store } = pool;
    const maxBytes = Math.min(JOURNAL.maxBytes, JOURNAL.share * attachmentOf(store).segment.capacityMiB * 2 ** 20);
    const bytes = Math.min(JOURNAL.bytesPerItem * packed.length, maxBytes);
    // Other nodes cannot reach a journal, so a cluster has chunks only of tasks that may run again.
    const name = packed.length > 1 && !refsOf(store).isNode ? randomUuid() : undefined;
    const journal = name === undefined ? undefined : Journal.open(store, name, bytes);
    if (name !== undefined && journal === undefined) return await this.#runPiece(packed.slice(0, 1), start);
    let results: Packed[];
    let failure: { error: unknown } | undefined;
    try {
      const list = pool.listOf(packed, { chunk: { bytes, journal: name } });
      const [records, ...last] = (await this.#run(list, [])) as ChunkResult;
      results = [...messagesIn(records), ...last];
    } catch (error) {
      if (journal === undefined && packed.length > 1) return 0;
      results = journal === undefined || store.closed ? [] : messagesIn(journal.records);
      failure = { error };
    } finally {
      attempt(() => journal?.free());
    }
    for (let i = 0; i < results.length && this.state === "running"; i++) {
      const [item, result] = [this.items[start + i]!, results[i]];
      try {
        const [value, bytes] = [unpack(store, result), result instanceof Uint8Array ? result.length : this.#readBytes];
        this.#emit(value instanceof Promise ? await value : value, bytes, item.ack);
      } catch (error) {
        await this.fail(item, error);
      }
    }
    if (failure === undefined || results.length === packed.length) return results.length;
    await this.fail(this.items[start + results.length]!, failure.error);
    return results.length + 1;
  }

  #run(list: ListSource, values: readonly unknown[]): Promise<unknown> {
    return this.#send(list, values, request => this.#job.pool.run(request, result => this.#read(result)));
  }

  #send<T>(list: ListSource, items: readonly unknown[], submit: (request: MapRequest) => T): T {
    const job = this.#job;
    const { writer } = valuesOf(job.pool.store);
    const mark = writer.requestedBytes;
    this.#results = [];
    const submitted = submit({ list, items, signal: job.controller.signal, results: this.#results });
    const isSent = this.#results.length > Number(job.pool.isGenerator);
    job.window.argumentBytes = isSent ? writer.requestedBytes - mark : Infinity;
    if (!isSent) [this.#deferral, job.controller] = [job.controller, new AbortController()];
    return submitted;
  }

  async #read(result: ObjectRef): Promise<unknown> {
    const job = this.#job;
    const { store } = job.pool;
    const { resolver } = valuesOf(store);
    const options = { signal: job.stopped };
    if (isPending(store, result)) await store.wait([result], options);
    this.#readBytes = 0;
    const small = attempt(() => resolver.peekSmall(result));
    if (small !== undefined) return small.value;
    const bytes = bytesHere(store, result);
    this.#readBytes = bytes;
    if (bytes >= BUFFER_THRESHOLD) job.viewBytesLeft -= bytes;
    const isCopied = bytes >= BUFFER_THRESHOLD && job.viewBytesLeft < 0;
    return (isCopied ? attempt(() => resolver.copyOf(result)) : undefined) ?? (await store.get(result, options));
  }

  async #whenStored(result: ObjectRef): Promise<ObjectRef> {
    const { pool, stopped: signal } = this.#job;
    const { store } = pool;
    // Waiting for the result of another node would fetch it, although only the next stage needs it.
    if (!refsOf(store).isNode) await store.wait([result], { signal });
    for (let ms = MAP_POLL_MS.initial; isUnfinished(store, result) && !signal.aborted; ms *= 1.2)
      await countAsWait(pause(Math.min(ms, MAP_POLL_MS.max), signal));
    this.#readBytes = bytesHere(store, result);
    if (isPending(store, result) || (store.contains(result) && errorIn(store, result) === undefined)) return result;
    using failed = result;
    await store.get(failed, { signal });
    return result;
  }

  async #readStream(stream: RefStream, item: Item): Promise<void> {
    const { pool, settings, window } = this.#job;
    // The item is acknowledged with the last of its values and its end.
    let unacknowledged = 1;
    const ack = item.ack && (() => void (--unacknowledged === 0 && item.ack!()));
    try {
      for await (const ref of stream) {
        using own = settings.yieldsRefs ? undefined : ref;
        const value = own === undefined ? ref : await this.#read(own);
        const bytes = own === undefined ? bytesHere(pool.store, ref) : this.#readBytes;
        unacknowledged++;
        this.#emit(value, Math.max(bytes, window.minValueBytes), ack);
        await this.#job.roomFor(this);
        if (this.state !== "running") return;
      }
      ack?.();
    } catch (error) {
      await this.fail(item, error, ack);
    }
  }

  #emit(value: unknown, bytes: number, ack: Step["ack"]): void {
    this.#job.emit({ call: this, value, bytes, ack });
  }

  /** Passes an item's failure to `onError`, or ends the map with it. */
  async fail(item: Item, error: unknown, ack = item.ack): Promise<void> {
    const job = this.#job;
    if (this.state !== "running") return;
    const isOfItem = error instanceof CallError || error instanceof EncodeError || error instanceof DecodeError;
    if (isOfItem) Object.assign(error, { index: item.index });
    if (error instanceof CallError && !requestedErrors.has(error) && this.#results.length > 0)
      job.pool.reportFailedItem(this.#results[0]!, item.index, error);
    const isSkipped = isOfItem && job.settings.onError !== undefined && (await this.#isOwnFailure(item, error));
    if (this.state !== "running") return;
    if (!isSkipped) return job.fail(this, { value: error, isError: true, ack });
    this.#holds = undefined;
    job.emit({ call: this, value: error, isError: true, bytes: 0, ack, failed: item });
  }

  // False if the cause is not the item: the call was cancelled, nothing can run it, or one of its arguments has failed.
  async #isOwnFailure({ refs }: Item, error: Error): Promise<boolean> {
    const { pool, settings, stopped: signal } = this.#job;
    // A task that is cancelled takes its subtasks with it.
    if (currentContext()?.signal.aborted) return false;
    const isRefused = requestedErrors.has(error) || error instanceof TaskUnknownError || isActorGone(error);
    if (isRefused && pool.isNamed((error as CallError).task)) return false;
    const hasFailed = (error: unknown) => isStoredError(error) || isGone(error);
    const read = (ref: ObjectRef) =>
      pool.store.get(ref, { signal }).catch(error => hasFailed(error) && Promise.reject(error));
    return await Promise.all([...refs, ...settings.args.filter(isRef)].map(read)).then(
      () => true,
      () => false,
    );
  }
}

/** Frees a ref that an earlier stage has handed over. */
export function releaseInput({ store }: MapPool, input: ObjectRef): void {
  // The worker's own ref would last until its next garbage collection. A cluster may need the object for recomputing.
  if (!store.closed && !refsOf(store).isNode) attempt(() => freeArguments(store, input));
  input[Symbol.dispose]();
}
