import { isTypedArray } from "node:util/types";
import { isThenable, race, whenAborted } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { type EncodeError, withPath } from "../../codec/wire/errors.ts";
import { EncodedCopy, isImmutable, type Preserved } from "../../object/encoded.ts";
import { payloadBytes } from "../../object/item.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { now } from "../../runtime/time/clock.ts";
import { crc32 } from "../../runtime/values/hash.ts";
import { valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { type ListSource, positionOf } from "../protocol/arguments.ts";
import { STORE_SHARE } from "../protocol/store-share.ts";
import { MAP_CHUNK_FILL_MS } from "../timeouts.ts";

/** Limit on the bytes copied from items that wait to be sent, so a `map` over gigabytes does not double memory use. */
const MAX_COPIED_BYTES = 32 * 2 ** 20;
/** Approximate memory per copy, on top of its payload. */
const COPY_OVERHEAD_BYTES = 200;

export type Items = Iterable<unknown> | AsyncIterable<unknown>;

/** What differs between a map of a task and one of a method. */
export interface MapCalls {
  /** The name of the task or method. */
  readonly name: string;
  /** How many calls can run at once, across all nodes. */
  workers(): number;
  /** Builds the argument list to store for these items. */
  listOf(items: readonly unknown[]): readonly unknown[];
  /** Submits a chunk. Returns a promise only if it must wait. */
  submit(items: readonly unknown[], list: ListSource, stopped: AbortSignal): ObjectRef | Promise<ObjectRef>;
}

/** The pool operations that a map needs. Disposal releases what all chunks share. */
export interface MapPool extends MapCalls, Disposable {
  readonly store: Store;
  flush(): void;
  /** Makes `close` wait for `work`. */
  track(work: Promise<void>): void;
  /** See `LastFailure.watch`. */
  deliver<T>(wait: Promise<T>): Promise<T>;
  cancel(result: ObjectRef): void;
  /** Cancels tasks, and kills the workers of those that ignore it. */
  abort(results: readonly ObjectRef[]): void;
}

export const isCollection = (items: Items): boolean =>
  Array.isArray(items) || items instanceof Set || items instanceof Map;

/** Sends items in chunks, and copies them as they are yielded. With `isCollected`, those of a collection are copied now. */
export function sendChunks(items: Items, size: number, sink: ChunkSink, isCollected: boolean): Promise<void> {
  sink.stopped.throwIfAborted();
  if (!isCollected) return sendYielded(items, size, sink, MAP_CHUNK_FILL_MS);
  // Uint8Array's `slice` copies, whereas Buffer's returns a view.
  if (isTypedArray(items)) return sendYielded(Uint8Array.prototype.slice.call(items), size, sink);
  if (!isCollection(items)) return sendYielded(items, size, sink);
  const list = Array.from(items as Iterable<unknown>);
  return list.some(isThenable) ? sendYielded(preserveAll(list, sink), size, sink) : sendCollected(list, size, sink);
}

/** Copies the items up front, because they could be mutated while the promises among them are awaited. */
function preserveAll(items: readonly unknown[], sink: ChunkSink): Iterable<unknown> {
  let bytes = 0;
  const captured = items.map(item => {
    if (isImmutable(item) || isThenable(item)) return undefined;
    if (bytes >= MAX_COPIED_BYTES) return attempt(() => sink.checksum([item]));
    const one = sink.preserve(item);
    bytes += one.bytes + COPY_OVERHEAD_BYTES;
    return one;
  });
  return items.values().map((item, i) => {
    const one = captured[i];
    if (typeof one !== "number") return one?.restore() ?? item;
    checkUnchanged([item], i, one, sink);
    return item;
  });
}

async function sendCollected(items: readonly unknown[], size: number, sink: ChunkSink): Promise<void> {
  let captured: Captured | undefined;
  for (let start = 0; start < items.length; start += size) {
    const chunk = items.slice(start, start + size);
    const one = captured?.get(start);
    captured?.delete(start);
    if (typeof one === "number") checkUnchanged(chunk, start, one, sink);
    const waiting = sink.send(chunk, typeof one === "number" ? undefined : one);
    if (waiting === undefined) continue;
    // Capture the remaining items before the first wait, during which the caller's code could mutate them.
    captured ??= captureFrom(items, start + size, size, sink);
    await waiting;
  }
}

/** Copies of the mutable chunks, or beyond `MAX_COPIED_BYTES` their checksums, by the index of their first item. */
type Captured = Map<number, ChunkCopy | number>;

function captureFrom(items: readonly unknown[], first: number, size: number, sink: ChunkSink): Captured {
  // Let the workers start on the chunks sent so far, without waiting for a microtask.
  sink.pool.flush();
  const captured: Captured = new Map();
  for (let start = first, bytes = 0; start < items.length; start += size) {
    const chunk = items.slice(start, start + size);
    if (chunk.every(isImmutable)) continue;
    try {
      const copy = bytes < MAX_COPIED_BYTES ? sink.copy(chunk) : undefined;
      captured.set(start, copy ?? sink.checksum(chunk));
      if (copy !== undefined) bytes += copy.bytes + COPY_OVERHEAD_BYTES;
    } catch {
      // Ignore the error for now. It recurs when this chunk is sent, after any errors of earlier items.
      break;
    }
  }
  return captured;
}

function checkUnchanged(chunk: readonly unknown[], start: number, checksum: number, sink: ChunkSink): void {
  if (sink.checksum(chunk) === checksum) return;
  const which = chunk.length === 1 ? `item ${start}` : `one of the items ${start} to ${start + chunk.length - 1}`;
  const what = `${which} has changed since map was called, and the collection was too large to copy`;
  throw new InvalidArgumentError(what, {}, "await the map before you modify its items, or pass a generator");
}

async function sendYielded(items: Items, size: number, sink: ChunkSink, fillMs = Infinity): Promise<void> {
  const { stopped: signal } = sink;
  const chunk: Preserved[] = [];
  let dueAt = 0;
  const takeChunk = () => chunk.splice(0).map(one => one.restore());
  const add = (item: unknown) => {
    if (chunk.length + 1 >= size) return sink.send([...takeChunk(), item]);
    signal.throwIfAborted();
    // Copy the item, because the iterator may reuse the object.
    if (chunk.push(sink.preserve(item)) === 1) dueAt = now() + fillMs;
    return undefined;
  };
  // Sends a partial chunk if the next item is late, because the source may be waiting for its results.
  const arrivalOf = async <T>(next: PromiseLike<T>): Promise<T> => {
    if (chunk.length > 0 && dueAt < Infinity) {
      const isLate = await race(next, { timeoutMs: dueAt - now(), onTimeout: () => LATE });
      if (isLate === LATE) await sink.send(takeChunk());
    }
    return await next;
  };
  if (Symbol.asyncIterator in Object(items)) {
    for await (const item of closedOnAbort(items as AsyncIterable<unknown>, sink, arrivalOf)) await add(item);
  } else {
    // Avoid `for await` on a synchronous iterator: other code could mutate an item before it is copied.
    for (const item of items as Iterable<unknown>) {
      const waiting = add(isThenable(item) ? await arrivalOf(race(item, { signal })) : item);
      if (waiting !== undefined) await waiting;
    }
  }
  if (chunk.length > 0) await sink.send(takeChunk());
}

const LATE = Symbol("late");

/** Closes a source as soon as the map stops, so that one that is waiting, such as a channel, loses no item to it. */
function closedOnAbort(
  items: AsyncIterable<unknown>,
  sink: ChunkSink,
  arrivalOf: <T>(next: PromiseLike<T>) => Promise<T>,
): AsyncIterable<unknown> {
  const iterator = iteratorOf(items, sink);
  const close = () => (sink.closing ??= Promise.try(() => iterator.return?.()));
  const forget = whenAborted(sink.stopped, () => void close().catch(ignore));
  const next = async () => {
    sink.stopped.throwIfAborted();
    sink.isPulling = true;
    const step = await arrivalOf(Promise.resolve(iterator.next()));
    sink.isPulling = false;
    if (step.done) forget();
    return step;
  };
  // Without a `return`, an error stops the map at once, and that closes the source.
  return { [Symbol.asyncIterator]: () => ({ next }) };
}

/** The `return` of a stream's own iterator waits behind a pending `next`, so a silent stream would stay open. */
function iteratorOf(items: AsyncIterable<unknown>, sink: ChunkSink): AsyncIterator<unknown> {
  if (items instanceof ReadableStream) {
    const reader = items.getReader();
    const cancel = async () => {
      await reader.cancel().finally(() => reader.releaseLock());
      return { done: true, value: undefined };
    };
    return { next: () => reader.read().then(step => (step.done ? cancel() : step)), return: cancel };
  }
  const iterator = items[Symbol.asyncIterator]();
  const { Readable } = process.getBuiltinModule("node:stream");
  // Destroying the request of an HTTP server would also drop its response.
  if (!(items instanceof Readable) || ("method" in items && items.method)) return iterator;
  const destroy = () => {
    if (sink.isPulling) items.destroy();
    return iterator.return!();
  };
  return { next: () => iterator.next(), return: destroy };
}

/** Smaller chunks are cheap to copy twice, and many of them would fill the object table. */
const MIN_STORED_BYTES = 16_384;

/** The argument list of a chunk that waits to be sent: stored already, or a copy. */
export interface ChunkCopy {
  readonly list: ObjectRef | EncodedCopy;
  readonly bytes: number;
}

export interface SentChunk {
  readonly items: readonly unknown[];
  /** The position of its first item in the source. */
  readonly index: number;
  /** What was written to the store to submit it. */
  readonly bytes: number;
}

/** Submits the chunks of a `map`, and copies those that wait: to the store if it has ample space, which saves a second copy. */
export class ChunkSink {
  /** Whether an asynchronous source is working on its next item. */
  isPulling = false;
  /** Set once that source has been asked to close. */
  closing: Promise<unknown> | undefined;
  readonly #unsent = new Set<ObjectRef | EncodedCopy>();
  #bytesLeft: number;
  #sentItems = 0;

  /** `stopped` is aborted when the map stops. */
  constructor(
    readonly pool: MapPool,
    readonly stopped: AbortSignal,
    freeBytes: number,
    readonly onSubmit: (result: ObjectRef, chunk: SentChunk) => Promise<void> | undefined,
  ) {
    // The chunks that are sent need the other half.
    this.#bytesLeft = (STORE_SHARE * freeBytes) / 2;
  }

  /** Submits a chunk, from its copy if given. Returns a promise if the next chunk must wait. */
  send(chunk: readonly unknown[], copy?: ChunkCopy): Promise<void> | undefined {
    this.stopped.throwIfAborted();
    const { writer } = valuesOf(this.pool.store);
    const mark = writer.requestedBytes;
    const index = this.#sentItems;
    const result = this.#submit(chunk, copy?.list ?? this.pool.listOf(chunk), index);
    this.#sentItems += chunk.length;
    const bytes = writer.requestedBytes - mark;
    const add = (ref: ObjectRef) => {
      // From now on, the chunk's job frees its arguments.
      if (copy !== undefined) this.#unsent.delete(copy.list);
      return this.onSubmit(ref, { items: chunk, index, bytes });
    };
    return result instanceof Promise ? result.then(add) : add(result);
  }

  // The path of an EncodeError begins with a position in the argument list, which means nothing to the caller.
  #submit(chunk: readonly unknown[], list: ListSource, first: number): ObjectRef | Promise<ObjectRef> {
    try {
      return this.pool.submit(chunk, list, this.stopped);
    } catch (error) {
      const at = positionOf(error);
      if (at === undefined) throw error;
      const index = first + at - this.pool.listOf([]).length;
      throw Object.assign(withPath(error, `$[${at}]`, `$[${index}]`) as EncodeError, { index });
    }
  }

  /** Copies an item, so it cannot change while its chunk fills up. */
  preserve(item: unknown): Preserved {
    return valuesOf(this.pool.store).codec.preserve(item);
  }

  /** Copies a chunk, so it cannot change before it is sent. @throws EncodeError */
  copy(chunk: readonly unknown[]): ChunkCopy {
    const { codec, writer } = valuesOf(this.pool.store);
    return codec.encoder.withEncoded(this.pool.listOf(chunk), encoded => {
      const bytes = payloadBytes(encoded);
      const ref = bytes >= MIN_STORED_BYTES && bytes <= this.#bytesLeft ? writer.tryPut(encoded) : undefined;
      const copy = ref ?? new EncodedCopy(encoded);
      if (ref !== undefined) this.#bytesLeft -= bytes;
      this.#unsent.add(copy);
      return { list: copy, bytes };
    });
  }

  /** Hashes items that are not copied. @throws EncodeError */
  checksum(items: readonly unknown[]): number {
    return valuesOf(this.pool.store).codec.encoder.withEncoded(items, ({ inband, buffers, references }) =>
      [crc32(inband), ...buffers.map(bytes => crc32(bytes)), ...references.map(({ slot }) => slot)].reduce(
        (sum, part) => (Math.imul(sum, 31) + part) | 0,
      ),
    );
  }

  /** Releases the chunks that were never sent. */
  close(): void {
    for (const list of this.#unsent) list[Symbol.dispose]();
    this.#unsent.clear();
  }
}
