// The public API of plasmid-store/unstorage, written by `bun run types`.

import type { Cache, CacheOptions } from "./cache.js";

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
export declare function plasmidDriver(options: PlasmidDriverOptions): {
  name: string;
  options: PlasmidDriverOptions;
  getInstance: () => Cache<unknown>;
  hasItem: (key: string) => boolean;
  getItem: (key: string) => string | number | boolean | object | null;
  getItemRaw: (key: string) => string | number | boolean | object | null;
  setItem: (
    key: string,
    value: unknown,
    setOptions?: {
      ttl?: number;
    },
  ) => void;
  setItemRaw: (
    key: string,
    value: unknown,
    setOptions?: {
      ttl?: number;
    },
  ) => void;
  removeItem(key: string): void;
  getKeys: (base?: string) => string[];
  clear(base?: string): void;
  dispose(): void;
};

export {};
