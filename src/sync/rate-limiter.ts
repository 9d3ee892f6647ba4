import { checkOnlyOptions, shown } from "../base/arguments.ts";
import { type Duration, parseDuration } from "../base/duration.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { SharedClock } from "../base/fake-time.ts";
import { Code } from "../native/code.ts";
import { Limited } from "../native/layout.ts";
import { checkStore } from "../store/check-store.ts";
import { type SharedStructure, StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { wholeNumber } from "./arguments.ts";

/** `PLASMID_LIMIT_GROUP_BYTES`, and the number of keys for which a group is made. It has space for 31, because keys are spread unevenly. */
const GROUP = { bytes: 4096, keys: 16 };
const MOST_KEYS = 65_536;

/** `PM_LIMIT_LONGEST_MS`. */
const LONGEST_MS = 2 ** 31;

/** `PLASMID_LIMIT_LEAD_AT`. */
const CLOCK_LEAD_AT = 4;

/** Longer keys are hashed, because the core takes 512 bytes. */
const LONG_KEY = 170;

/**
 * The limit of a RateLimiter.
 *
 * @example `const options: RateLimiterOptions = { limit: 100, window: "1m" };`
 */
export interface RateLimiterOptions {
  /** How often each key may be used in any window, from 1 to 1,000,000,000; without a default. */
  limit: number;
  /** The length of a window, up to 24 days: milliseconds, or text such as `"1m"`; without a default. */
  window: Duration;
  /** The number of keys that are used in the same window, up to 65,536. Each takes 256 bytes. Default: 8,192. */
  keys?: number;
}

/**
 * The answer of `limiter.take`.
 *
 * @example `const { ok, retryAfterMs }: RateLimit = limiter.take(user);`
 */
export interface RateLimit {
  /** True: the use is counted. False: it would exceed the limit, and is not counted. */
  ok: boolean;
  /** How often the key can still be used now. */
  remaining: number;
  /** 0, or the time after which the refused use fits, unless others come first. */
  retryAfterMs: number;
}

/**
 * Limits how often each key is used in any window of time, counted over all processes of the store.
 *
 * @example
 * ```ts
 * const limiter = new RateLimiter(store, "api", { limit: 100, window: "1m" });
 * const { ok, retryAfterMs } = limiter.take("203.0.113.7");
 * console.log(ok, retryAfterMs); // true 0
 * ```
 */
export class RateLimiter {
  /** As given. */
  readonly name: string;
  /** As given. */
  readonly limit: number;
  /** The length of a window. */
  readonly windowMs: number;
  readonly #groups: number;
  readonly #store: Store;
  #structure!: SharedStructure;
  #clock!: SharedClock;

  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(store: Store, name: string, options: RateLimiterOptions) {
    checkOnlyOptions(options, '{ limit: 100, window: "1m" }');
    this.limit = wholeNumber(options?.limit, "limit");
    this.windowMs = windowOf(options.window);
    this.#groups = groupsOf(options.keys ?? 8192);
    this.#store = checkStore(store);
    this.name = name;
    this.#open();
  }

  /**
   * Counts a use of the key, unless it exceeds the limit.
   *
   * @param uses Counts for so many. Default: 1.
   * @throws InvalidArgumentError if the key is no text, or `uses` greater than the limit.
   * @example `if (!limiter.take(user).ok) throw new Error("Too many requests.");`
   */
  take(key: string, uses = 1): RateLimit {
    if (typeof key !== "string") this.#refuse(`the key is ${shown(key)}`, "give a text");
    if (uses !== 1 && wholeNumber(uses, "uses") > this.limit)
      this.#refuse(`uses is ${uses}`, `the limit is ${this.limit}`);
    const { segment } = this.#store.internals.structures;
    let code = this.#take(key, uses);
    if (code === Code.FREED) {
      this.#open();
      code = this.#take(key, uses);
    }
    const ok = segment.check(code) === 1;
    return {
      ok,
      remaining: segment.counts[Limited.remaining / 4]!,
      retryAfterMs: segment.counts[Limited.retryMs / 4]!,
    };
  }

  #take(key: string, uses: number): number {
    const { structures } = this.#store.internals;
    const { core, at } = structures.segment;
    const bytes = structures.writeKey(key.length <= LONG_KEY ? key : Bun.SHA256.hash(key, "hex"));
    const { token } = this.#structure;
    const fakeTime = this.#clock.fakeTime();
    return fakeTime === undefined
      ? core.plasmid_limit(at, token, bytes, uses, this.limit, this.windowMs)
      : core.plasmid_limit_at(at, token, bytes, uses, this.limit, this.windowMs, fakeTime);
  }

  // A limiter with another window or size has a table of its own, so a new version of a program can change them at any time.
  #open(): void {
    const settings = `${this.windowMs}/${this.#groups}`;
    const layout = { bytes: this.#groups * GROUP.bytes, stays: false, settings };
    const { structures } = this.#store.internals;
    this.#structure = structures.open(StructureKind.limiter, this.name, layout)!;
    const { ref, buffer } = this.#structure;
    const realTime = () => structures.segment.core.plasmid_clock_ms();
    this.#clock = new SharedClock(ref.join(), realTime, new Uint32Array(buffer, CLOCK_LEAD_AT, 1));
  }

  #refuse(what: string, advice: string): never {
    throw new InvalidArgumentError(what, { store: this.#store.name }, advice);
  }
}

function windowOf(window: Duration): number {
  const ms = Math.ceil(parseDuration(window, "window"));
  if (ms >= 1 && ms <= LONGEST_MS) return ms;
  throw new InvalidArgumentError(`window is ${shown(window)}`, {}, "give between 1 ms and 24 days");
}

function groupsOf(keys: number): number {
  if (wholeNumber(keys, "keys") <= MOST_KEYS) return Math.ceil(keys / GROUP.keys);
  throw new InvalidArgumentError(`keys is ${keys}`, {}, `give at most ${MOST_KEYS}`);
}
