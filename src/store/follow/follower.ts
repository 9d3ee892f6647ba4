import { checkOnlyOptions, shown } from "../../base/arguments.ts";
import {
  AbortedError,
  FreedError,
  InvalidArgumentError,
  ObjectLostError,
  StoreClosedError,
  StoreDestroyedError,
} from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { DecodeError } from "../../codec/wire/errors.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { signalOf, type WaitOptions } from "../wait/wait-options.ts";
import type { WaitQueue } from "../wait/wait-queue.ts";
import type { NameVersions } from "./name-versions.ts";

/**
 * How a name is followed.
 *
 * @example `const options: FollowOptions = { whenUnbound: "end", signal: AbortSignal.timeout(1000) };`
 */
export interface FollowOptions {
  /** Ends the loop when aborted. Default: none. */
  signal?: AbortSignal;
  /** `"end"`: the loop ends when the name is bound to nothing. Default: `"wait"`, until it is bound again. */
  whenUnbound?: "wait" | "end";
}

const OPTION_NAMES = new OptionNames<FollowOptions>("follow", { signal: 1, whenUnbound: 1 });

const ENDS = [AbortedError, StoreClosedError, StoreDestroyedError];
const GONE = [FreedError, ObjectLostError];

const nothing = () => undefined;

/**
 * The newest values of a name, for `for await`. It ends with `return()` (at the end of the loop), with its signal, or with the store. It keeps
 * no value, and lets the process end while nobody waits for the next one.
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
  readonly #versions: NameVersions;
  readonly #waits: WaitQueue;
  readonly #read: (ref: ObjectRef, options: WaitOptions) => Promise<unknown>;
  readonly #waiting: WaitOptions;
  readonly #endsUnbound: boolean;
  #found: ObjectRef | undefined;
  #ended = false;
  /** Settles after all calls of `next` so far. It must not keep their values. */
  #turn: Promise<void> = Promise.resolve();

  /** @internal Made by `store.follow`. */
  constructor(
    store: string,
    versions: NameVersions,
    waits: WaitQueue,
    read: (ref: ObjectRef, options: WaitOptions) => Promise<unknown>,
    options: FollowOptions | undefined,
  ) {
    checkOnlyOptions(options, '{ whenUnbound: "end" }', OPTION_NAMES);
    const { whenUnbound = "wait" } = options ?? {};
    if (whenUnbound !== "wait" && whenUnbound !== "end")
      throw new InvalidArgumentError(`whenUnbound is ${shown(whenUnbound)}`, { store }, 'give "wait" or "end"');
    const signal = signalOf(options, store);
    this.#waiting = signal === undefined ? {} : { signal };
    this.#endsUnbound = whenUnbound === "end";
    this.#versions = versions;
    this.#waits = waits;
    this.#read = read;
  }

  /**
   * The newest value, when there is one that was not returned before.
   *
   * @throws (rejects) DecodeError, StoreFullError, LockTimeoutError: the next call continues.
   * @example
   * ```ts
   * store.put("first", { name: "greeting" });
   * const { value: greeting } = await store.follow("greeting").next();
   * ```
   */
  next(): Promise<IteratorResult<T, undefined>> {
    const next = this.#turn.then(() => this.#next());
    this.#turn = next.then(nothing, nothing);
    return next;
  }

  /**
   * Ends the loop. A second call does nothing.
   *
   * @example
   * ```ts
   * const greetings = store.follow("greeting");
   * await greetings.return();
   * ```
   */
  async return(): Promise<IteratorResult<T, undefined>> {
    this.#ended = true;
    this.#waits.look();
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
        await this.#waits.until(() => this.#look(), this.#waiting, nothing);
        if (this.#found !== undefined) return { done: false, value: (await this.#take(this.#found)) as T };
      } catch (error) {
        if (ENDS.some(type => error instanceof type)) this.#ended = true;
        // It was replaced or freed while it was read.
        else if (!GONE.some(type => error instanceof type)) throw error;
      }
    }
    return { done: true, value: undefined };
  }

  #look(): boolean {
    if (this.#ended) return true;
    this.#found = this.#versions.next();
    if (this.#endsUnbound && !this.#versions.isBound) this.#ended = true;
    return this.#ended || this.#found !== undefined;
  }

  async #take(ref: ObjectRef): Promise<unknown> {
    this.#found = undefined;
    try {
      return await this.#read(ref, this.#waiting);
    } catch (error) {
      // The next call may succeed.
      if (!(error instanceof DecodeError)) this.#versions.repeat();
      throw error;
    } finally {
      ref[Symbol.dispose]();
    }
  }
}
