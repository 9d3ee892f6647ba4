import { FreedError, InvalidArgumentError, ObjectLostError } from "../../base/errors.ts";
import { REDUCE } from "../../codec/classes/serializers.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { wordsOf } from "../protocol/ref-words.ts";
import { poolWith } from "./current.ts";
import { keepUnread } from "./unread-streams.ts";

/** The most values between two gates. Large ones have more gates. */
export const MOST_IN_GROUP = 16;

/** One value of a stream. The last cell of a stream is null. */
export interface StreamCell {
  readonly item: ObjectRef;
  readonly next: ObjectRef;
  /** The reader makes this object true when it arrives here, or false if it wants no more. */
  readonly gate: ObjectRef | undefined;
}

/**
 * The results of a task that is a generator, as refs. They arrive while the task runs, which stays at most 32 values ahead, or two if they
 * are large. One reader can read a stream, once.
 *
 * @example
 * ```ts
 * for await (const ref of count.submit(3)) console.log(await pool.get(ref));
 * ```
 */
export class RefStream<T = unknown> implements AsyncIterable<ObjectRef<T>> {
  readonly #end: ObjectRef<number>;
  /** The next cell. */
  #cell: ObjectRef<StreamCell | null>;
  #isBeingRead = false;

  /** @internal */
  constructor(end: ObjectRef<number>, first: ObjectRef<StreamCell | null>) {
    this.#end = end;
    this.#cell = first;
  }

  /**
   * A ref to the number of values, which is there when the task is done. Cancel the task with it.
   *
   * @example `pool.cancel(stream.done);`
   */
  get done(): ObjectRef<number> {
    return this.#end;
  }

  /**
   * Gives a ref to each value.
   *
   * @throws TaskError and the other errors of tasks, after the values that came before; InvalidArgumentError if there is another reader.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<ObjectRef<T>, void> {
    if (this.#isBeingRead) throw hasReader();
    this.#isBeingRead = true;
    // Its refs belong to the store of the pool, which may not be the current one any more.
    const pool = poolWith(this.#end.home?.name, this.#end);
    let gate: ObjectRef | undefined;
    let isDone = false;
    try {
      for (;;) {
        const cell = await this.#take(pool.store);
        if (cell === null) break;
        if (cell.gate !== undefined) {
          if (gate !== undefined) pool.openGate(gate, true);
          gate = cell.gate;
        }
        this.#cell = cell.next as ObjectRef<StreamCell | null>;
        yield cell.item as ObjectRef<T>;
      }
      isDone = true;
    } finally {
      this.#isBeingRead = false;
      if (!isDone && gate !== undefined) pool.openGate(gate, false);
    }
  }

  /** @internal */
  [REDUCE](): unknown[] {
    keepUnread(this);
    return [refStream, [this.#end, this.#cell]];
  }

  // The worker's death loses the next cell. The end then has the reason.
  async #take(store: Store): Promise<StreamCell | null> {
    const cell = this.#cell;
    try {
      const value = await store.get(cell);
      // It contains refs to the values, which could not leave the store otherwise, least of all that of another node.
      if (value !== null) store.free(cell);
      return value;
    } catch (error) {
      if (error instanceof FreedError) throw hasReader();
      if (error instanceof ObjectLostError) await store.get(this.#end);
      throw error;
    }
  }
}

function hasReader(): Error {
  const what = "another reader has values of this generator";
  return new InvalidArgumentError(what, {}, "read it in one place, and send the refs to the others");
}

/** @internal Messages name this function, so that a stream can be a parameter or a result. */
export function refStream(end: ObjectRef<number>, first: ObjectRef<StreamCell | null>): RefStream {
  return new RefStream(end, first);
}

/** The results of a generator, for everybody but its reader. Each cell keeps the next one, so the first one would keep all values. */
export function withoutValues(store: Store, [end, first]: readonly ObjectRef[]): ObjectRef[] {
  return [end!, store.internals.refs.borrow(wordsOf(first!))];
}

/** Tells a generator at the gate whether its reader wants more. Nobody waits at the gate of a worker that has ended. */
export function openGate(store: Store, gate: ObjectRef, goesOn: boolean): void {
  try {
    store.internals.writer.fulfil(store.internals.refs.promise(wordsOf(gate)), goesOn);
  } catch (error) {
    if (!(error instanceof ObjectLostError || error instanceof FreedError)) throw error;
  }
}
