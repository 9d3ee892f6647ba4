import { FreedError, InvalidArgumentError, ObjectLostError } from "../../base/errors.ts";
import { IDENTITY, newIdentity } from "../../base/identity.ts";
import { REDUCE } from "../../codec/classes/serializers.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { findPool } from "./current.ts";
import type { Canceller } from "./signals.ts";

/** A generator yields at most this many values between two points where it may pause for its reader to catch up. */
export const MAX_GROUP_LENGTH = 16;

/** A node in the linked list of a stream's values. A null cell ends the list. */
export interface StreamCell {
  readonly item: ObjectRef;
  readonly next: ObjectRef;
  /** The checkpoint: a pending object that the reader sets to true to request more values, or to false to stop. */
  readonly gate: ObjectRef | undefined;
}

/**
 * The values of a generator task, as refs. They arrive while the task runs, which stays at most 32 values ahead of the
 * reader (two if they are large). A stream can be read once, by one reader.
 *
 * @example
 * ```ts
 * for await (const ref of count.submit(3)) console.log(await pool.get(ref));
 * ```
 */
export class RefStream<T = unknown> implements AsyncIterable<ObjectRef<T>> {
  /** @internal */
  readonly [IDENTITY] = newIdentity();
  readonly #end: ObjectRef<number>;
  /** The next cell to read. */
  #cell: ObjectRef<StreamCell | null>;
  #isBeingRead = false;

  /** @internal */
  constructor(end: ObjectRef<number>, first: ObjectRef<StreamCell | null>) {
    this.#end = end;
    this.#cell = first;
  }

  /**
   * A ref to the number of values, ready when the task finishes. Pass it to `cancel` to stop the task.
   *
   * @example `pool.cancel(stream.done);`
   */
  get done(): ObjectRef<number> {
    return this.#end;
  }

  /**
   * Yields a ref to each value.
   *
   * @throws TaskError or another task error, after the preceding values; InvalidArgumentError for a second reader.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<ObjectRef<T>, void> {
    if (this.#isBeingRead) throw secondReaderError();
    this.#isBeingRead = true;
    // Use the pool that the refs belong to, which may no longer be the current pool.
    const pool = findPool(this.#end.home?.name, this.#end);
    let checkpoint: ObjectRef | undefined;
    let isDone = false;
    try {
      for (;;) {
        const cell = await this.#readCell(pool.store);
        if (cell === null) break;
        if (cell.gate !== undefined) {
          if (checkpoint !== undefined) pool.resumeStream(checkpoint, true);
          checkpoint = cell.gate;
        }
        this.#cell = cell.next as ObjectRef<StreamCell | null>;
        yield cell.item as ObjectRef<T>;
      }
      isDone = true;
    } finally {
      this.#isBeingRead = false;
      if (!isDone && checkpoint !== undefined) pool.resumeStream(checkpoint, false);
    }
  }

  /** @internal */
  [REDUCE](): unknown[] {
    // Another process may read the stream from now on, so dropping this copy must not cancel the task.
    unread.unregister(this);
    return [refStream, [this.#end, this.#cell]];
  }

  // Reads the next cell of the list. If the worker has died, throws the task's error rather than "object lost".
  async #readCell(store: Store): Promise<StreamCell | null> {
    const cell = this.#cell;
    try {
      const value = await store.get(cell);
      // Free the cell once it is read. Otherwise its refs would keep the values alive, even on another node.
      if (value !== null) store.free(cell);
      return value;
    } catch (error) {
      if (error instanceof FreedError) throw secondReaderError();
      if (error instanceof ObjectLostError) await store.get(this.#end);
      throw error;
    }
  }
}

function secondReaderError(): Error {
  const what = "this stream already has a reader";
  return new InvalidArgumentError(what, {}, "read it once, and pass its refs to the other consumers");
}

/** @internal Deserializes a stream. Encoded data refers to this function by name. */
export function refStream(end: ObjectRef<number>, first: ObjectRef<StreamCell | null>): RefStream {
  return new RefStream(end, first);
}

/** Makes the ref to the head of a generator's value list non-owning. An owning ref would keep all values alive. */
export function withoutValues(store: Store, [end, first]: readonly ObjectRef[]): ObjectRef[] {
  return [end!, refsOf(store).borrow(first!)];
}

/** Resumes or stops the generator that is paused at `checkpoint`. No-op if its worker has exited. */
export function resumeStream(store: Store, checkpoint: ObjectRef, shouldContinue: boolean): void {
  try {
    pendingOf(store).fulfil(pendingOf(store).promise(checkpoint), shouldContinue);
  } catch (error) {
    if (!(error instanceof ObjectLostError || error instanceof FreedError)) throw error;
  }
}

const unread = new FinalizationRegistry(
  ({ pool, end }: { readonly pool: WeakRef<Canceller>; readonly end: ObjectRef }) => pool.deref()?.cancel(end),
);

/** Cancels a stream's task once the stream is garbage collected. `end` is the task's result, as a non-owning ref. */
export function cancelWhenDropped(stream: object, pool: Canceller, end: ObjectRef): void {
  unread.register(stream, { pool: new WeakRef(pool), end }, stream);
}
