import { isCount } from "../../../base/arguments.ts";
import { InternalName } from "../../../store/admin/internal-objects.ts";
import { Store } from "../../../store/store.ts";
import type { NameHistory, PublishedName } from "../../directory/entries.ts";
import type { ErrorLog } from "../../settings.ts";

function isPublishedName(value: unknown): value is PublishedName {
  const { name, ref, version } = Object(value) as Partial<PublishedName>;
  return typeof name === "string" && typeof ref === "string" && isCount(version);
}

function isHistory(value: unknown): value is NameHistory {
  const { withdrawn, version, unsettled = [] } = Object(value) as Partial<NameHistory>;
  const isWithdrawal = (item: unknown) => Array.isArray(item) && typeof item[0] === "string" && isCount(item[1]);
  return isCount(version) && Array.isArray(withdrawn) && withdrawn.every(isWithdrawal) && Array.isArray(unsettled);
}

/**
 * A node's published names, kept in an object of its store while its server restarts. The directory has them too, but
 * may lose data meanwhile, and then nobody else could write them again.
 */
export class SavedNames {
  readonly #open: () => Store;
  readonly #name: string;
  readonly #log: ErrorLog;

  constructor(store: string, directory: string | undefined, cluster: string, log: ErrorLog) {
    this.#open = () => Store.open(store, { directory, mustExist: true });
    this.#name = InternalName.savedNames + cluster;
    this.#log = log;
  }

  /** Keeps the names for at least `ttlMs`. */
  save(names: readonly PublishedName[], history: NameHistory, ttlMs: number): void {
    if (names.length + history.withdrawn.length + (history.unsettled?.length ?? 0) === 0) return;
    const text = JSON.stringify([history, ...names]);
    this.#use("saving", store =>
      store.put(text, { name: this.#name, replace: true, pin: false }).export({ ttl: ttlMs }),
    );
  }

  /** What the previous server saved, if anything. */
  read(): { names: PublishedName[]; history: NameHistory | undefined } | undefined {
    return this.#use("reading", store => {
      const text = store.peek<string>(this.#name);
      if (text === undefined) return undefined;
      const items = JSON.parse(text) as unknown[];
      return { names: items.filter(isPublishedName), history: items.find(isHistory) };
    });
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
