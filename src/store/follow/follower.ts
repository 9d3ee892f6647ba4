import { checkChoice, checkOptionsStrict } from "../../base/arguments.ts";
import { AbortedError, FreedError, ObjectLostError, StoreClosedError, StoreDestroyedError } from "../../base/errors.ts";
import { IDENTITY, newIdentity } from "../../base/identity.ts";
import { OptionNames } from "../../base/option-names.ts";
import { DecodeError } from "../../codec/wire/errors.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { countAsWait } from "../wait/thread-waits.ts";
import { signalOf, type WaitOptions } from "../wait/wait-options.ts";
import type { WaitQueue } from "../wait/wait-queue.ts";
import type { CurrentOptions } from "./current.ts";
import type { Versions } from "./name-versions.ts";

/** Options for `store.follow`. */
export interface FollowOptions extends CurrentOptions {
  /** Ends the loop when aborted. Default: none. */
  signal?: AbortSignal;
  /** What to do when the name is unbound: `"end"` the loop, or `"wait"` (default) until it is bound again. */
  whenUnbound?: "wait" | "end";
}

interface Reader {
  get(ref: ObjectRef, options: WaitOptions): Promise<unknown>;
  contains(ref: ObjectRef): boolean;
}

const OPTION_NAMES = new OptionNames<FollowOptions>("follow", { anywhere: 1, signal: 1, whenUnbound: 1 });

const ENDS = [AbortedError, StoreClosedError, StoreDestroyedError];
const GONE = [FreedError, ObjectLostError];

const nothing = () => undefined;

/**
 * An async iterator over the latest values of a name. It ends on `return()` (leaving the loop), when its signal aborts,
 * or when the store closes. It retains no value, and only keeps the process alive while `next` is pending.
 *
 * @example
 * ```ts
 * store.put("first", { name: "greeting" });
 * for await (const greeting of store.follow<string>("greeting")) {
 *   console.log(greeting); // "first"
 *   break;
 * }
 * ```
 */
export class Follower<T = unknown> implements AsyncIterableIterator<T>, AsyncDisposable {
  /** @internal */
  readonly [IDENTITY] = newIdentity();
  readonly #versions: Versions;
  readonly #waits: WaitQueue;
  readonly #reader: Reader;
  readonly #waiting: WaitOptions;
  readonly #endsUnbound: boolean;
  #found: ObjectRef | undefined;
  #ended = false;
  /** Makes concurrent `next` calls run one at a time. Resolves to nothing, so that it retains no value. */
  #queue: Promise<void> = Promise.resolve();

  /** @internal */
  constructor(store: string, versions: Versions, waits: WaitQueue, reader: Reader, options: FollowOptions | undefined) {
    checkOptionsStrict(options, '{ whenUnbound: "end" }', OPTION_NAMES);
    const { whenUnbound = "wait" } = options ?? {};
    checkChoice(whenUnbound, "whenUnbound", ["wait", "end"], { store });
    const signal = signalOf(options, store);
    this.#waiting = signal === undefined ? {} : { signal };
    this.#endsUnbound = whenUnbound === "end";
    this.#versions = versions;
    this.#waits = waits;
    this.#reader = reader;
  }

  /**
   * Waits for a version that has not been returned yet, and returns the latest one.
   *
   * @throws (rejects) DecodeError, StoreFullError, LockTimeoutError; `next` can be called again afterwards.
   * @example
   * ```ts
   * store.put("first", { name: "greeting" });
   * const { value: greeting } = await store.follow("greeting").next();
   * ```
   */
  next(): Promise<IteratorResult<T, undefined>> {
    const next = countAsWait(this.#queue).then(() => this.#next());
    this.#queue = next.then(nothing, nothing);
    return next;
  }

  /**
   * Ends the iteration. A second call is a no-op.
   *
   * @example
   * ```ts
   * const greetings = store.follow("greeting");
   * await greetings.return();
   * ```
   */
  async return(): Promise<IteratorResult<T, undefined>> {
    this.#ended = true;
    this.#waits.poll();
    return { done: true, value: undefined };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #next(): Promise<IteratorResult<T, undefined>> {
    while (!this.#ended) {
      try {
        await this.#waits.until(() => this.#poll(), this.#waiting);
        if (this.#found !== undefined) return { done: false, value: (await this.#take(this.#found)) as T };
      } catch (error) {
        if (ENDS.some(type => error instanceof type)) this.#ended = true;
        // Keep going if the version was replaced or freed during the read.
        else if (!GONE.some(type => error instanceof type)) throw error;
      }
    }
    this.#versions.stop?.();
    return { done: true, value: undefined };
  }

  #poll(): boolean {
    if (this.#ended) return true;
    this.#found = this.#versions.next();
    if (this.#endsUnbound && !this.#versions.isBound) this.#ended = true;
    return this.#ended || this.#found !== undefined;
  }

  async #take(ref: ObjectRef): Promise<unknown> {
    this.#found = undefined;
    try {
      return await this.#reader.get(ref, this.#waiting);
    } catch (error) {
      // The error may be transient, so retry this version on the next call. One that has lost a part stays bound.
      const isDamaged = error instanceof ObjectLostError ? this.#reader.contains(ref) : error instanceof DecodeError;
      if (!isDamaged) this.#versions.repeat();
      throw error;
    } finally {
      ref[Symbol.dispose]();
    }
  }
}
