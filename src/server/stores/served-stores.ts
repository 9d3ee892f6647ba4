import { PlasmidError, StoreDestroyedError, StoreNotFoundError } from "../../base/errors.ts";
import { pidLabel } from "../../base/system/process-id.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { warn } from "../../base/warnings.ts";
import { startInterval } from "../../runtime/time/clock.ts";
import { gateOf, maintenanceOf, valuesOf } from "../../store/access.ts";
import type { StoreStats } from "../../store/admin/stats.ts";
import type { CreationDefaults } from "../../store/options.ts";
import { Store } from "../../store/store.ts";
import { POOL_DEFAULTS } from "../../tasks/process/child.ts";
import type { Log } from "../process/log.ts";
import type { ServeSettings } from "../settings/resolve.ts";
import { OccupiedError } from "../settings/settings-error.ts";
import { LOCK_PROBE_INTERVAL_MS } from "../timeouts.ts";
import { StoreHistory } from "./store-history.ts";

/** The stores of a server, by name. Also watches for locks that a stopped process holds. */
export class ServedStores {
  readonly #stores = new Map<string, Store>();
  /** Stores that this server created at startup. */
  readonly #created = new Set<Store>();
  readonly #histories = new Map<Store, StoreHistory>();
  readonly #lockProbe = startInterval(() => this.probeLocks(), LOCK_PROBE_INTERVAL_MS).unref();
  readonly #directory: string | undefined;

  /** Opens the stores, creating any that are missing. @throws OccupiedError if one already has a server */
  constructor({ stores, capacity, directory, spill, checksum, overflow, workers }: ServeSettings, log: Log) {
    const wanted = { capacity, directory, spill, checksum, overflow, ...(workers > 0 && POOL_DEFAULTS) };
    this.#directory = directory;
    try {
      for (const name of new Set(stores)) {
        const { store, isCreated } = openServed(name, wanted);
        this.#stores.set(name, store);
        // Requests come from independent clients, so one that waits for space must not hold up the others.
        valuesOf(store).writer.queues.isOrdered = false;
        logStuckLocks(store, log);
        this.#histories.set(store, new StoreHistory(store));
        if (isCreated) this.#created.add(store);
      }
      for (const store of this.#stores.values()) {
        if (!this.#created.has(store)) stateOptions(store, wanted);
        warnOfIgnoredOptions(store, wanted);
      }
    } catch (error) {
      this.removeCreated();
      this.close();
      throw error;
    }
  }

  get names(): string[] {
    return [...this.#stores.keys()];
  }

  /** @throws StoreNotFoundError if the server does not serve a store of this name */
  get(name: string): Store {
    const store = this.#stores.get(name);
    if (store === undefined) throw new StoreNotFoundError(`this server has no store "${name}"`);
    return store;
  }

  /** @throws StoreNotFoundError if the server does not serve a store of this name */
  historyOf(name: string): StoreHistory {
    return this.#histories.get(this.get(name))!;
  }

  /** Statistics of all stores, except destroyed ones. */
  stats(): Map<string, StoreStats> {
    return this.inspect(store => store.stats());
  }

  /** Calls `read` for all stores, except destroyed ones. */
  inspect<T>(read: (store: Store) => T): Map<string, T> {
    const all = new Map<string, T>();
    for (const [name, store] of this.#stores) {
      try {
        this.checkLock(name);
        all.set(name, read(store));
      } catch (error) {
        this.recordError(name, error);
        if (!(error instanceof StoreDestroyedError)) throw error;
      }
    }
    return all;
  }

  /** @throws LockTimeoutError if a served store of this name was found locked, and still is */
  checkLock(name: string): void {
    const store = this.#stores.get(name);
    const error = store && gateOf(store).error && gateOf(store).probe();
    if (error !== undefined) throw error;
  }

  /** Records an error from a store call. After a lock timeout, `checkLock` throws until the lock is free again. */
  recordError(name: string, error: unknown): void {
    const store = this.#stores.get(name);
    if (store !== undefined) gateOf(store).catches(error);
  }

  /** Tries the lock of each store, and returns the error of the first that is stuck. */
  probeLocks(): Error | undefined {
    return [...this.#stores.values()].map(store => gateOf(store).probe()).find(Boolean);
  }

  /** After a failed startup, destroys the stores it created. If they remained, new options would not apply to them. */
  removeCreated(): void {
    for (const store of this.#created) {
      try {
        maintenanceOf(store).reap();
        // A client may have started using the store in the meantime.
        const { objects, clients } = store.stats();
        if (objects === 0 && clients === 1) Store.destroy(store.name, { directory: this.#directory });
      } catch (error) {
        // Don't mask the error that made the start fail.
        if (!(error instanceof PlasmidError)) throw error;
      }
    }
  }

  close(): void {
    this.#lockProbe.cancel();
    for (const history of this.#histories.values()) history.stop();
    for (const store of this.#stores.values()) {
      // Unregister as the store's server first: `close` doesn't detach this process while it still has views or refs.
      maintenanceOf(store).resign();
      store.close();
    }
  }
}

function logStuckLocks(store: Store, log: Log): void {
  gateOf(store).enable({
    stuck: ({ message }) => log.write("store locked", { store: store.name, reason: message }),
    resumed: ms => log.write("store unlocked", { store: store.name, ms: Math.round(ms) }),
    failed: error => log.write("postponed work failed", { store: store.name, reason: String(error) }),
  });
}

type OpenOptions = Pick<ServeSettings, "capacity" | "directory" | "spill" | "checksum" | "overflow"> & CreationDefaults;

function openServed(
  name: string,
  { spill, directory, checksum, overflow, ...options }: OpenOptions,
): { store: Store; isCreated: boolean } {
  let store: Store;
  let isCreated = false;
  try {
    store = Store.open(name, { directory, checksum, overflow, mustExist: true });
  } catch (error) {
    if (!(error instanceof StoreNotFoundError)) throw error;
    store = Store.open(name, { directory, checksum, overflow, ...options, ...(spill.length > 0 && { spill }) });
    isCreated = true;
  }
  const server = maintenanceOf(store).becomeServer();
  if (server === undefined) return { store, isCreated };
  store.close();
  throw new OccupiedError(`the store "${name}" already has a server: process ${pidLabel(server)}`);
}

/** Makes an existing store adopt the options. A refused option neither stops the server nor affects the others. */
function stateOptions({ name }: Store, { capacity, spill, directory }: OpenOptions): void {
  for (const option of [capacity !== undefined && { capacity }, spill.length > 0 && { spill }]) {
    try {
      if (option) Store.open(name, { directory, mustExist: true, ...option }).close();
    } catch (error) {
      if (!(error instanceof PlasmidError)) throw error;
    }
  }
}

/** Reports options that are ignored because the store already exists. Otherwise users would notice only when it fills. */
function warnOfIgnoredOptions(store: Store, { capacity = 0, spill }: OpenOptions): void {
  const stats = store.stats();
  const report = (option: string, advice: string) =>
    warn("PLASMID_OPTION_NOT_APPLIED", `--${option} is not applied to "${store.name}", because ${advice}.`);
  if (stats.capacity < capacity)
    report("capacity", `the store exists with ${formatBytes(stats.capacity)}: raise that with plasmid resize`);
  if (spill.length > 0 && stats.spillDirectories === 0)
    report("spill", "the store exists without spilling: save and destroy it, then load it with --spill");
}
