/**
 * An unstorage driver (also for Nitro and Nuxt) backed by a cache that all processes share.
 *
 * @module
 */
import { checkOptionsStrict, showValue, warnOnce } from "../base/arguments.ts";
import { Cache, type CacheOptions } from "../cache/index.ts";

/**
 * The options of `plasmidDriver`: the name of the cache, and its settings.
 *
 * @example `const options: PlasmidDriverOptions = { name: "pages", capacity: "16MiB" };`
 */
export interface PlasmidDriverOptions extends CacheOptions {
  /** The name of the cache, as for `Cache.open`. No default. */
  name: string;
}

/**
 * A driver for `createStorage`.
 *
 * @example
 * ```ts
 * import { createStorage } from "unstorage";
 *
 * const storage = createStorage({ driver: plasmidDriver({ name: "pages", capacity: "16MiB", lifetime: "last-close" }) });
 * await storage.setItem("users:1", { name: "Ada" });
 * console.log(await storage.getItem("users:1")); // { name: "Ada" }
 * await storage.dispose();
 * ```
 */
export function plasmidDriver(options: PlasmidDriverOptions) {
  checkOptionsStrict(options, '{ name: "pages" }');
  const { name, ...settings } = options ?? {};
  const cache = Cache.open(name, settings);
  // unstorage's ttl is in seconds, and 0 means none.
  const set = (key: string, value: unknown, setOptions?: { ttl?: number }): void => {
    if (cache.set(key, value, setOptions?.ttl ? { ttl: setOptions.ttl * 1000 } : undefined)) return;
    // unstorage has no way to report a rejected write to the caller.
    const what = `The cache ${showValue(name)} has no space for ${showValue(key)}, so that key has no value`;
    warnOnce(`unstorage ${name}`, () => `${what}. Raise its capacity.`);
  };
  const get = (key: string) => (cache.get(key) ?? null) as string | number | boolean | object | null;
  return {
    name: "plasmid",
    options,
    getInstance: () => cache,
    hasItem: (key: string): boolean => cache.has(key),
    getItem: get,
    getItemRaw: get,
    setItem: set,
    setItemRaw: set,
    removeItem(key: string): void {
      cache.delete(key);
    },
    getKeys: (base = ""): string[] => [...cache.keys(base)],
    clear(base = ""): void {
      if (base === "") cache.clear();
      else for (const key of [...cache.keys(base)]) cache.delete(key);
    },
    dispose(): void {
      cache.close();
    },
  };
}
