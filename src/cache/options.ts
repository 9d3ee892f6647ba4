import { showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { OptionNames } from "../base/option-names.ts";
import { type Duration, parseDuration, tryParseDuration } from "../base/units/duration.ts";
import type { Size } from "../base/units/size.ts";
import { random } from "../runtime/values/random.ts";
import type { OpenOptions } from "../store/options.ts";

/** The maximum random reduction of a value's ttl: a fraction from 0 to 1, or a duration string. */
export type Jitter = number | `${number}${"ms" | "s" | "m" | "h" | "d"}`;

/** Computes a value's ttl when the value is stored. A negative duration counts as 0. */
export type TtlFunction<T> = (value: T, key: string) => Duration;

/** A value's lifetime and tags. */
export interface SetOptions<T = unknown> {
  /** How long the value is fresh: milliseconds, a string like `"1m"`, or a function. Default: the cache's setting. */
  ttl?: Duration | TtlFunction<T>;
  /**
   * How long after `ttl` `getOrSet` may return the stale value while a refresh runs or after one fails:
   * milliseconds, or a string like `"1m"`. Default: the cache's setting.
   */
  grace?: Duration;
  /**
   * Randomly shortens the ttl by up to this much, so that values don't all expire at once. Default: the cache's
   * setting.
   */
  jitter?: Jitter;
  /** Tags for `deleteByTag` and `expireByTag`. Default: none. */
  tags?: readonly string[];
}

/** How a missing value is computed. */
export interface GetOrSetOptions<T = unknown> extends SetOptions<T> {
  /**
   * How long to wait for a refresh before returning a stale value: milliseconds, or a string like `"1s"`. The refresh
   * continues in the background. Default: 0.
   */
  timeout?: Duration;
  /**
   * Time limit for the computation: milliseconds, or a string like `"5s"`. Aborts its `signal` and rejects all waiters
   * with a TimedOutError. Default: no limit.
   */
  hardTimeout?: Duration;
  /** How long callers get a cached error instead of a new attempt: milliseconds, or a string like `"5s"`. Default: 0. */
  errorTtl?: Duration;
  /** Aborts this caller's wait with an AbortedError. Default: none. */
  signal?: AbortSignal;
}

/** The settings of a cache. Options of `getOrSet` and `set` that are given here become their defaults. */
export interface CacheOptions<T = unknown>
  extends Omit<GetOrSetOptions<T>, "signal" | "tags">,
    Pick<OpenOptions, "resolve" | "imports" | "unknown"> {
  /**
   * The space for values, in bytes or as a string like `"256MiB"`. The first process that states it sets it. Default:
   * that of the existing cache, or as for a new store.
   */
  capacity?: Size;
  /** The maximum number of entries, as for `Store.open`. Raise it for small values. Default: capacity / 256. */
  maxObjects?: number;
  /** The maximum number of processes that have the cache open. Default: as for `Store.open`. */
  maxClients?: number;
  /** The directory of the store. Default: as for `Store.open`. */
  directory?: string;
  /**
   * `"explicit"` (default): until `Cache.destroy`. `"last-close"`: until the last process closes it or exits. The
   * first process that states it sets it.
   */
  lifetime?: "explicit" | "last-close";
  /** When the cache may force a garbage collection, as for `Store.open`. Default: `PLASMID_GC`, or `"auto"`. */
  gc?: "auto" | "on-pressure" | "never";
  /**
   * `"fresh"` (default): each call returns its own copy of the value. `"shared"`: calls in a thread return the same
   * deeply frozen value until it changes, which avoids decoding. Binary data and the results of reducers and serializers
   * are shared too, but not frozen.
   */
  decoded?: "fresh" | "shared";
  /**
   * Size limit of each thread's cache of decoded values, measured by encoded size: in bytes, or a string like
   * `"32MiB"`. Default: 32 MiB.
   */
  decodedBytes?: Size;
}

/** The argument of a function that computes a value. */
export interface ComputeContext<T> {
  readonly key: string;
  /** Aborted when no caller is waiting for the value, or after `hardTimeout`. */
  readonly signal: AbortSignal;
  /** The stale value, if there is one within its `grace` period. */
  readonly stale: T | undefined;
}

export const SET_OPTION_NAMES = new OptionNames<SetOptions>("cache.set", { ttl: 1, grace: 1, jitter: 1, tags: 1 });

export const UPDATE_OPTION_NAMES = SET_OPTION_NAMES.extend("cache.update", {});

export const GET_OR_SET_OPTION_NAMES = SET_OPTION_NAMES.extend<GetOrSetOptions>("cache.getOrSet", {
  timeout: 1,
  hardTimeout: 1,
  errorTtl: 1,
  signal: 1,
});

export const DESTROY_OPTION_NAMES = new OptionNames<{ directory?: string }>("Cache.destroy", { directory: 1 });

export const OPEN_OPTION_NAMES = new OptionNames<CacheOptions>(
  "Cache.open",
  {
    ttl: 1,
    grace: 1,
    jitter: 1,
    timeout: 1,
    hardTimeout: 1,
    errorTtl: 1,
    capacity: 1,
    maxObjects: 1,
    maxClients: 1,
    directory: 1,
    lifetime: 1,
    gc: 1,
    decoded: 1,
    decodedBytes: 1,
    resolve: 1,
    imports: 1,
    unknown: 1,
  },
  { tags: "Pass it to each call.", signal: "Pass it to each call." },
);

/** The cache's time settings, parsed. All but `jitter` are in milliseconds. */
export interface Durations {
  ttl: number | TtlFunction<never>;
  grace: number;
  jitter: Jitter;
  timeout: number;
  hardTimeout: number;
  errorTtl: number;
}

const DEFAULTS: Durations = { ttl: Infinity, grace: 0, jitter: 0, timeout: 0, hardTimeout: Infinity, errorTtl: 0 };

/** Parses the durations in `options`, falling back to the cache's `defaults`. @throws InvalidArgumentError. */
export function durationsOf(options: GetOrSetOptions<never> | undefined, defaults: Durations = DEFAULTS): Durations {
  if (options === undefined || options === null) return defaults;
  const time = (name: "grace" | "timeout" | "hardTimeout" | "errorTtl") =>
    options[name] === undefined ? defaults[name] : parseDuration(options[name], name);
  const { ttl = defaults.ttl } = options;
  return {
    ttl: typeof ttl === "function" ? ttl : parseDuration(ttl, "ttl"),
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
    throw new InvalidArgumentError(
      `jitter is ${showValue(jitter)}`,
      {},
      'pass a fraction from 0 to 1, or a duration like "5s"',
    );
  }
  return jitter;
}

/** Returns the ttl of a new value, with jitter applied. */
export function ttlOf({ ttl: option, jitter }: Durations, value: unknown, key: string): number {
  const ttl = typeof option === "number" ? option : computedTtl(option(value as never, key));
  if (jitter === 0 || ttl === Infinity) return ttl;
  const maxJitter = typeof jitter === "number" ? ttl * jitter : parseDuration(jitter, "jitter");
  return Math.max(0, ttl - random() * maxJitter);
}

// A ttl that is computed from a deadline is negative once that has passed.
function computedTtl(ttl: Duration): number {
  const isNegative = typeof ttl === "number" ? ttl < 0 : typeof ttl === "string" && isNegativeDuration(ttl);
  return isNegative ? 0 : parseDuration(ttl, "the result of the ttl function");
}

function isNegativeDuration(text: string): boolean {
  return text.startsWith("-") && tryParseDuration(text.slice(1)) !== undefined;
}

/** Returns the tags in `options`. @throws InvalidArgumentError if they are not an array of strings. */
export function tagsOf(options: SetOptions<never> | undefined): readonly string[] {
  const tags: unknown = options?.tags ?? [];
  if (Array.isArray(tags) && tags.every(tag => typeof tag === "string")) return tags;
  throw new InvalidArgumentError(`tags is ${showValue(tags)}`, {}, 'pass an array of strings, such as ["users"]');
}
