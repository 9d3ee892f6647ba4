import { cacheNameOf, Entries } from "../../cache/entries.ts";
import { EntryNames } from "../../cache/names.ts";
import { NAME_BYTES } from "../../native/layout.ts";
import { isRefText } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { Failure } from "./command.ts";
import { report } from "./output.ts";

/** A cache's key. Commands accept it in place of the encoded name of its entry's object. */
export class CacheKey {
  /** The name of the entry's object. */
  readonly name: string;
  readonly #cache: string;
  readonly #key: string;
  /** The cache's root, then each namespace. */
  readonly #spaces = [new EntryNames()];

  constructor(cache: string, key: string, namespaces: readonly string[] = []) {
    for (const namespace of namespaces) this.#spaces.push(this.#spaces.at(-1)!.within(namespace));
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
    const entries = new Entries(this.#cache, { directory });
    try {
      const levels = this.#spaces.map(({ prefix }) => entries.invalidations.slotOfNamespace(prefix));
      const entry = entries.validEntry(stored, this.name, this.#key, levels);
      if (entry === undefined) throw this.missing();
      if (!entry.isFresh) report(`the value of ${JSON.stringify(this.#key)} is stale`);
      return entry.value;
    } finally {
      entries.close();
    }
  }

  missing(): Failure {
    return new Failure(`the cache ${JSON.stringify(this.#cache)} has no value for ${JSON.stringify(this.#key)}`);
  }
}
