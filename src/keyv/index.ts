/**
 * A Keyv storage adapter backed by a cache that all processes share.
 *
 * @module
 */

import { checkOptionsStrict, warnOnce, wrongType } from "../base/arguments.ts";
import { Cache, type CacheOptions } from "../cache/index.ts";
import { OPEN_OPTION_NAMES } from "../cache/options.ts";

/** The options of `KeyvPlasmid`: the name of the cache, and its settings. */
export interface KeyvPlasmidOptions extends CacheOptions {
  /** The name of the cache, as for `Cache.open`. No default. */
  name: string;
}

const OPTION_NAMES = OPEN_OPTION_NAMES.extend<KeyvPlasmidOptions>("KeyvPlasmid", { name: 1 });

type Listener = (...args: unknown[]) => void;

/**
 * A storage adapter for Keyv 5 and 6.
 *
 * @example
 * ```ts
 * import Keyv from "keyv";
 * const keyv = new Keyv({ store: new KeyvPlasmid({ name: "sessions" }) });
 * await keyv.set("user/1", { name: "Ada" }, 60_000);
 * console.log(await keyv.get("user/1")); // { name: "Ada" }
 * await keyv.disconnect();
 * ```
 */
export class KeyvPlasmid {
  /** The adapter's options, which Keyv reads. */
  readonly opts: KeyvPlasmidOptions & { dialect: string; url: string };
  #namespace: string | undefined;
  /** Each Keyv instance calls `on` once, before it sets its namespace. */
  #instances = 0;
  readonly #cache: Cache;
  #isForKeyv6 = false;

  constructor(options: KeyvPlasmidOptions) {
    checkOptionsStrict(options, '{ name: "sessions" }', OPTION_NAMES);
    const { name, ...settings } = options ?? {};
    this.#cache = Cache.open(name, OPEN_OPTION_NAMES.pick(settings));
    // Keyv 5 supports iteration only if the adapter's URL mentions a backend that it knows.
    this.opts = { ...options, dialect: "plasmid", url: `plasmid:${name}?like=redis` };
  }

  /**
   * Only Keyv 6 reads this, when it is given the adapter. Nothing else reveals which version calls `deleteMany`.
   *
   * @internal
   */
  get capabilities(): undefined {
    if (!this.#isForKeyv6 && this.#namespace === undefined) this.#instances = 0;
    this.#isForKeyv6 = true;
    return undefined;
  }

  /** Set by Keyv. Each namespace has separate keys, and needs an adapter of its own. */
  get namespace(): string | undefined {
    return this.#namespace;
  }

  set namespace(namespace: string | undefined) {
    // Calls don't reveal which instance they come from, so the instances cannot be kept apart.
    if (this.#instances > 1 && namespace !== this.#namespace)
      warnOnce(
        `Keyv instances with different namespaces share one adapter of the cache "${this.#cache.name}", so they can ` +
          "read or clear each other's values. Create a KeyvPlasmid for each, with the same name if you like.",
      );
    this.#namespace = namespace;
  }

  get #space(): Cache {
    return this.namespace === undefined ? this.#cache : this.#cache.namespace(this.namespace);
  }

  /**
   * Returns the value of a key, or undefined.
   *
   * @example `await adapter.get("user/1");`
   */
  async get<Value>(key: string): Promise<Value | undefined> {
    return this.#space.get(key) as Value | undefined;
  }

  /**
   * Returns the values of several keys.
   *
   * @example `await adapter.getMany(["user/1", "user/2"]);`
   */
  async getMany<Value>(keys: string[]): Promise<(Value | undefined)[]> {
    const space = this.#space;
    return listOf("keys", keys).map(key => space.get(key) as Value | undefined);
  }

  /**
   * Stores a value. `ttl` is in milliseconds and defaults to the cache's ttl. With a negative one, the value has
   * already expired, so the key is deleted. Returns false if there is no space.
   *
   * @example `await adapter.set("user/1", "Ada", 60_000);`
   */
  async set(key: string, value: unknown, ttl?: number): Promise<boolean> {
    if (ttl !== undefined && ttl < 0) {
      this.#space.delete(key);
      return true;
    }
    return this.#space.set(key, value, ttl ? { ttl } : undefined);
  }

  /**
   * Stores several values.
   *
   * @example `await adapter.setMany([{ key: "user/1", value: "Ada" }]);`
   */
  async setMany(entries: { key: string; value: unknown; ttl?: number }[]): Promise<boolean[]> {
    return Promise.all(listOf("entries", entries).map(entry => this.set(entry?.key, entry?.value, entry?.ttl)));
  }

  /**
   * Returns whether the key has a value.
   *
   * @example `await adapter.has("user/1");`
   */
  async has(key: string): Promise<boolean> {
    return this.#space.has(key);
  }

  /**
   * Returns, for each key, whether it has a value.
   *
   * @example `await adapter.hasMany(["user/1", "user/2"]);`
   */
  async hasMany(keys: string[]): Promise<boolean[]> {
    const space = this.#space;
    return listOf("keys", keys).map(key => space.has(key));
  }

  /**
   * Deletes a value. Returns false if there was none.
   *
   * @example `await adapter.delete("user/1");`
   */
  async delete(key: string): Promise<boolean> {
    return this.#space.delete(key);
  }

  /**
   * Deletes several values. Returns true if all existed. If Keyv 6 uses the adapter and only some existed, returns an
   * array with the result of each key instead.
   *
   * @example `await adapter.deleteMany(["user/1", "user/2"]);`
   */
  async deleteMany(keys: string[]): Promise<boolean> {
    const space = this.#space;
    const results = listOf("keys", keys).map(key => space.delete(key));
    if (!results.includes(false)) return true;
    // Keyv 6 reports a boolean for every key alike. The declared type has to stay that of Keyv 5's adapters.
    return this.#isForKeyv6 && results.includes(true) ? (results as never) : false;
  }

  /**
   * Deletes all values in the namespace.
   *
   * @example `await adapter.clear();`
   */
  async clear(): Promise<void> {
    this.#space.clear();
  }

  /**
   * Iterates over the keys and values in the namespace.
   *
   * @example `for await (const [key, value] of adapter.iterator()) console.log(key, value);`
   */
  async *iterator(): AsyncGenerator<[string, unknown], void> {
    const space = this.#space;
    for (const key of space.keys()) {
      const entry = space.entry(key);
      // The entry may have expired or been deleted since it was listed.
      if (entry?.isStale === false) yield [key, entry.value];
    }
  }

  /**
   * Closes the cache. Its values remain available to other processes.
   *
   * @example `await adapter.disconnect();`
   */
  async disconnect(): Promise<void> {
    this.#cache.close();
  }

  /**
   * Does nothing. Keyv listens for connection errors, which this adapter never has.
   *
   * @example `adapter.on("error", console.error);`
   */
  on(_event: string, _listener: Listener): this {
    // Listeners that the application adds before it creates a Keyv don't count.
    this.#instances = this.#isForKeyv6 || this.#namespace !== undefined ? this.#instances + 1 : 1;
    return this;
  }
}

function listOf<T>(name: string, list: T[]): T[] {
  if (typeof list?.map === "function") return list;
  throw wrongType(name, list, "an array");
}
