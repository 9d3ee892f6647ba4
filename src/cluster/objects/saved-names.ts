import { isCount } from "../../base/arguments.ts";
import { Store } from "../../store/store.ts";
import type { PublishedName } from "../directory/entries.ts";
import type { ErrorLog } from "./fetcher.ts";

function isPublishedName(value: unknown): value is PublishedName {
  const { name, ref, version } = Object(value) as Partial<PublishedName>;
  return typeof name === "string" && typeof ref === "string" && isCount(version);
}

/**
 * A node's published names, kept in an object of its store while its server restarts. The directory has them too, but
 * may lose its data meanwhile, and then nobody else could write them again.
 */
export class SavedNames {
  readonly #open: () => Store;
  readonly #name: string;
  readonly #log: ErrorLog;

  constructor(store: string, directory: string | undefined, cluster: string, log: ErrorLog) {
    this.#open = () => Store.open(store, { directory, mustExist: true });
    this.#name = `plasmid/published-names/${cluster}`;
    this.#log = log;
  }

  /** Keeps the names for at least `ttlMs`. */
  save(names: readonly PublishedName[], ttlMs: number): void {
    if (names.length === 0) return;
    this.#use("saving", store =>
      store.put(JSON.stringify(names), { name: this.#name, replace: true }).export({ ttlMs }),
    );
  }

  /** The names that the previous server saved, if any. */
  read(): PublishedName[] {
    const read = (store: Store) =>
      (JSON.parse(store.peek<string>(this.#name) ?? "[]") as unknown[]).filter(isPublishedName);
    return this.#use("reading", read) ?? [];
  }

  delete(): void {
    this.#use("deleting", store => store.free(this.#name));
  }

  /** Only logs a failure, such as a full store: the directory normally has the names as well. */
  #use<T>(action: string, work: (store: Store) => T): T | undefined {
    try {
      using store = this.#open();
      return work(store);
    } catch (error) {
      this.#log(`${action} the store's copy of the published names failed`, error);
      return undefined;
    }
  }
}
