import { Budget } from "../base/budget.ts";
import { dispatcher } from "../rpc/dispatch.ts";
import { directoryOf } from "../store/admin/directory.ts";
import type { Household } from "./housekeeper.ts";
import type { Body, Command, Job, Listing, Report, Reports } from "./housekeeping-messages.ts";
import { HttpError } from "./http/http-error.ts";
import type { Log } from "./log.ts";
import type { ServeSettings } from "./settings/resolve.ts";
import { STORE_SWEEP_INTERVAL_MS } from "./timeouts.ts";

/** The path of the thread's file in the program that scripts/release/binary.ts makes. */
const COMPILED = "/$bunfs/root/server/housekeeping-worker.js";

/** Listings take turns on one thread. More of them at once would only need more memory, and all would end late. */
const MOST_LISTINGS = 4;
/** Enough for the longest page, unless its names are long. */
const PAGE_BYTES = 2 ** 23;

/** A thread that keeps the server's stores in order. It also does the other work that would block the server's event loop. */
export class Housekeeping {
  readonly #settings: ServeSettings;
  readonly #log: Log;
  readonly #jobs = new Map<number, PromiseWithResolvers<Body | undefined>>();
  readonly #listings = new Budget(MOST_LISTINGS);
  /** The stores that somebody has destroyed. */
  readonly destroyed = new Set<string>();
  #worker: Worker | undefined;
  #lastId = 0;
  #pageMemory: SharedArrayBuffer | undefined;
  #isPageMemoryLent = false;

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
      this.stop();
    };
    worker.onmessage = ({ data }: MessageEvent<Report>) => this.#receive(data);
    worker.postMessage({ households } satisfies Command);
    worker.postMessage({ sweep: { directory, spill, everyMs: STORE_SWEEP_INTERVAL_MS } } satisfies Command);
    this.#worker = worker;
  }

  /** Tells the thread the shares of the settings, which have changed. */
  reload(): void {
    const { spillFrom, spillTo } = this.#settings;
    this.#worker?.postMessage({ shares: { spillFrom, spillTo } } satisfies Command);
  }

  /** Moves an object, named by its name or ref, out of memory. @throws HttpError */
  async evict(store: string, target: string): Promise<void> {
    await this.#run({ store, evict: target });
  }

  /**
   * Lends the memory for a page, unless another request has it. A new buffer of this size would start a garbage collection, which blocks the
   * event loop for milliseconds.
   */
  async withPageMemory(use: (memory: SharedArrayBuffer | undefined) => Promise<void>): Promise<void> {
    if (this.#isPageMemoryLent) return await use(undefined);
    this.#pageMemory ??= new SharedArrayBuffer(PAGE_BYTES);
    this.#isPageMemoryLent = true;
    try {
      await use(this.#pageMemory);
    } finally {
      this.#isPageMemoryLent = false;
    }
  }

  /**
   * Returns the JSON of a page of objects, which may be in the listing's memory. `ended` ends the wait for its turn, and `gone` also the
   * listing.
   *
   * @throws HttpError, AbortedError
   */
  async list(listing: Listing, ended: AbortSignal, gone: AbortSignal): Promise<Uint8Array> {
    const release = await this.#listings.take(1, ended);
    try {
      const body = (await this.#run(listing, gone))!;
      return typeof body === "number" ? new Uint8Array(listing.memory!, 0, body) : body;
    } finally {
      release();
    }
  }

  /** Takes the lock of a store once. @throws HttpError */
  async probe(store: string): Promise<void> {
    await this.#run({ store });
  }

  stop(): void {
    this.#worker?.terminate();
    this.#worker = undefined;
    for (const { reject } of this.#jobs.values()) reject(ended());
    this.#jobs.clear();
  }

  #run(job: Job, gone?: AbortSignal): Promise<Body | undefined> {
    if (this.#worker === undefined) throw ended();
    const id = ++this.#lastId;
    const end = Promise.withResolvers<Body | undefined>();
    this.#jobs.set(id, end);
    this.#worker.postMessage({ id, job } satisfies Command);
    const cancel = () => this.#jobs.has(id) && this.#worker?.postMessage({ cancel: id } satisfies Command);
    if (gone?.aborted) cancel();
    else gone?.addEventListener("abort", cancel);
    return end.promise;
  }

  readonly #receive = dispatcher<Reports>({
    failedCheck: ({ failedCheck }) => this.#log.write("check failed", failedCheck),
    delayed: ({ delayed }) => this.#log.write("housekeeping delayed", delayed),
    destroyedStore: ({ destroyedStore }) => {
      this.destroyed.add(destroyedStore);
      this.#log.write("store destroyed", { store: destroyedStore, advice: "start the server again to make it" });
    },
    id: ({ id, body, error }) => {
      const job = this.#jobs.get(id);
      this.#jobs.delete(id);
      if (error === undefined) job?.resolve(body);
      else job?.reject(new HttpError(error.status, error.code, error.message));
    },
  });
}

function ended(): HttpError {
  return new HttpError(503, "ERR_PLASMID_STOPPING", "the server's housekeeping has ended");
}
