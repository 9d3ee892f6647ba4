/**
 * A Keyv storage adapter backed by a cache that all processes share.
 *
 * @module
 */

import { EventEmitter } from "node:events";
import { checkOptions, wrongType } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { ReopeningCache, setFor, ttlIn, withTtlIn } from "../cache/adapter.ts";
import type { Cache, CacheOptions } from "../cache/index.ts";
import { OPEN_OPTION_NAMES } from "../cache/options.ts";

/** The options of `KeyvPlasmid`: the name of the cache, and its settings. */
export interface KeyvPlasmidOptions extends CacheOptions {
  /** The name of the cache, as for `Cache.open`. No default. */
  name: string;
}

const OPTION_NAMES = OPEN_OPTION_NAMES.extend<KeyvPlasmidOptions>("KeyvPlasmid", { name: 1 });

// biome-ignore lint/suspicious/noExplicitAny: a listener declares its own parameters, as for EventEmitter
type Listener = (...args: any[]) => void;

type EventName = string | symbol;

/** The methods of `EventEmitter` that Keyv requires. Declared here, so that the types don't need those of Node.js. */
interface EmitterMethods {
  on(event: EventName, listener: Listener): this;
  once(event: EventName, listener: Listener): this;
  off(event: EventName, listener: Listener): this;
  addListener(event: EventName, listener: Listener): this;
  prependListener(event: EventName, listener: Listener): this;
  prependOnceListener(event: EventName, listener: Listener): this;
  removeListener(event: EventName, listener: Listener): this;
  removeAllListeners(event?: EventName): this;
  emit(event: EventName, ...args: unknown[]): boolean;
  eventNames(): EventName[];
  listenerCount(event: EventName): number;
  listeners(event: EventName): Listener[];
  rawListeners(event: EventName): Listener[];
}

const Emitter = EventEmitter as new () => EmitterMethods;

/**
 * A storage adapter for Keyv 5 and 6, and an `EventEmitter`. It opens its cache again after that was destroyed or
 * disconnected.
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
export class KeyvPlasmid extends Emitter {
  /** The adapter's options, which Keyv reads. */
  readonly opts: KeyvPlasmidOptions & { dialect: string; url: string };
  #namespace: string | undefined;
  /** Each Keyv instance calls `on` once, before it sets its namespace. */
  #instances = 0;
  readonly #cache: ReopeningCache;
  #isForKeyv6 = false;

  constructor(options: KeyvPlasmidOptions) {
    super();
    checkOptions(options, '{ name: "sessions" }', OPTION_NAMES);
    const { name, ...settings } = options ?? {};
    this.#cache = new ReopeningCache(name, withTtlIn("milliseconds", settings));
    this.#cache.current();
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

  /** Set by Keyv. Each namespace has separate keys, and needs an adapter of its own. @throws InvalidArgumentError */
  get namespace(): string | undefined {
    return this.#namespace;
  }

  set namespace(namespace: string | undefined) {
    // Calls don't reveal which instance they come from, so the instances cannot be kept apart.
    if (this.#instances > 1 && namespace !== this.#namespace) {
      this.#instances--;
      const what = `Keyv instances with different namespaces share one adapter of the cache "${this.opts.name}"`;
      throw new InvalidArgumentError(what, {}, "Create a KeyvPlasmid for each, with the same name if you like.");
    }
    this.#namespace = namespace;
  }

  #use<Result>(call: (space: Cache) => Result, namespace = this.#namespace): Result {
    return this.#cache.use(cache => call(namespace ? cache.namespace(keyOf(namespace)) : cache));
  }

  /**
   * Returns the value of a key, or undefined.
   *
   * @example `await adapter.get("user/1");`
   */
  async get<Value>(key: string): Promise<Value | undefined> {
    try {
      return this.#use(space => space.get(keyOf(key))) as Value | undefined;
    } catch (error) {
      // Keyv emits the errors of its adapter, except that Keyv 5 turns those of `get` into a silent miss.
      if (!this.#isForKeyv6) this.emit("error", error);
      throw error;
    }
  }

  /**
   * Returns the values of several keys.
   *
   * @example `await adapter.getMany(["user/1", "user/2"]);`
   */
  async getMany<Value>(keys: string[]): Promise<(Value | undefined)[]> {
    return this.#use(space => keysOf(keys).map(key => space.get(key) as Value | undefined));
  }

  /**
   * Stores a value. `ttl` is in milliseconds, also as a string, and defaults to the cache's ttl. With a negative one,
   * the value has already expired, so the key is deleted. Returns false if there is no space.
   *
   * @example `await adapter.set("user/1", "Ada", 60_000);`
   */
  async set(key: string, value: unknown, ttl?: number | string): Promise<boolean> {
    return this.#use(space => setFor(space, keyOf(key), value, ttlIn("milliseconds", ttl)));
  }

  /**
   * Stores several values, and returns the result of each.
   *
   * @example `await adapter.setMany([{ key: "user/1", value: "Ada" }]);`
   */
  setMany(entries: { key: string; value: unknown; ttl?: number | string }[]): Promise<boolean[]>;
  /** The same method, as Keyv 5 declares it. */
  setMany(entries: { key: string; value: unknown; ttl?: number | string }[]): Promise<void>;
  async setMany(entries: { key: string; value: unknown; ttl?: number | string }[]): Promise<unknown> {
    return Promise.all(listOf("entries", entries).map(entry => this.set(entry?.key, entry?.value, entry?.ttl)));
  }

  /**
   * Returns whether the key has a value.
   *
   * @example `await adapter.has("user/1");`
   */
  async has(key: string): Promise<boolean> {
    return this.#use(space => space.has(keyOf(key)));
  }

  /**
   * Returns, for each key, whether it has a value.
   *
   * @example `await adapter.hasMany(["user/1", "user/2"]);`
   */
  async hasMany(keys: string[]): Promise<boolean[]> {
    return this.#use(space => keysOf(keys).map(key => space.has(key)));
  }

  /**
   * Deletes a value. Returns false if there was none.
   *
   * @example `await adapter.delete("user/1");`
   */
  async delete(key: string): Promise<boolean> {
    return this.#use(space => space.delete(keyOf(key)));
  }

  /**
   * Deletes several values. Returns true if all existed. If Keyv 6 uses the adapter and only some existed, returns an
   * array with the result of each key instead.
   *
   * @example `await adapter.deleteMany(["user/1", "user/2"]);`
   */
  deleteMany(keys: string[]): Promise<boolean>;
  /** The same method, as Keyv 6 declares it. */
  deleteMany(keys: string[]): Promise<boolean[]>;
  async deleteMany(keys: string[]): Promise<boolean | boolean[]> {
    const results = this.#use(space => keysOf(keys).map(key => space.delete(key)));
    if (!results.includes(false)) return true;
    // Keyv 6 reports a boolean for every key alike.
    return this.#isForKeyv6 && results.includes(true) ? results : false;
  }

  /**
   * Deletes all values in the namespace. Without a namespace, deletes only those that have none.
   *
   * @example `await adapter.clear();`
   */
  async clear(): Promise<void> {
    this.#use(space => {
      if (this.#namespace) space.clear();
      else for (const key of space.keys()) space.delete(key);
    });
  }

  /**
   * Iterates over the keys and values in the namespace.
   *
   * @example `for await (const [key, value] of adapter.iterator()) console.log(key, value);`
   */
  async *iterator<Value>(namespace?: string): AsyncGenerator<[string, Awaited<Value>], void> {
    // The keys are listed first, because a scan would not survive the cache being reopened.
    for (const key of this.#use(space => [...space.keys()], namespace)) {
      const entry = this.#use(space => space.entry(key), namespace);
      // The entry may have expired or been deleted since it was listed.
      if (entry?.isStale === false) yield [key, entry.value as Awaited<Value>];
    }
  }

  /**
   * Closes the cache until the next call. Its values remain available to other processes.
   *
   * @example `await adapter.disconnect();`
   */
  async disconnect(): Promise<void> {
    this.#cache.close();
  }

  /**
   * Adds a listener. Keyv passes the event `error` on to its own listeners.
   *
   * @example `adapter.on("error", console.error);`
   */
  override on(event: EventName, listener: Listener): this {
    // Listeners that the application adds before it creates a Keyv don't count.
    this.#instances = this.#isForKeyv6 || this.#namespace !== undefined ? this.#instances + 1 : 1;
    return super.on(event, listener);
  }
}

function listOf<T>(name: string, list: T[]): T[] {
  if (typeof list?.map === "function") return list;
  throw wrongType(name, list, "an array");
}

/** Keyv passes keys and namespaces on unchecked, and other adapters accept an ID that is a number. */
function keyOf(key: string): string {
  return typeof key === "number" || typeof key === "bigint" ? String(key) : key;
}

function keysOf(keys: string[]): string[] {
  return listOf("keys", keys).map(keyOf);
}
