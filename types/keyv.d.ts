// The public API of plasmid-store/keyv, written by `bun run types`.

import type { CacheOptions } from "./cache.js";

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
export declare class KeyvPlasmid extends Emitter {
  #private;
  /** The adapter's options, which Keyv reads. */
  readonly opts: KeyvPlasmidOptions & {
    dialect: string;
    url: string;
  };
  constructor(options: KeyvPlasmidOptions);
  /** Set by Keyv. Each namespace has separate keys, and needs an adapter of its own. @throws InvalidArgumentError */
  get namespace(): string | undefined;
  set namespace(namespace: string | undefined);
  /**
   * Returns the value of a key, or undefined.
   *
   * @example `await adapter.get("user/1");`
   */
  get<Value>(key: string): Promise<Value | undefined>;
  /**
   * Returns the values of several keys.
   *
   * @example `await adapter.getMany(["user/1", "user/2"]);`
   */
  getMany<Value>(keys: string[]): Promise<(Value | undefined)[]>;
  /**
   * Stores a value. `ttl` is in milliseconds, also as a string, and defaults to the cache's ttl. With a negative one,
   * the value has already expired, so the key is deleted. Returns false if there is no space.
   *
   * @example `await adapter.set("user/1", "Ada", 60_000);`
   */
  set(key: string, value: unknown, ttl?: number | string): Promise<boolean>;
  /**
   * Stores several values, and returns the result of each.
   *
   * @example `await adapter.setMany([{ key: "user/1", value: "Ada" }]);`
   */
  setMany(
    entries: {
      key: string;
      value: unknown;
      ttl?: number | string;
    }[],
  ): Promise<boolean[]>;
  /** The same method, as Keyv 5 declares it. */
  setMany(
    entries: {
      key: string;
      value: unknown;
      ttl?: number | string;
    }[],
  ): Promise<void>;
  /**
   * Returns whether the key has a value.
   *
   * @example `await adapter.has("user/1");`
   */
  has(key: string): Promise<boolean>;
  /**
   * Returns, for each key, whether it has a value.
   *
   * @example `await adapter.hasMany(["user/1", "user/2"]);`
   */
  hasMany(keys: string[]): Promise<boolean[]>;
  /**
   * Deletes a value. Returns false if there was none.
   *
   * @example `await adapter.delete("user/1");`
   */
  delete(key: string): Promise<boolean>;
  /**
   * Deletes several values. Returns true if all existed. If Keyv 6 uses the adapter and only some existed, returns an
   * array with the result of each key instead.
   *
   * @example `await adapter.deleteMany(["user/1", "user/2"]);`
   */
  deleteMany(keys: string[]): Promise<boolean>;
  /** The same method, as Keyv 6 declares it. */
  deleteMany(keys: string[]): Promise<boolean[]>;
  /**
   * Deletes all values in the namespace. Without a namespace, deletes only those that have none.
   *
   * @example `await adapter.clear();`
   */
  clear(): Promise<void>;
  /**
   * Iterates over the keys and values in the namespace.
   *
   * @example `for await (const [key, value] of adapter.iterator()) console.log(key, value);`
   */
  iterator<Value>(namespace?: string): AsyncGenerator<[string, Awaited<Value>], void>;
  /**
   * Closes the cache until the next call. Its values remain available to other processes.
   *
   * @example `await adapter.disconnect();`
   */
  disconnect(): Promise<void>;
  /**
   * Adds a listener. Keyv passes the event `error` on to its own listeners.
   *
   * @example `adapter.on("error", console.error);`
   */
  on(event: EventName, listener: Listener): this;
}

/** The options of `KeyvPlasmid`: the name of the cache, and its settings. */
export interface KeyvPlasmidOptions extends CacheOptions {
  /** The name of the cache, as for `Cache.open`. No default. */
  name: string;
}

declare const Emitter: new () => EmitterMethods;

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

type EventName = string | symbol;

type Listener = (...args: any[]) => void;

export {};
