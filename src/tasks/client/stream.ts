import { AbortedError, FreedError, InvalidArgumentError, ObjectLostError } from "../../base/errors.ts";
import { IDENTITY, newIdentity } from "../../base/identity.ts";
import { REDUCE } from "../../codec/classes/serializers.ts";
import { type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { pendingOf, refsOf, storeOfRef } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { watched } from "../../store/target.ts";
import { isPending } from "../protocol/arguments.ts";
import { findPool, type OpenPool } from "./current.ts";
import { type StreamUse, watchStream } from "./open-streams.ts";
import type { Canceller } from "./signals.ts";

/** A generator yields at most this many values between two points where it may pause for its reader to catch up. */
export const MAX_GROUP_LENGTH = 16;

interface Reader {
  hasStarted: boolean;
  isClosed: boolean;
}

type StreamPool = OpenPool & Canceller;

/** A node in the linked list of a stream's values. A null cell ends the list. */
export interface StreamCell {
  readonly item: ObjectRef;
  readonly next: ObjectRef;
  /** The checkpoint: a pending object that the reader sets to true to request more values, or to false to stop. */
  readonly gate: ObjectRef | undefined;
}

/**
 * The values of a generator task or of an actor's generator method, as refs. They arrive while the task runs, which stays at most 32 values ahead of the
 * reader (two if they are large). A stream can be read once, by one reader, which may be another task or an actor. The
 * generator is cancelled once nothing holds a copy of the stream that could still be read.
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
  readonly #use: StreamUse;
  /** Set once the caller has failed `#end` itself. */
  #isInterrupted = false;
  /** Ends the wait for the next cell. */
  #wake: AbortController | undefined;

  /** @internal `pool` and `actor` are passed for the stream that a call returns, and not for its copies. */
  constructor(end: ObjectRef<number>, first: ObjectRef<StreamCell | null>, pool?: StreamPool, actor?: string) {
    this.#end = end;
    this.#cell = first;
    this.#use = {
      end: weakCopyOf(end, end.home),
      cell: weakCopyOf(first),
      actor,
      isPrivate: pool !== undefined,
      isAwaited: false,
      readAt: -Infinity,
      idle: { since: now(), futile: 0 },
    };
    watchStream(this, this.#use);
    if (pool !== undefined) this.#register(pool);
  }

  #register(pool: StreamPool): void {
    this.#use.pool ??= new WeakRef(pool);
    pool.streams.add(this.#use);
  }

  /**
   * A ref to the number of values, ready when the task finishes. Pass it to `cancel` to stop the task.
   *
   * @example `pool.cancel(stream.done);`
   */
  get done(): ObjectRef<number> {
    this.#use.isAwaited = true;
    return this.#end;
  }

  /**
   * Yields a ref to each value. Closing the iterator cancels the generator at once, also before its next value.
   *
   * @throws TaskError or another task error, after the preceding values; InvalidArgumentError for a second reader.
   */
  [Symbol.asyncIterator](): AsyncGenerator<ObjectRef<T>, void> {
    const reader: Reader = { hasStarted: false, isClosed: false };
    const values = this.#read(reader);
    // A generator object would ignore these before its first step, and queue them behind a pending one.
    for (const name of ["return", "throw"] as const) {
      const finish = values[name].bind(values);
      values[name] = (value: never) => {
        this.#close(reader);
        return finish(value);
      };
    }
    return values;
  }

  #close(reader: Reader): void {
    if (reader.isClosed) return;
    reader.isClosed = true;
    if (reader.hasStarted) this.#wake?.abort();
    else if (!this.#isBeingRead) this.#cancel();
  }

  #cancel(): void {
    const store = storeOfRef(this.#end);
    if (store !== undefined && isPending(store, this.#end)) this.#pool.cancel(this.#end);
  }

  // The pool that the refs belong to, which may no longer be the current pool.
  get #pool(): StreamPool {
    return findPool(this.#end.home?.name, this.#end) as StreamPool;
  }

  async *#read(reader: Reader): AsyncGenerator<ObjectRef<T>, void> {
    reader.isClosed = this.#isBeingRead;
    if (this.#isBeingRead) throw secondReaderError();
    reader.hasStarted = true;
    this.#isBeingRead = true;
    const pool = this.#pool;
    this.#register(pool);
    const use = this.#use;
    let checkpoint: ObjectRef | undefined;
    try {
      for (;;) {
        use.readAt = Infinity;
        const cell = await watched([this.#end], this.#readCell(pool.store, reader));
        if (cell === undefined) return;
        if (cell === null) break;
        if (cell.gate !== undefined) {
          if (checkpoint !== undefined) pool.resumeStream(checkpoint, true);
          checkpoint = cell.gate;
        }
        this.#cell = cell.next as ObjectRef<StreamCell | null>;
        use.cell = weakCopyOf(cell.next);
        use.readAt = now();
        yield cell.item as ObjectRef<T>;
      }
      pool.streams.delete(use);
      checkpoint = undefined;
    } catch (error) {
      // A reader that has lost the stream to another one must not stop the generator.
      if (error instanceof InvalidArgumentError) checkpoint = undefined;
      throw error;
    } finally {
      // Without a checkpoint, only the host can stop the generator. If that is busy, the host also cancels its subtasks.
      const isCancelled = reader.isClosed && (checkpoint === undefined || use.readAt === Infinity);
      reader.isClosed = true;
      this.#isBeingRead = false;
      use.readAt = -Infinity;
      use.idle = { since: now(), futile: 0 };
      if (checkpoint !== undefined) pool.resumeStream(checkpoint, false);
      if (isCancelled) this.#cancel();
    }
  }

  /** @internal For a caller that enforces limits itself, because the actor may ignore them and go on. */
  limited(): { end: ObjectRef; interrupt: () => void } {
    const interrupt = () => {
      this.#isInterrupted = true;
      this.#wake?.abort();
    };
    return { end: this.#end, interrupt };
  }

  /** @internal */
  [REDUCE](): unknown[] {
    // Another process may read the stream from now on, so dropping this copy must not cancel the task.
    this.#use.isPrivate = false;
    return [refStream, [this.#end, this.#cell]];
  }

  // Returns undefined if the reader is closed. If the worker has died, throws the task's error rather than "object lost".
  async #readCell(store: Store, reader: Reader): Promise<StreamCell | null | undefined> {
    if (reader.isClosed) return undefined;
    const cell = this.#cell;
    if (this.#wake?.signal.aborted !== false) this.#wake = new AbortController();
    try {
      // The call may have finished just in time, in which case this does not throw.
      if (this.#isInterrupted) await store.get(this.#end);
      const value = await store.get(cell, { signal: this.#wake.signal });
      // Free the cell, whose refs would keep the values alive, even on another node. Only one reader can do that.
      if (value !== null && !store.free(cell)) throw secondReaderError();
      return value;
    } catch (error) {
      if (error instanceof AbortedError) return await this.#readCell(store, reader);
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
