import { checkOptionsStrict, showValue } from "../base/arguments.ts";
import { type Duration, parseDuration } from "../base/duration.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { SharedClock } from "../base/fake-time.ts";
import { LOCATION } from "../base/identity.ts";
import { OptionNames } from "../base/option-names.ts";
import { Code } from "../native/code.ts";
import { Limited } from "../native/layout.ts";
import { checkStore } from "../store/check-store.ts";
import { type SharedStructure, StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { checkCount } from "./arguments.ts";

/** A hash table bucket: its size (`PLASMID_LIMIT_GROUP_BYTES`), and the average keys planned for it (31 fit). */
const GROUP = { bytes: 4096, keys: 16 };
const MAX_KEYS = 65_536;

/** The longest window that the core supports (`PM_LIMIT_LONGEST_MS`). */
const MAX_WINDOW_MS = 2 ** 31;

/** Byte offset of the word that says how far fake timers have moved the clock ahead (`PLASMID_LIMIT_LEAD_AT`). */
const CLOCK_LEAD_AT = 4;

/** Longer keys are hashed, because the core accepts at most 512 bytes. */
const MAX_UNHASHED_KEY_LENGTH = 170;

type Action = "take" | "peek" | "reset";

/** The settings of a RateLimiter. */
export interface RateLimiterOptions {
  /** Maximum uses of each key in any window, from 1 to 1,000,000,000. No default. */
  limit: number;
  /** The length of the window, up to 24 days: milliseconds, or a string such as `"1m"`. No default. */
  window: Duration;
  /** The expected number of distinct keys per window, up to 65,536. Each takes 256 bytes. Default: 8,192. */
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
  readonly #groups: number;
  readonly #store: Store;
  #structure!: SharedStructure;
  #clock!: SharedClock;

  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(store: Store, name: string, options: RateLimiterOptions) {
    checkOptionsStrict(options, '{ limit: 100, window: "1m" }', OPTION_NAMES);
    this.limit = checkCount(options?.limit, "limit");
    this.windowMs = windowOf(options.window);
    this.#groups = groupsOf(options.keys ?? 8192);
    this.#store = checkStore(store);
    this.name = name;
    this[LOCATION] = store[LOCATION];
    this.#open();
  }

  /**
   * Counts a use of the key, unless that would exceed the limit.
   *
   * @param uses The number of uses to count. Default: 1.
   * @throws InvalidArgumentError if the key is not a string, or `uses` exceeds the limit.
   * @example `if (!limiter.take(user).ok) throw new Error("Too many requests.");`
   */
  take(key: string, uses = 1): RateLimit {
    return this.#resultOf(this.#call("take", key, uses));
  }

  /**
   * Returns whether `take` would allow the uses now, and how many the key has left. Counts nothing.
   *
   * @param uses The number of uses to ask about. Default: 1.
   * @throws InvalidArgumentError as for `take`.
   * @example `const { ok, remaining } = limiter.peek(user);`
   */
  peek(key: string, uses = 1): RateLimit {
    return this.#resultOf(this.#call("peek", key, uses));
  }

  /**
   * Forgets the key's uses, for all processes.
   *
   * @throws InvalidArgumentError if the key is not a string.
   * @example `limiter.reset(user); // after a successful login, for example`
   */
  reset(key: string): void {
    this.#call("reset", key, 1);
  }

  #resultOf(code: number): RateLimit {
    const { counts } = this.#store.internals.structures.segment;
    return { ok: code === 1, remaining: counts[Limited.remaining / 4]!, retryAfterMs: counts[Limited.retryMs / 4]! };
  }

  #call(action: Action, key: string, uses: number): number {
    if (typeof key !== "string") this.#throwInvalid(`the key is ${showValue(key)}`, "pass a string");
    if (uses !== 1 && checkCount(uses, "uses") > this.limit)
      this.#throwInvalid(`uses is ${uses}`, `the limit is ${this.limit}`);
    let code = this.#callCore(action, key, uses);
    if (code === Code.FREED) {
      this.#open();
      code = this.#callCore(action, key, uses);
    }
    return this.#store.internals.structures.segment.check(code);
  }

  #callCore(action: Action, key: string, uses: number): number {
    const { structures } = this.#store.internals;
    const { core, at } = structures.segment;
    const bytes = structures.writeKey(key.length <= MAX_UNHASHED_KEY_LENGTH ? key : Bun.SHA256.hash(key, "hex"));
    const { token } = this.#structure;
    // 0 selects the real clock.
    const time = this.#clock.fakeTime() ?? 0;
    if (action === "take") return core.plasmid_limit_at(at, token, bytes, uses, this.limit, this.windowMs, time);
    if (action === "peek") return core.plasmid_limit_peek(at, token, bytes, uses, this.limit, this.windowMs, time);
    return core.plasmid_limit_reset(at, token, bytes, this.windowMs, time);
  }

  // Opens the limiter's table. Each combination of window and size has its own table, so an application can change
  // these settings at any time.
  #open(): void {
    const settings = `${this.windowMs}/${this.#groups}`;
    const layout = { bytes: this.#groups * GROUP.bytes, isPersistent: false, settings };
    const { structures } = this.#store.internals;
    this.#structure = structures.open(StructureKind.limiter, this.name, layout)!;
    const { ref, buffer } = this.#structure;
    const realTime = () => structures.segment.core.plasmid_clock_ms();
    this.#clock = new SharedClock(ref.join(), realTime, new Uint32Array(buffer, CLOCK_LEAD_AT, 1));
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

function groupsOf(keys: number): number {
  if (checkCount(keys, "keys") <= MAX_KEYS) return Math.ceil(keys / GROUP.keys);
  throw new InvalidArgumentError(`keys is ${keys}`, {}, `use at most ${MAX_KEYS}`);
}
