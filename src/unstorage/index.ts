/**
 * An unstorage driver (also for Nitro and Nuxt) backed by a cache that all processes share.
 *
 * @module
 */

import { checkOptionsStrict, showValue, warnOnce } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { tryParseDuration } from "../base/units/duration.ts";
import { Cache, type CacheOptions } from "../cache/index.ts";
import { OPEN_OPTION_NAMES } from "../cache/options.ts";

/** The options of `plasmidDriver`: the name of the cache, and its settings. */
export interface PlasmidDriverOptions extends CacheOptions {
  /** The name of the cache, as for `Cache.open`. No default. */
  name: string;
  /** Set in the configuration of Nitro and Nuxt. The cache is then opened on first use. No default. */
  driver?: string;
}

const OPTION_NAMES = OPEN_OPTION_NAMES.extend<PlasmidDriverOptions>("plasmidDriver", {
  name: 1,
  driver: 1,
});

/**
 * A driver for `createStorage`. It is also the default export, so Nitro and Nuxt accept
 * `driver: "plasmid-store/unstorage"`.
 *
 * A numeric `ttl` is in milliseconds in `options`, as for `Cache.open`, but in seconds in `setItem`, as everywhere in
 * unstorage. A string such as `"30s"` means the same in both. In `setItem`, 0 selects the cache's ttl, and a negative
 * number removes the item.
 *
 * @example
 * ```ts
 * import { createStorage } from "unstorage";
 *
 * const storage = createStorage({ driver: plasmidDriver({ name: "pages" }) });
 * await storage.setItem("users:1", { name: "Ada" });
 * console.log(await storage.getItem("users:1")); // { name: "Ada" }
 * await storage.dispose();
 * ```
 */
export function plasmidDriver(options: PlasmidDriverOptions) {
  checkOptionsStrict(options, '{ name: "pages" }', OPTION_NAMES);
  const { name, driver, ...settings } = options ?? {};
  let opened: Cache | undefined;
  const cache = (): Cache => (opened ??= Cache.open(name, OPEN_OPTION_NAMES.pick(settings)));
  // Nitro also creates the drivers of its configuration during the build, which must not leave a cache behind.
  if (driver === undefined) cache();
  const set = (key: string, value: unknown, setOptions?: { ttl?: number | string }): void => {
    const ttl = ttlOf(setOptions?.ttl);
    if (ttl !== undefined && ttl < 0) return void cache().delete(key);
    if (cache().set(key, value, ttl ? { ttl } : undefined)) return;
    // unstorage has no way to report a rejected write to the caller.
    const what = `The cache ${showValue(name)} has no space for ${showValue(key)}, so that key has no value`;
    warnOnce(`unstorage ${name}`, () => `${what}. Raise its capacity.`);
  };
  const get = (key: string) => (cache().get(key) ?? null) as string | number | boolean | object | null;
  return {
    name: "plasmid",
    options,
    getInstance: cache,
    hasItem: (key: string): boolean => cache().has(key),
    getItem: get,
    getItemRaw: get,
    setItem: set,
    setItemRaw: set,
    removeItem(key: string): void {
      cache().delete(key);
    },
    getKeys: (base = ""): string[] => [...cache().keys(base)],
    clear(base = ""): void {
      if (base === "") cache().clear();
      else for (const key of cache().keys(base)) cache().delete(key);
    },
    dispose(): void {
      opened?.close();
    },
  };
}

export default plasmidDriver;

/** Converts the ttl of a call to milliseconds. unstorage counts in seconds, and 0 means none. */
function ttlOf(ttl: number | string | undefined): number | undefined {
  if (!ttl) return undefined;
  const seconds = Number(ttl);
  if (!Number.isNaN(seconds)) return seconds * 1000;
  const ms = tryParseDuration(ttl);
  if (ms !== undefined) return ms;
  throw new InvalidArgumentError(`ttl is ${showValue(ttl)}`, {}, 'use seconds, or a string like "30s" or "5m"');
}
