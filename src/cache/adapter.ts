/** What the adapters for Keyv and unstorage have in common. */

import { showValue } from "../base/arguments.ts";
import { InvalidArgumentError, StoreClosedError, StoreDestroyedError } from "../base/errors.ts";
import { tryParseDuration } from "../base/units/duration.ts";
import { Cache } from "./cache.ts";
import type { CacheOptions } from "./options.ts";

/** A cache that is opened again once it has been closed or destroyed, because the users of an adapter cannot do that. */
export class ReopeningCache {
  readonly #name: string;
  readonly #options: CacheOptions;
  #cache: Cache | undefined;

  constructor(name: string, options: CacheOptions) {
    this.#name = name;
    this.#options = options;
  }

  /** Returns the result of `call`, which runs a second time if it finds the cache closed or destroyed. */
  use<Result>(call: (cache: Cache) => Result): Result {
    try {
      return call(this.#open());
    } catch (error) {
      if (!(error instanceof StoreDestroyedError || error instanceof StoreClosedError)) throw error;
      this.close();
      return call(this.#open());
    }
  }

  /** Returns a cache that is usable now. */
  current(): Cache {
    return this.use(cache => {
      cache.has("");
      return cache;
    });
  }

  close(): void {
    this.#cache?.close();
    this.#cache = undefined;
  }

  #open(): Cache {
    this.#cache ??= Cache.open(this.#name, this.#options);
    return this.#cache;
  }
}

const UNIT_MS = { milliseconds: 1, seconds: 1000 };

/**
 * Converts a ttl to milliseconds as the adapters for Redis do: a number may be a string, and 0 means none.
 *
 * @throws InvalidArgumentError
 */
export function ttlIn(unit: keyof typeof UNIT_MS, ttl: unknown): number | undefined {
  if (!ttl) return undefined;
  const count = ["number", "string", "bigint"].includes(typeof ttl) ? Number(ttl) : NaN;
  const ms = Number.isNaN(count) ? tryParseDuration(ttl) : count * UNIT_MS[unit];
  if (ms !== undefined) return ms || undefined;
  throw new InvalidArgumentError(`ttl is ${showValue(ttl)}`, {}, `use ${unit}, or a string like "30s" or "5m"`);
}

/** Applies `ttlIn` to the default ttl. A number stays in milliseconds, as for `Cache.open`. */
export function withTtlIn(unit: keyof typeof UNIT_MS, options: CacheOptions): CacheOptions {
  const { ttl } = options;
  return { ...options, ttl: typeof ttl === "string" || ttl === 0 || ttl === null ? ttlIn(unit, ttl) : ttl };
}

/** Stores a value. With a negative ttl it has already expired, so the key is deleted. Returns false if there is no space. */
export function setFor(cache: Cache, key: string, value: unknown, ttl: number | undefined): boolean {
  if (ttl === undefined || ttl > 0) return cache.set(key, value, ttl === undefined ? undefined : { ttl });
  cache.delete(key);
  return true;
}
