import { warn } from "../../base/warnings.ts";
import { cacheNameOf, Entries, storeNameOf } from "../../cache/entries.ts";
import { namesAlong } from "../../cache/names.ts";
import { NAME_BYTES } from "../../native/layout.ts";
import { isRefText } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { collect, Failure, UsageError } from "./command.ts";

export const NAMESPACE_OPTION = [
  "--namespace <NAME>",
  "the namespace in the cache; repeat it for nested namespaces",
  collect,
] as const;

export interface CacheOptions {
  cache?: string;
  namespace?: string[];
}

/** Returns the options with `store` set to the store of `--cache`, if that is given. */
export function withCacheStore<O extends CacheOptions>(options: O): O {
  return options.cache === undefined ? options : { ...options, store: storeNameOf(options.cache) };
}

/** Whether the options say that arguments are keys of a cache, rather than names of objects. */
export function isAboutKeys({ cache, namespace }: CacheOptions): boolean {
  return cache !== undefined || namespace !== undefined;
}

/** Returns the name of the store's cache. @throws UsageError if it has none */
export function cacheOf(store: Store): string {
  const cache = cacheNameOf(store.name);
  if (cache === undefined) throw new UsageError("--namespace needs --cache NAME");
  return cache;
}

/** A cache's key. Commands accept it in place of the encoded name of its entry's object. */
export class CacheKey {
  /** The name of the entry's object. */
  readonly name: string;
  readonly #cache: string;
  readonly #key: string;
  readonly #namespaces: readonly string[];

  constructor(cache: string, key: string, namespaces: readonly string[] = []) {
    this.#namespaces = namespaces;
    this.name = namesAlong(namespaces).at(-1)!.of(key);
    this.#cache = cache;
    this.#key = key;
  }

  /** Returns the key if the store is a cache with an entry for `text`. Refs and the names of objects take precedence. */
  static find(store: Store, text: string): CacheKey | undefined {
    const cache = cacheNameOf(store.name);
    if (cache === undefined || isRefText(text)) return undefined;
    const isValidName = text !== "" && Buffer.byteLength(text) <= NAME_BYTES;
    if (isValidName && store.contains(text)) return undefined;
    const key = new CacheKey(cache, text);
    return store.contains(key.name) ? key : undefined;
  }

  /** Extracts the value from the entry's decoded object. @throws Failure if it has expired or was invalidated */
  valueIn(stored: unknown, directory: string | undefined): unknown {
    using entries = new Entries(this.#cache, { directory });
    const entry = entries.validEntry(stored, this.name, this.#key, entries.invalidations.levelsOf(this.#namespaces));
    if (entry === undefined) throw this.missing();
    if (!entry.isFresh) warn("PLASMID_STALE_VALUE", `The value of ${JSON.stringify(this.#key)} is stale.`);
    return entry.value;
  }

  /** Deletes the key as `cache.delete` does. Returns false if it had no value. */
  delete(directory: string | undefined): boolean {
    using entries = new Entries(this.#cache, { directory });
    return entries.delete(this.name, this.#key, entries.invalidations.levelsOf(this.#namespaces));
  }

  missing(): Failure {
    return new Failure(`the cache ${JSON.stringify(this.#cache)} has no value for ${JSON.stringify(this.#key)}`);
  }
}
