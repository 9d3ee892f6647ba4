import { checkOptions, isCallback, showValue } from "../base/arguments.ts";
import { InvalidArgumentError, StoreFullError } from "../base/errors.ts";
import { LOCATION } from "../base/identity.ts";
import { OptionNames } from "../base/option-names.ts";
import { type Duration, parseDuration } from "../base/units/duration.ts";
import { warnOnce } from "../base/warnings.ts";
import { REDUCE } from "../codec/classes/serializers.ts";
import { type Destination, REDUCE_FOR_STORE } from "../codec/wire/parts.ts";
import { Code, LimitAction } from "../native/code.ts";
import { Limited, LimitOverflow, u64 } from "../native/layout.ts";
import { arrayOver } from "../native/views.ts";
import { idText, refAt } from "../object/ref.ts";
import { SharedClock } from "../runtime/time/fake-time.ts";
import { sha256 } from "../runtime/values/hash.ts";
import { structuresOf } from "../store/access.ts";
import { checkStore } from "../store/check-store.ts";
import { handleOpeners, reduceHandle, refuseHandle } from "../store/handles.ts";
import type { SharedStructures } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { STRUCTURE_RESTORE_TIMEOUT_MS } from "../store/timeouts.ts";
import { checkCount } from "./arguments.ts";
import { type LimiterTable, openLimiterTable } from "./limiter-table.ts";

/** The number of keys that fit even if each has uses in all 15 buckets of its window (`PM_SHARD_MAX_CELLS`). */
const MAX_KEYS = 25_000_000;

/** The maximum spills or restores in one call, and the minimum size of a spill, so that spill files are not tiny. */
const SPILL = { attempts: 4, minBytes: 2 ** 20 };

/** The longest window that the core supports (`PM_LIMIT_LONGEST_MS`). */
const MAX_WINDOW_MS = 2 ** 31;

/** Byte offset of the word that says how far fake timers have moved the clock ahead (`PLASMID_LIMIT_LEAD_AT`). */
const CLOCK_LEAD_AT = 4;

/** Longer keys are hashed, because the core accepts at most 512 bytes. */
const MAX_UNHASHED_KEY_LENGTH = 170;

/** The settings of a RateLimiter. */
export interface RateLimiterOptions {
  /** Maximum uses of each key in any window, from 1 to 1,000,000,000. No default. */
  limit: number;
  /** The length of the window, up to 24 days: milliseconds, or a string such as `"1m"`. No default. */
  window: Duration;
  /**
   * The number of distinct keys per window that must fit, up to 25,000,000. It bounds the limiter's memory: with more
   * keys, one may be rejected early. Default: the limiter grows while the store has room, and never rejects a key early.
   */
  keys?: number;
}

const OPTION_NAMES = new OptionNames<RateLimiterOptions>("RateLimiter", { limit: 1, window: 1, keys: 1 });

/** The result of `limiter.take` and `limiter.peek`. */
export interface RateLimit {
  /** True if the use is within the limit. `take` counts only such a use, and `peek` counts none. */
  ok: boolean;
  /** The number of uses that the key has left right now. */
  remaining: number;
  /** Milliseconds until a rejected use would be allowed, if no other uses come first; 0 if `ok`. */
  retryAfterMs: number;
}

/** The result of `limiter.stats()`, for all processes. */
export interface RateLimiterStats {
  /** The memory that the limiter takes in the store. */
  bytes: number;
  /** The number of takes that found no room for their key, or were charged for other keys as a result. Normally 0. */
  overflows: number;
}

/**
 * A sliding-window rate limiter per key, shared by all processes of the store.
 *
 * @example
 * ```ts
 * const limiter = new RateLimiter(store, "api", { limit: 100, window: "1m" });
 * const { ok, retryAfterMs } = limiter.take("203.0.113.7");
 * console.log(ok, retryAfterMs); // true 0
 * ```
 */
export class RateLimiter {
  /** The name passed to the constructor. */
  readonly name: string;
  /** Maximum uses of each key in any window. */
  readonly limit: number;
  /** The length of the window in milliseconds. */
  readonly windowMs: number;
  /** @internal */
  readonly [LOCATION]: string;
  readonly #keys: number | undefined;
  readonly #store: Store;
  readonly #structures: SharedStructures;
  #tables!: LimiterTable;
  #clock!: SharedClock;
  #hasWarned = false;

  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(store: Store, name: string, options: RateLimiterOptions) {
    checkOptions(options, '{ limit: 100, window: "1m" }', OPTION_NAMES);
    this.limit = checkCount(options?.limit, "limit");
    this.windowMs = windowOf(options.window);
    this.#keys = keysOf(options.keys);
    this.#store = checkStore(store);
    this.#structures = structuresOf(store);
    this.name = name;
    this[LOCATION] = store[LOCATION];
    this.#open();
  }

  /**
   * Counts a use of the key, unless that would exceed the limit.
   *
   * @param uses The number of uses to count. Default: 1.
   * @throws InvalidArgumentError if the key is not a string, or `uses` exceeds the limit; without `keys`,
   * StoreFullError if the limiter has had no room to grow, and cannot tell whether the use is within the limit.
   * @example `if (!limiter.take(user).ok) throw new Error("Too many requests.");`
   */
  take(key: string, uses?: number): RateLimit;
  take(key: string, uses = 1, list?: unknown): RateLimit {
    return this.#resultOf(this.#call(LimitAction.TAKE, key, isCallback(list) ? 1 : uses));
  }

  /**
   * Returns whether `take` would allow the uses now, and how many the key has left. Counts nothing.
   *
   * @param uses The number of uses to ask about. Default: 1.
   * @throws InvalidArgumentError and StoreFullError, as for `take`.
   * @example `const { ok, remaining } = limiter.peek(user);`
   */
  peek(key: string, uses?: number): RateLimit;
  peek(key: string, uses = 1, list?: unknown): RateLimit {
    return this.#resultOf(this.#call(LimitAction.PEEK, key, isCallback(list) ? 1 : uses));
  }

  /**
   * Forgets the key's uses, for all processes.
   *
   * @throws InvalidArgumentError if the key is not a string.
   * @example `limiter.reset(user); // after a successful login, for example`
   */
  reset(key: string): void {
    this.#call(LimitAction.RESET, key, 1);
  }

  /**
   * Returns the limiter's size, and how often it had no room for a key.
   *
   * @example `if (limiter.stats().overflows > 0) console.log("The limiter needs more room.");`
   */
  stats(): RateLimiterStats {
    // Any call frees the memory of expired keys, and reopens a limiter that was freed.
    this.#call(LimitAction.PEEK, "", 1);
    const { table, overflow } = this.#tables;
    const header = arrayOver(Uint32Array, overflow?.buffer ?? new ArrayBuffer(LimitOverflow.size));
    const overflows = u64(header, LimitOverflow.crowded);
    return { bytes: table.buffer.byteLength + u64(header, LimitOverflow.bytes), overflows };
  }

  /** @internal */
  [REDUCE](): never {
    return refuseHandle("RateLimiter");
  }

  /** @internal */
  [REDUCE_FOR_STORE]({ destination }: { destination: Destination | null }): unknown[] {
    const options = { limit: this.limit, window: this.windowMs, keys: this.#keys };
    return reduceHandle(destination, "RateLimiter", this.#store, this.name, options);
  }

  static {
    handleOpeners.set(
      "RateLimiter",
      (store, name: string, options: RateLimiterOptions) => new RateLimiter(store, name, options),
    );
  }

  #resultOf(code: number): RateLimit {
    const { counts } = this.#structures.segment;
    const result = {
      ok: code === 1,
      remaining: counts[Limited.remaining / 4]!,
      retryAfterMs: counts[Limited.retryMs / 4]!,
    };
    if (counts[Limited.crowded / 4] !== 0) this.#onCrowded(result.ok);
    return result;
  }

  #call(action: number, key: string, uses: number): number {
    if (typeof key !== "string") this.#throwInvalid(`the key is ${showValue(key)}`, "pass a string");
    if (uses !== 1 && checkCount(uses, "uses") > this.limit)
      this.#throwInvalid(`uses is ${uses}`, `the limit is ${this.limit}`);
    const code = this.#callCore(action, key, uses);
    return code >= 0 ? code : this.#retry(code, action, key, uses);
  }

  // Retries a call after reopening, restoring or spilling, depending on the error code. The last attempt sets FINAL,
  // which makes the core answer without the memory that it asked for.
  #retry(failure: number, action: number, key: string, uses: number): number {
    const { segment } = this.#structures;
    const { core, at, counts } = segment;
    let code = failure;
    for (let attempt = 1; code < 0 && attempt <= SPILL.attempts; attempt++) {
      let hasHelped = true;
      if (code === Code.FREED) {
        this.#open();
      } else if (code === Code.SPILLED) {
        const spilled = refAt(counts, Limited.ref / 4);
        hasHelped = segment.checkLock(segment.byRef.restore(spilled, STRUCTURE_RESTORE_TIMEOUT_MS)) >= 0;
      } else if (code === Code.STORE_FULL) {
        hasHelped = segment.checkLock(core.plasmid_spill(at, Math.max(counts[Limited.bytes / 4]!, SPILL.minBytes))) > 0;
      } else {
        break;
      }
      const isFinal = !hasHelped || attempt === SPILL.attempts;
      code = this.#callCore(isFinal ? action | LimitAction.FINAL : action, key, uses);
    }
    return segment.check(code);
  }

  #callCore(action: number, key: string, uses: number): number {
    const { core, at } = this.#structures.segment;
    const bytes = this.#structures.writeKey(key.length <= MAX_UNHASHED_KEY_LENGTH ? key : sha256(key));
    const { table, overflow } = this.#tables;
    // 0 selects the real clock.
    const time = this.#clock.fakeTime() ?? 0;
    const { limit, windowMs } = this;
    const keys = this.#keys ?? 0;
    return core.plasmid_limit_use(
      at,
      table.token,
      overflow?.token ?? 0,
      action,
      bytes,
      uses,
      limit,
      windowMs,
      keys,
      time,
    );
  }

  #open(): void {
    this.#tables = openLimiterTable(this.#structures, this.name, this.windowMs, this.#keys);
    const { ref, buffer } = this.#tables.table;
    const realTime = () => this.#structures.segment.core.plasmid_clock_ms();
    this.#clock = new SharedClock(idText(ref), realTime, arrayOver(Uint32Array, buffer, CLOCK_LEAD_AT, 1));
  }

  // The key's count may include uses of other keys. So a use that is allowed is within the limit, but a rejected one
  // may be too.
  #onCrowded(isAllowed: boolean): void {
    if (this.#keys === undefined && !isAllowed) {
      const what = `the rate limiter ${JSON.stringify(this.name)} has had no room to count each key, so it cannot decide`;
      const error = new StoreFullError(what, { store: this.#store.name });
      error.message += " To reject such uses instead, set the option keys.";
      throw error;
    }
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const what = `The rate limiter ${JSON.stringify(this.name)} of store ${JSON.stringify(this.#store.name)}`;
    const advice =
      this.#keys === undefined
        ? "Raise the store's capacity"
        : `Raise or remove the option keys (now ${this.#keys}), and check that the store has room`;
    const text = `${what} is crowded: some keys share a count. ${advice}. stats().overflows counts these takes.`;
    warnOnce("PLASMID_LIMITER_CROWDED", `${this[LOCATION]} ${this.name}`, () => text);
  }

  #throwInvalid(what: string, advice: string): never {
    throw new InvalidArgumentError(what, { store: this.#store.name }, advice);
  }
}

function windowOf(window: Duration): number {
  const ms = Math.ceil(parseDuration(window, "window"));
  if (ms >= 1 && ms <= MAX_WINDOW_MS) return ms;
  throw new InvalidArgumentError(`window is ${showValue(window)}`, {}, "use a duration between 1 ms and 24 days");
}

function keysOf(keys: number | undefined): number | undefined {
  if (keys == null || checkCount(keys, "keys") <= MAX_KEYS) return keys ?? undefined;
  throw new InvalidArgumentError(`keys is ${keys}`, {}, `use at most ${MAX_KEYS}, or leave it out`);
}
