import { shown } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import type { Segment } from "../../native/segment.ts";
import { endLeases } from "../../object/lease-rows.ts";
import type { ValueWithBuffers } from "../../object/object-codec.ts";
import type { ObjectRef } from "../../object/ref.ts";

/**
 * An object's value with views that end with the lease: at the end of the block (`using`), or with `release`. They are then detached, so that
 * stale use fails instead of reading other bytes. No other get shares the views of a lease.
 *
 * Native code (sharp, a function called through bun:ffi) may still read a view that is detached. So the bytes stay in place until the
 * garbage collector finds that nobody has the view any more. `use` gives them back at once.
 *
 * @example
 * ```ts
 * using lease = store.lease(ref);
 * console.log(lease.value.rows[0]); // the rows are detached at the end of the block
 * ```
 */
export class Lease<T = unknown> implements Disposable {
  readonly #segment: Segment;
  #value: T | undefined;
  #buffers: readonly ArrayBuffer[];
  readonly #contexts: readonly number[];
  #ended = false;
  /** Calls of `use` whose work is not done. */
  #uses = 0;
  /** The program has the views outside of `use`, so nothing tells when its work on them ends. */
  #escaped = false;

  readonly #references: readonly ObjectRef[];

  /** @internal Made by `store.lease`. */
  constructor(segment: Segment, { value, buffers, contexts, references }: ValueWithBuffers) {
    this.#segment = segment;
    this.#value = value as T;
    this.#buffers = buffers;
    this.#contexts = contexts;
    this.#references = references;
  }

  /**
   * The value, until the lease ends.
   *
   * @throws InvalidArgumentError afterwards.
   */
  get value(): T {
    this.#check();
    this.#escaped = true;
    return this.#value as T;
  }

  /** True once the lease has ended. */
  get released(): boolean {
    return this.#ended;
  }

  /**
   * Calls `work` with the value, and ends the lease when `work` returns or the promise that it returns is fulfilled. The space is free for
   * other objects at once, so all work on the views must be done by then, that of native code included. Where the caller can't say so, the
   * bytes stay until the views are collected: when `work` fails, or the views were also had by `value`. If the lease ends otherwise
   * meanwhile, its views stay good until `work` is done.
   *
   * @throws InvalidArgumentError if the lease has ended; what `work` throws.
   * @example `const sum = store.lease(ref).use(({ rows }) => rows.reduce((a, b) => a + b, 0));`
   */
  use<R>(work: (value: T) => PromiseLike<R>): Promise<R>;
  use<R>(work: (value: T) => R): R;
  use<R>(work: (value: T) => R | PromiseLike<R>): R | Promise<R> {
    this.#check();
    if (typeof work !== "function") {
      throw new InvalidArgumentError(`the work is ${shown(work)}`, { store: this.#segment.name }, "give a function");
    }
    this.#uses++;
    let result: R | PromiseLike<R>;
    try {
      result = work(this.#value as T);
    } catch (error) {
      this.#leave(false);
      throw error;
    }
    if (!isPromiseLike(result)) {
      this.#leave(true);
      return result;
    }
    return Promise.resolve(result).then(
      value => {
        this.#leave(true);
        return value;
      },
      error => {
        this.#leave(false);
        throw error;
      },
    );
  }

  /**
   * Ends the lease; again is no error. A view with input or output in flight can't be detached: it stays good, and keeps the
   * object, until it is collected.
   *
   * @example
   * ```ts
   * const lease = store.lease(ref);
   * lease.release();
   * ```
   */
  release(): void {
    if (this.#ended) return;
    this.#ended = true;
    if (this.#uses === 0) this.#detach();
  }

  /**
   * @internal As `release`, for a caller whose work on the value is done, that of native code included. The space is free at once, and the refs
   * in the value keep nothing.
   */
  finish(): void {
    this.#escaped = false;
    // The buffers of a small object are copies, which keep no space.
    if (this.#contexts.every(context => context === 0)) this.#buffers = [];
    this.release();
    endLeases(this.#segment, [], this.#references);
  }

  /** @internal The buffers that end with the lease. The value's other buffers are copies that the decoder has made. */
  get buffers(): readonly ArrayBuffer[] {
    return this.#buffers;
  }

  [Symbol.dispose](): void {
    this.release();
  }

  #check(): void {
    if (!this.#ended) return;
    throw new InvalidArgumentError("the lease has ended", { store: this.#segment.name }, "take another");
  }

  #leave(done: boolean): void {
    if (!done) this.#escaped = true;
    this.#uses--;
    if (this.#uses > 0) return;
    this.#ended = true;
    this.#detach();
  }

  #detach(): void {
    const segment = this.#segment;
    let given = false;
    for (const [i, buffer] of this.#buffers.entries()) {
      if (buffer.detached) continue;
      if (this.#escaped) segment.detach(buffer, this.#contexts[i]!);
      else given = segment.detachAndRelease(buffer) || given;
    }
    this.#buffers = [];
    this.#value = undefined;
    // A later call, or the notifier thread, repeats a failed release.
    if (given) segment.core.plasmid_drain(segment.at);
  }
}

function isPromiseLike<R>(value: R | PromiseLike<R>): value is PromiseLike<R> {
  return typeof (value as PromiseLike<R> | null | undefined)?.then === "function";
}
