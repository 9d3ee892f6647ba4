// The public API of plasmid-store/unstorage, written by `bun run types`.

import type { Cache, CacheOptions } from "./cache.js";

/** The options of `plasmidDriver`: the name of the cache, and its settings. */
export interface PlasmidDriverOptions extends CacheOptions {
  /** The name of the cache, as for `Cache.open`. No default. */
  name: string;
  /** Set in the configuration of Nitro and Nuxt. The cache is then opened on first use. No default. */
  driver?: string;
}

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
export declare function plasmidDriver(options: PlasmidDriverOptions): {
  name: string;
  options: PlasmidDriverOptions;
  getInstance: () => Cache;
  hasItem: (key: string) => boolean;
  getItem: (key: string) => string | number | boolean | object | null;
  getItemRaw: (key: string) => string | number | boolean | object | null;
  setItem: (
    key: string,
    value: unknown,
    setOptions?: {
      ttl?: number | string;
    },
  ) => void;
  setItemRaw: (
    key: string,
    value: unknown,
    setOptions?: {
      ttl?: number | string;
    },
  ) => void;
  removeItem(key: string): void;
  getKeys: (base?: string) => string[];
  clear(base?: string): void;
  dispose: () => void;
};

export default plasmidDriver;

export {};
