import { checkChoice } from "../../base/arguments.ts";
import {
  AbortedError,
  LockTimeoutError,
  ObjectLostError,
  StoreClosedError,
  StoreDestroyedError,
} from "../../base/errors.ts";
import { IDENTITY, newIdentity } from "../../base/identity.ts";
import { DecodeError } from "../../codec/wire/errors.ts";
import { isGone } from "../../native/failure.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { countAsWait } from "../wait/thread-waits.ts";
import { signalOf, type WaitOptions } from "../wait/wait-options.ts";
import type { Listener, WaitQueue } from "../wait/wait-queue.ts";
import type { CurrentOptions, VersionReader } from "./current.ts";
import { listenWeakly } from "./listen.ts";
import type { Versions } from "./name-versions.ts";

/** Options for `store.follow`. */
export interface FollowOptions extends CurrentOptions {
  /** Ends the loop when aborted. Default: none. */
  signal?: AbortSignal;
  /**
   * What to do when the name is unbound: `"end"` the loop, or `"wait"` (default) until it is bound. A loop that waits first
   * yields `undefined` if it has yielded a value.
   */
  whenUnbound?: "wait" | "end";
}

interface FollowedStore {
  readonly name: string;
  contains(ref: ObjectRef): boolean;
}

const ENDS = [AbortedError, StoreClosedError, StoreDestroyedError];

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
export class Follower<T = unknown> implements AsyncIterableIterator<T>, AsyncDisposable, Listener {
  /** @internal */
  readonly [IDENTITY] = newIdentity();
  readonly #versions: Versions;
  readonly #waits: WaitQueue;
  readonly #store: FollowedStore;
  readonly #reader: VersionReader;
  readonly #waiting: WaitOptions;
  readonly #endsUnbound: boolean;
  #found: ObjectRef | undefined;
  #ended = false;
  /** Whether `next` has returned a version, and has not reported since that the name is unbound. */
  #hasValue = false;
  /** Set with `retireAfter`, where the follower also listens between `next` calls, so a slow loop retires on time. */
  readonly #unlisten: (() => void) | undefined;
  /** Whether the listener has to find out when the version that `next` returned is replaced. */
  #isWatching = false;
  /** Makes concurrent `next` calls run one at a time. Resolves to nothing, so that it retains no value. */
  #queue: Promise<void> = Promise.resolve();

  /** @internal */
  constructor(
    store: FollowedStore,
    versions: Versions,
    waits: WaitQueue,
    reader: VersionReader,
    options: FollowOptions | undefined,
  ) {
    const { whenUnbound = "wait" } = options ?? {};
    checkChoice(whenUnbound, "whenUnbound", ["wait", "end"], { store: store.name });
    const signal = signalOf(options, store.name);
    this.#waiting = signal === undefined ? {} : { signal };
    this.#endsUnbound = whenUnbound === "end";
    this.#versions = versions;
    this.#waits = waits;
    this.#store = store;
    this.#reader = reader;
    reader.setWatcher?.(this);
    this.#unlisten = reader.onReplaced && listenWeakly(waits, this, versions.waker, () => versions.stop?.());
  }

  /**
   * Waits for a version that has not been returned yet, and returns the latest one. If the name is freed instead,
   * returns `undefined` as the value, once.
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
    this.#end();
    this.#waits.wake(this.#versions.waker);
    return { done: true, value: undefined };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** @internal */
  onWake(): void {
    if (!this.#isWatching) return;
    try {
      if (this.#waiting.signal?.aborted) this.#end();
      else this.#noticeReplacement();
    } catch (error) {
      // The next call of `next` throws any other error.
      if (error instanceof LockTimeoutError) throw error;
    }
  }

  /** @internal */
  onEnd(): void {
    this.#unlisten!();
  }

  #noticeReplacement(): void {
    using ref = this.#versions.next();
    if (ref === undefined && this.#versions.isBound) return;
    this.#isWatching = false;
    this.#reader.onReplaced!();
    // `next` will look up the latest version again, so that nothing is held for a slow loop.
    this.#versions.repeat();
  }

  // The latest version is never retired after this, because nothing replaces it in the application.
  #end(): void {
    this.#ended = true;
    this.#isWatching = false;
    this.#versions.stop?.();
    this.#unlisten?.();
    this.#reader.setWatcher?.(undefined);
  }

  async #next(): Promise<IteratorResult<T, undefined>> {
    this.#isWatching = false;
    while (!this.#ended) {
      try {
        await this.#waits.until(() => this.#poll(), this.#waiting, undefined, this.#versions.waker);
        if (this.#found !== undefined) return { done: false, value: (await this.#take(this.#found)) as T };
        if (!this.#ended) return this.#reportUnbound();
      } catch (error) {
        if (ENDS.some(type => error instanceof type)) this.#ended = true;
        // Keep going if the version was replaced or freed during the read.
        else if (!isGone(error)) throw error;
      }
    }
    this.#end();
    return { done: true, value: undefined };
  }

  #poll(): boolean {
    if (this.#ended) return true;
    this.#found = this.#versions.next();
    if (this.#found !== undefined || !this.#versions.isBound) this.#reader.onReplaced?.();
    if (this.#endsUnbound && !this.#versions.isBound) this.#ended = true;
    return this.#ended || this.#found !== undefined || (this.#hasValue && !this.#versions.isBound);
  }

  #reportUnbound(): IteratorResult<T, undefined> {
    this.#hasValue = false;
    // The poll may have started a lookup, which must not keep the process alive until the next call.
    this.#versions.stop?.();
    return { done: false, value: undefined as T };
  }

  async #take(ref: ObjectRef): Promise<unknown> {
    this.#found = undefined;
    try {
      const value = await this.#reader.get(ref, this.#waiting);
      this.#hasValue = true;
      this.#isWatching = this.#unlisten !== undefined && !this.#ended;
      // It may have been replaced during the read.
      if (this.#isWatching) this.#waits.wake(this.#versions.waker);
      return value;
    } catch (error) {
      // The error may be transient, so retry this version on the next call, unless it is damaged. An ObjectLostError
      // for an object that still exists means that one of its parts is lost.
      const isDamaged = error instanceof ObjectLostError ? this.#store.contains(ref) : error instanceof DecodeError;
      if (!isDamaged) this.#versions.repeat();
      throw error;
    } finally {
      ref[Symbol.dispose]();
    }
  }
}
