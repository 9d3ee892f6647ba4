import { isTypedArray } from "node:util/types";
import { isThenable, whenAborted } from "../../base/async/race.ts";
import { EncodedCopy, isImmutable, type Preserved } from "../../object/encoded.ts";
import { payloadBytes } from "../../object/item.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { freeArguments } from "../protocol/arguments.ts";
import { STORE_SHARE } from "../protocol/store-share.ts";
import { sharedMemoryMark, warnOfSharedMemory } from "./shared-memory.ts";

/** Limit on the bytes copied from items that wait to be sent, so a `map` over gigabytes does not double memory use. */
const MAX_COPIED_BYTES = 32 * 2 ** 20;
/** Approximate memory per copy, on top of its payload. */
const COPY_OVERHEAD_BYTES = 200;

export type Items = Iterable<unknown> | AsyncIterable<unknown>;

/** Receives the chunks of a `map`. */
export interface ChunkSink {
  /** Aborted if the `map` stops early for another reason than an error from `send`. */
  readonly stopped: AbortSignal;
  /** Copies an item, so it cannot change while its chunk fills up. */
  preserve(item: unknown): Preserved;
  /** Copies a chunk, so it cannot change before it is sent. */
  copy(chunk: readonly unknown[]): ChunkCopy;
  /** Lets the workers start on the chunks sent so far, without waiting for a microtask. */
  flush(): void;
  /** Submits a chunk, from its copy if given. Returns a promise if the next chunk must wait. */
  send(chunk: readonly unknown[], copy?: ChunkCopy): Promise<void> | undefined;
}

/** Sends items in chunks. A collection's items are copied now, and an iterator's items as they are yielded. */
export function sendChunks(items: Items, size: number, sink: ChunkSink): Promise<void> {
  // Uint8Array's `slice` copies, whereas Buffer's returns a view.
  if (isTypedArray(items)) return sendYielded(Uint8Array.prototype.slice.call(items), size, sink);
  if (!(Array.isArray(items) || items instanceof Set || items instanceof Map)) return sendYielded(items, size, sink);
  const list = Array.from(items as Iterable<unknown>);
  return list.some(isThenable) ? sendYielded(preserveAll(list, sink), size, sink) : sendCollected(list, size, sink);
}

/** Copies the items up front, because they could be mutated while the promises among them are awaited. */
function preserveAll(items: readonly unknown[], sink: ChunkSink): Iterable<unknown> {
  let bytes = 0;
  const preserved = items.map(item => {
    if (bytes >= MAX_COPIED_BYTES || isImmutable(item) || isThenable(item)) return undefined;
    const one = sink.preserve(item);
    bytes += one.bytes + COPY_OVERHEAD_BYTES;
    return one;
  });
  return items.values().map((item, i) => preserved[i]?.restore() ?? item);
}

async function sendCollected(items: readonly unknown[], size: number, sink: ChunkSink): Promise<void> {
  let copies: Map<number, ChunkCopy> | undefined;
  for (let start = 0; start < items.length; start += size) {
    const waiting = sink.send(items.slice(start, start + size), copies?.get(start));
    copies?.delete(start);
    if (waiting === undefined) continue;
    // Copy the remaining items before the first wait, during which the caller's code could mutate them.
    copies ??= copiesFrom(items, start + size, size, sink);
    await waiting;
  }
}

/** Copies the mutable chunks, keyed by the index of their first item. */
function copiesFrom(items: readonly unknown[], first: number, size: number, sink: ChunkSink): Map<number, ChunkCopy> {
  sink.flush();
  const copies = new Map<number, ChunkCopy>();
  for (let start = first, bytes = 0; start < items.length && bytes < MAX_COPIED_BYTES; start += size) {
    const chunk = items.slice(start, start + size);
    if (chunk.every(isImmutable)) continue;
    try {
      const copy = sink.copy(chunk);
      copies.set(start, copy);
      bytes += copy.bytes + COPY_OVERHEAD_BYTES;
    } catch {
      // Ignore the error for now. It recurs when this chunk is sent, after any errors of earlier items.
      break;
    }
  }
  return copies;
}

async function sendYielded(items: Items, size: number, sink: ChunkSink): Promise<void> {
  const chunk: Preserved[] = [];
  const takeChunk = () => chunk.splice(0).map(one => one.restore());
  const add = (item: unknown) => {
    if (chunk.length + 1 >= size) return sink.send([...takeChunk(), item]);
    // Copy the item, because the iterator may reuse the object.
    chunk.push(sink.preserve(item));
    return undefined;
  };
  if (Symbol.asyncIterator in Object(items)) {
    for await (const item of closedOnAbort(items as AsyncIterable<unknown>, sink.stopped)) await add(item);
  } else {
    // Avoid `for await` on a synchronous iterator: other code could mutate an item before it is copied.
    for (const item of items as Iterable<unknown>) {
      const waiting = add(isThenable(item) ? await item : item);
      if (waiting !== undefined) await waiting;
    }
  }
  if (chunk.length > 0) await sink.send(takeChunk());
}

/** Closes a source as soon as `signal` aborts, so that one that is waiting, such as a channel, loses no item to `map`. */
function closedOnAbort(items: AsyncIterable<unknown>, signal: AbortSignal): AsyncIterable<unknown> {
  const iterator = items[Symbol.asyncIterator]();
  let closing: Promise<IteratorResult<unknown>> | undefined;
  const close = () => (closing ??= Promise.try(() => iterator.return?.() ?? { done: true, value: undefined }));
  whenAborted(signal, () => void close().catch(() => undefined));
  return { [Symbol.asyncIterator]: () => ({ next: () => iterator.next(), return: close }) };
}

/** Smaller chunks are cheap to copy twice, and many of them would fill the object table. */
const MIN_STORED_BYTES = 16_384;

/** The argument list of a chunk that waits to be sent: stored already, or a copy. */
export interface ChunkCopy {
  readonly list: ObjectRef | EncodedCopy;
  readonly bytes: number;
}

/** Copies the waiting chunks of a `map`. While the store has ample space they go there, which saves a second copy. */
export class ChunkCopies {
  readonly #store: Store;
  readonly #unsent = new Set<ObjectRef | EncodedCopy>();
  #bytesLeft: number;

  constructor(store: Store, freeBytes: number) {
    this.#store = store;
    // The chunks that are sent need the other half.
    this.#bytesLeft = (STORE_SHARE * freeBytes) / 2;
  }

  /** @throws EncodeError */
  add(list: readonly unknown[]): ChunkCopy {
    const { codec, writer } = valuesOf(this.#store);
    const mark = sharedMemoryMark();
    return codec.withEncoded(list, encoded => {
      warnOfSharedMemory(mark);
      const bytes = payloadBytes(encoded);
      const ref = bytes >= MIN_STORED_BYTES && bytes <= this.#bytesLeft ? writer.tryPut(encoded) : undefined;
      const copy = ref ?? new EncodedCopy(encoded);
      if (ref !== undefined) this.#bytesLeft -= bytes;
      this.#unsent.add(copy);
      return { list: copy, bytes };
    });
  }

  /** From now on, the chunk's job frees its arguments. */
  onSent({ list }: ChunkCopy): void {
    this.#unsent.delete(list);
  }

  /** Releases the chunks that were never sent. */
  close(): void {
    for (const list of this.#unsent)
      if (list instanceof EncodedCopy) list[Symbol.dispose]();
      else freeArguments(this.#store, list);
    this.#unsent.clear();
  }
}
