import { directoryOf } from "../store/admin/directory.ts";
import type { Household, Shares } from "./housekeeper.ts";
import { HttpError } from "./http/http-error.ts";
import type { Log } from "./log.ts";
import type { ServeSettings } from "./settings/resolve.ts";

/** The path of the thread's file in the program that scripts/binary.ts makes. */
const COMPILED = "/$bunfs/root/server/housekeeping-worker.js";

const SWEEP_MS = 60_000;

/** The folders in which the thread removes what killed programs left, and the time between two rounds. */
export interface Sweep {
  directory: string;
  spill: string[];
  everyMs: number;
}

/** What the server sends to the thread: first the stores and the folders, then new shares, and objects that are to leave the memory. */
export type Order =
  | { households: Household[] }
  | { sweep: Sweep }
  | { shares: Shares }
  | { evict: { id: number; store: string; target: string } };

/**
 * What the thread sends: a check that failed, a store whose housekeeping cannot begin yet, one that somebody has destroyed, or the end of an
 * eviction.
 */
export type Report =
  | { delayed: { store: string; reason: string } }
  | { failedCheck: { store: string; reason: string } }
  | { destroyedStore: string }
  | { evicted: { id: number; error?: { status: number; code: string; message: string } } };

interface Eviction {
  resolve(): void;
  reject(error: Error): void;
}

/** A thread that keeps the server's stores in order. It also does the other work that waits for the disk. */
export class Housekeeping {
  readonly #settings: ServeSettings;
  readonly #log: Log;
  readonly #evictions = new Map<number, Eviction>();
  /** The stores that somebody has destroyed. */
  readonly destroyed = new Set<string>();
  #worker: Worker | undefined;
  #lastId = 0;

  constructor(settings: ServeSettings, log: Log) {
    this.#settings = settings;
    this.#log = log;
  }

  start(): void {
    const { stores, spill, spillFrom, spillTo, checkEvery } = this.#settings;
    const directory = directoryOf({ directory: this.#settings.directory });
    const households: Household[] = [...new Set(stores)].map(store => ({
      store,
      directory,
      spillFrom,
      spillTo,
      checkEvery,
    }));
    const worker = new Worker(
      import.meta.path.startsWith("/$bunfs/") ? COMPILED : new URL("./housekeeping-worker.ts", import.meta.url),
    );
    worker.onerror = ({ message }) => {
      this.#log.write("housekeeping failed", { reason: message });
      this.#refuse();
    };
    worker.onmessage = ({ data }: MessageEvent<Report>) => this.#receive(data);
    worker.postMessage({ households } satisfies Order);
    worker.postMessage({ sweep: { directory, spill, everyMs: SWEEP_MS } } satisfies Order);
    this.#worker = worker;
  }

  /** Tells the thread the shares of the settings, which have changed. */
  reload(): void {
    const { spillFrom, spillTo } = this.#settings;
    this.#worker?.postMessage({ shares: { spillFrom, spillTo } } satisfies Order);
  }

  /** Moves an object, named by its name or ref, out of memory. @throws HttpError */
  evict(store: string, target: string): Promise<void> {
    const worker = this.#worker;
    return new Promise((resolve, reject) => {
      if (worker === undefined) throw new HttpError(503, "ERR_PLASMID_STOPPING", "the server is stopping");
      const id = ++this.#lastId;
      this.#evictions.set(id, { resolve, reject });
      worker.postMessage({ evict: { id, store, target } } satisfies Order);
    });
  }

  stop(): void {
    this.#worker?.terminate();
    this.#worker = undefined;
    this.#refuse();
  }

  #receive(report: Report): void {
    if ("failedCheck" in report) {
      this.#log.write("check failed", report.failedCheck);
      return;
    }
    if ("delayed" in report) {
      this.#log.write("housekeeping delayed", report.delayed);
      return;
    }
    if ("destroyedStore" in report) {
      this.destroyed.add(report.destroyedStore);
      this.#log.write("store destroyed", { store: report.destroyedStore, advice: "start the server again to make it" });
      return;
    }
    const { id, error } = report.evicted;
    const eviction = this.#evictions.get(id);
    this.#evictions.delete(id);
    if (error === undefined) eviction?.resolve();
    else eviction?.reject(new HttpError(error.status, error.code, error.message));
  }

  /** Ends the evictions that no thread will answer. */
  #refuse(): void {
    const error = new HttpError(503, "ERR_PLASMID_STOPPING", "the server's housekeeping has ended");
    for (const { reject } of this.#evictions.values()) reject(error);
    this.#evictions.clear();
  }
}
