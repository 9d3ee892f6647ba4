/**
 * An unstorage driver (also for Nitro and Nuxt) backed by a cache that all processes share.
 *
 * @module
 */

import { checkOptions, checkString, showValue } from "../base/arguments.ts";
import { StoreFullError } from "../base/errors.ts";
import { ReopeningCache, setFor, ttlIn, withTtlIn } from "../cache/adapter.ts";
import { storeNameOf } from "../cache/entries.ts";
import type { Cache, CacheOptions } from "../cache/index.ts";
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
 * unstorage. A string means the same in both: `"30"` is `"30s"`. 0 counts as not set, and in `setItem` a negative
 * number removes the item. The driver opens its cache again after that was destroyed or disposed.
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
  checkOptions(options, '{ name: "pages" }', OPTION_NAMES);
  const { name, driver, ...settings } = options ?? {};
  if (driver !== undefined) checkString(driver, "driver");
  const shared = new ReopeningCache(name, withTtlIn("seconds", settings));
  // Nitro also creates the drivers of its configuration during the build, which must not leave a cache behind.
  if (driver === undefined) shared.current();
  const set = (key: string, value: unknown, setOptions?: { ttl?: number | string }): void => {
    if (shared.use(cache => setFor(cache, key, value, ttlIn("seconds", setOptions?.ttl)))) return;
    // `setItem` has no result with which to say so.
    throw new StoreFullError(`the store has no space for ${showValue(key)}, so that key has no value`, {
      store: storeNameOf(name),
    });
  };
  const get = (key: string) => shared.use(cache => cache.get(key) ?? null) as string | number | boolean | object | null;
  return {
    name: "plasmid",
    options,
    getInstance: (): Cache => shared.current(),
    hasItem: (key: string): boolean => shared.use(cache => cache.has(key)),
    getItem: get,
    getItemRaw: get,
    setItem: set,
    setItemRaw: set,
    removeItem(key: string): void {
      shared.use(cache => cache.delete(key));
    },
    getKeys: (base = ""): string[] => shared.use(cache => [...cache.keys(base)]),
    clear(base = ""): void {
      shared.use(cache => {
        if (base === "") cache.clear();
        else for (const key of cache.keys(base)) cache.delete(key);
      });
    },
    dispose: (): void => shared.close(),
  };
}

export default plasmidDriver;
