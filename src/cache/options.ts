import { shown } from "../base/arguments.ts";
import { type Duration, parseDuration } from "../base/duration.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import type { Size } from "../store/size.ts";

/**
 * By how much a value may expire earlier: a share of its ttl from 0 to 1, or a duration as text.
 *
 * @example `const jitter: Jitter = 0.1; // with a ttl of 60 s, a value lives for 54 to 60 s`
 */
export type Jitter = number | `${number}${"ms" | "s" | "m" | "h" | "d"}`;

/**
 * How long a value lives, and what else ends it.
 *
 * @example `const options: SetOptions = { ttl: "30s", grace: "10m", tags: ["users"] };`
 */
export interface SetOptions {
  /** For so long the value is fresh. Default: that of the cache. */
  ttl?: Duration;
  /** For so long after that, `getOrSet` may give the old value while a new one is computed, or if that fails. Default: that of the cache. */
  grace?: Duration;
  /** By how much the value may expire earlier, so that many values do not expire at once. Default: that of the cache. */
  jitter?: Jitter;
  /** `deleteByTag` deletes all values with a tag. Default: none. */
  tags?: readonly string[];
}

/**
 * How a missing value is computed.
 *
 * @example `const options: GetOrSetOptions = { ttl: "1m", timeout: "200ms", hardTimeout: "5s" };`
 */
export interface GetOrSetOptions extends SetOptions {
  /** For so long the caller waits for a new value if there is an old one within its `grace`. The work continues. Default: 0. */
  timeout?: Duration;
  /** After so long the function's `signal` is aborted, and all who wait get a TimedOutError. Default: no limit. */
  hardTimeout?: Duration;
  /** For so long after the function has thrown an error, it does not run again, and callers get the same error. Default: 0. */
  errorTtl?: Duration;
  /** Ends the wait of this caller with an AbortedError. Default: none. */
  signal?: AbortSignal;
}

/**
 * The settings of a cache. Those of `getOrSet` and `set` are the defaults for these calls.
 *
 * @example `const options: CacheOptions = { capacity: "256MiB", ttl: "1m", grace: "10m" };`
 */
export interface CacheOptions extends Omit<GetOrSetOptions, "signal" | "tags"> {
  /** The space for values, in bytes or as text like `"256MiB"`. Default: that of the existing cache, or as for a new store. */
  capacity?: Size;
  /** The directory of the store. Default: as for `Store.open`. */
  directory?: string;
  /** `"explicit"` (default): until `Cache.destroy`. `"last-close"`: until its last process ends. Fixed when the cache is made. */
  lifetime?: "explicit" | "last-close";
  /**
   * `"fresh"` (default): each call gives a new value. `"shared"`: calls of a thread give the same value until it changes, deeply frozen, which
   * costs no decoding.
   */
  decoded?: "fresh" | "shared";
  /** The most encoded values that a thread keeps decoded, in bytes or as text like `"32MiB"`. Default: 32 MiB. */
  decodedBytes?: Size;
}

/**
 * The argument of a function that computes a value.
 *
 * @example
 * ```ts
 * using cache = Cache.open<string>("pages", { capacity: "16MiB", lifetime: "last-close" });
 * const load = async ({ signal }: ComputeContext<string>) => "text";
 * await cache.getOrSet("/", load);
 * ```
 */
export interface ComputeContext<T> {
  readonly key: string;
  /** It is aborted when nobody waits for the value any more, and at the `hardTimeout`. */
  readonly signal: AbortSignal;
  /** The old value, if there is one within its `grace`. */
  readonly stale: T | undefined;
}

const CALL_NAMES = {
  ttl: 1,
  grace: 1,
  jitter: 1,
  tags: 1,
  timeout: 1,
  hardTimeout: 1,
  errorTtl: 1,
  signal: 1,
} as const;

/** The options of `set` and `getOrSet`. */
export const CALL_OPTION_NAMES = new OptionNames<GetOrSetOptions>("the cache", CALL_NAMES);

/** The options of `Cache.open`. */
export const OPEN_OPTION_NAMES = new OptionNames<CacheOptions & GetOrSetOptions>("Cache.open", {
  ...CALL_NAMES,
  capacity: 1,
  directory: 1,
  lifetime: 1,
  decoded: 1,
  decodedBytes: 1,
});

/** The settings in milliseconds. */
export interface Times {
  ttl: number;
  grace: number;
  jitter: Jitter;
  timeout: number;
  hardTimeout: number;
  errorTtl: number;
}

const DEFAULTS: Times = { ttl: Infinity, grace: 0, jitter: 0, timeout: 0, hardTimeout: Infinity, errorTtl: 0 };

/** The times of options. `defaults`: those of the cache. @throws InvalidArgumentError. */
export function timesOf(options: GetOrSetOptions | undefined, defaults: Times = DEFAULTS): Times {
  if (options === undefined || options === null) return defaults;
  const time = (name: "ttl" | "grace" | "timeout" | "hardTimeout" | "errorTtl") =>
    options[name] === undefined ? defaults[name] : parseDuration(options[name], name);
  return {
    ttl: time("ttl"),
    grace: time("grace"),
    jitter: checkJitter(options.jitter ?? defaults.jitter),
    timeout: time("timeout"),
    hardTimeout: time("hardTimeout"),
    errorTtl: time("errorTtl"),
  };
}

function checkJitter(jitter: Jitter): Jitter {
  if (typeof jitter === "string") parseDuration(jitter, "jitter");
  else if (!(typeof jitter === "number" && jitter >= 0 && jitter <= 1)) {
    throw new InvalidArgumentError(`jitter is ${shown(jitter)}`, {}, 'give a share from 0 to 1, or text like "5s"');
  }
  return jitter;
}

/** The milliseconds for which a new value is fresh. */
export function lifeOf({ ttl, jitter }: Times): number {
  if (jitter === 0 || ttl === Infinity) return ttl;
  const most = typeof jitter === "number" ? ttl * jitter : parseDuration(jitter, "jitter");
  return Math.max(0, ttl - Math.random() * most);
}

/** The tags of options. @throws InvalidArgumentError if they are no list of texts. */
export function tagsOf(options: SetOptions | undefined): readonly string[] {
  const tags: unknown = options?.tags ?? [];
  if (Array.isArray(tags) && tags.every(tag => typeof tag === "string")) return tags;
  throw new InvalidArgumentError(`tags is ${shown(tags)}`, {}, 'give a list of texts, such as ["users"]');
}
