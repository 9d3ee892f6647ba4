import { cacheNameOf, Entries, storeNameOf } from "../../cache/entries.ts";
import { type EntryNames, namesAlong } from "../../cache/names.ts";
import { NAME_BYTES } from "../../native/layout.ts";
import { isRefText } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { collect, Failure, UsageError } from "./command.ts";
import { report } from "./output.ts";

export const NAMESPACE_OPTION = [
  "--namespace <NAME>",
  "the namespace in the cache; repeat it for nested namespaces",
  collect,
] as const;

/** Options of the commands that also work on the keys of a cache. */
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
  readonly #spaces: EntryNames[];

  constructor(cache: string, key: string, namespaces: readonly string[] = []) {
    this.#spaces = namesAlong(namespaces);
    this.name = this.#spaces.at(-1)!.of(key);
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
    const entry = this.#withEntries(directory, (entries, levels) =>
      entries.validEntry(stored, this.name, this.#key, levels),
    );
    if (entry === undefined) throw this.missing();
    if (!entry.isFresh) report(`the value of ${JSON.stringify(this.#key)} is stale`);
    return entry.value;
  }

  /** Deletes the key as `cache.delete` does. Returns false if it had no value. */
  delete(directory: string | undefined): boolean {
    return this.#withEntries(directory, (entries, levels) => entries.delete(this.name, this.#key, levels));
  }

  missing(): Failure {
    return new Failure(`the cache ${JSON.stringify(this.#cache)} has no value for ${JSON.stringify(this.#key)}`);
  }

  #withEntries<R>(directory: string | undefined, work: (entries: Entries, levels: number[]) => R): R {
    const entries = new Entries(this.#cache, { directory });
    try {
      const levels = this.#spaces.map(({ prefix }) => entries.invalidations.slotOfNamespace(prefix));
      return work(entries, levels);
    } finally {
      entries.close();
    }
  }
}
