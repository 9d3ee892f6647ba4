import { PlasmidError, StoreDestroyedError, StoreNotFoundError } from "../base/errors.ts";
import { sizeText } from "../base/size-text.ts";
import type { StoreStats } from "../store/admin/stats.ts";
import { Store } from "../store/store.ts";
import { POOL_CLIENTS } from "../tasks/process/child.ts";
import type { LockWatch } from "./lock-watch.ts";
import type { Log } from "./log.ts";
import type { ServeSettings } from "./settings/resolve.ts";
import { OccupiedError } from "./settings/settings-error.ts";

/** The stores of a server, by name. */
export class ServedStores {
  readonly #stores = new Map<string, Store>();
  /** The stores that did not exist before. */
  readonly #made = new Set<Store>();
  readonly #locks: LockWatch;
  readonly #directory: string | undefined;

  /** Opens the stores, and makes those that are missing. @throws OccupiedError if another server has one of them */
  constructor({ stores, capacity, directory, spill, checksum, workers }: ServeSettings, log: Log, locks: LockWatch) {
    const wanted = { capacity, directory, spill, checksum, ...(workers > 0 && { maxClients: POOL_CLIENTS }) };
    this.#locks = locks;
    this.#directory = directory;
    try {
      for (const name of new Set(stores)) {
        const { store, isMade } = openServed(name, wanted);
        this.#stores.set(name, store);
        if (isMade) this.#made.add(store);
      }
      for (const store of this.#stores.values()) reportUnused(store, wanted, log);
    } catch (error) {
      this.removeMade();
      this.close();
      throw error;
    }
  }

  get names(): string[] {
    return [...this.#stores.keys()];
  }

  /** @throws StoreNotFoundError if the server does not serve it */
  get(name: string): Store {
    const store = this.#stores.get(name);
    if (store === undefined) throw new StoreNotFoundError(`this server has no store "${name}"`);
    return store;
  }

  /** The figures of all stores, without those that somebody has destroyed. */
  stats(): Map<string, StoreStats> {
    const all = new Map<string, StoreStats>();
    for (const [name, store] of this.#stores) {
      try {
        this.#locks.check(name);
        all.set(name, store.stats());
      } catch (error) {
        this.#locks.note(name, error);
        if (!(error instanceof StoreDestroyedError)) throw error;
      }
    }
    return all;
  }

  /** Removes the stores that a failed start has made: the next start would adopt them, and ignore its own options. */
  removeMade(): void {
    for (const store of this.#made) {
      try {
        store.internals.server.reap();
        // A program may have begun to use the store meanwhile.
        const { objects, clients } = store.stats();
        if (objects === 0 && clients === 1) Store.destroy(store.name, { directory: this.#directory });
      } catch (error) {
        // The reason of the failed start matters more.
        if (!(error instanceof PlasmidError)) throw error;
      }
    }
  }

  close(): void {
    for (const store of this.#stores.values()) {
      // The process may keep views, or have the store open elsewhere, and then stays a client.
      store.internals.server.resign();
      store.close();
    }
  }
}

interface Wanted {
  capacity?: number;
  directory?: string;
  spill: string[];
  checksum: boolean;
  maxClients?: number;
}

function openServed(
  name: string,
  { spill, directory, checksum, ...options }: Wanted,
): { store: Store; isMade: boolean } {
  let store: Store;
  let isMade = false;
  try {
    // An existing store keeps its capacity and its folders.
    store = Store.open(name, { directory, checksum, mustExist: true });
  } catch (error) {
    if (!(error instanceof StoreNotFoundError)) throw error;
    store = Store.open(name, { directory, checksum, ...options, ...(spill.length > 0 && { spill }) });
    isMade = true;
  }
  const server = store.internals.server.claim();
  if (server === 0) return { store, isMade };
  store.close();
  throw new OccupiedError(`the store "${name}" already has a server: process ${server}`);
}

/** Says which options an adopted store does not follow. Otherwise nobody would notice before the store is full. */
function reportUnused(store: Store, { capacity = 0, spill }: Wanted, log: Log): void {
  const stats = store.stats();
  const report = (option: string, advice: string) =>
    log.write("option not applied", { store: store.name, option, advice });
  if (stats.capacity < capacity)
    report("capacity", `the store exists with ${sizeText(stats.capacity)}: raise that with plasmid resize`);
  if (spill.length > 0 && stats.spillFolders === 0)
    report("spill", "the store exists without spilling: save and destroy it, then load it with --spill");
}
