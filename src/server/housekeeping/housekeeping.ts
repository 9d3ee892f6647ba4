import { WeightedSemaphore } from "../../base/async/weighted-semaphore.ts";
import { dispatcher } from "../../rpc/dispatch.ts";
import { directoryOf } from "../../store/admin/directory.ts";
import { HttpError } from "../http/http-error.ts";
import { entryPoint } from "../process/entry-point.ts";
import type { Log } from "../process/log.ts";
import type { ServeSettings } from "../settings/resolve.ts";
import { STORE_SWEEP_INTERVAL_MS } from "../timeouts.ts";
import type {
  Body,
  Command,
  Eviction,
  HousekeepingRequest,
  Listing,
  Report,
  Reports,
} from "./housekeeping-messages.ts";

/** Maximum concurrent object listings. They share one thread, so more would only use memory and delay the rest. */
const MAX_LISTINGS = 4;
/** Size of the shared buffer for a page of listed objects. It fits the largest page unless the names are long. */
const PAGE_BYTES = 2 ** 23;

/** Runs the housekeeping thread, which maintains the stores and does work that would block the server's event loop. */
export class Housekeeping {
  readonly #settings: ServeSettings;
  readonly #log: Log;
  readonly #pending = new Map<number, PromiseWithResolvers<Body | undefined>>();
  readonly #listings = new WeightedSemaphore(MAX_LISTINGS);
  /** Names of the stores that were destroyed while being served. */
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
    const configs = [...new Set(stores)].map(store => ({ store, directory, spillFrom, spillTo, checkEvery }));
    const worker = new Worker(entryPoint("housekeeping/housekeeping-worker"));
    worker.onerror = ({ message }) => {
      this.#log.write("housekeeping failed", { reason: message });
      this.stop();
    };
    worker.onmessage = ({ data }: MessageEvent<Report>) => this.#receive(data);
    worker.postMessage({ configs } satisfies Command);
    worker.postMessage({ sweep: { directory, spill, everyMs: STORE_SWEEP_INTERVAL_MS } } satisfies Command);
    this.#worker = worker;
  }

  /** Sends the current spill thresholds to the thread. */
  reload(): void {
    const { spillFrom, spillTo } = this.#settings;
    this.#worker?.postMessage({ thresholds: { spillFrom, spillTo } } satisfies Command);
  }

  /** Evicts an object, given by name or ref, and its parts from memory. @throws HttpError */
  async evict(store: string, target: string, expected: Eviction | undefined): Promise<void> {
    await this.#run({ store, evict: target, expected });
  }

  /**
   * Calls `use` with the shared page buffer, or with undefined if another request has it. Allocating such a buffer per
   * request would trigger a GC that blocks the event loop for milliseconds.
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
   * Returns a listing as JSON, possibly as a view of `listing.memory`. `queueSignal` aborts the request while
   * it is queued behind other listings; `signal` aborts it once it is running.
   *
   * @throws HttpError, AbortedError
   */
  async list(listing: Listing, queueSignal: AbortSignal, signal: AbortSignal): Promise<Uint8Array> {
    const release = await this.#listings.take(1, queueSignal);
    try {
      const body = (await this.#run(listing, signal))!;
      return typeof body === "number" ? new Uint8Array(listing.memory!, 0, body) : (body as Uint8Array);
    } finally {
      release();
    }
  }

  stop(): void {
    this.#worker?.terminate();
    this.#worker = undefined;
    for (const { reject } of this.#pending.values()) reject(stoppedError());
    this.#pending.clear();
  }

  #run(request: HousekeepingRequest, signal?: AbortSignal): Promise<Body | undefined> {
    if (this.#worker === undefined) throw stoppedError();
    const id = ++this.#lastId;
    const result = Promise.withResolvers<Body | undefined>();
    this.#pending.set(id, result);
    this.#worker.postMessage({ id, ...request } satisfies Command);
    const cancel = () => this.#pending.has(id) && this.#worker?.postMessage({ cancel: id } satisfies Command);
    if (signal?.aborted) cancel();
    else signal?.addEventListener("abort", cancel);
    return result.promise;
  }

  readonly #receive = dispatcher<Reports>({
    failedCheck: ({ failedCheck }) => this.#log.write("check failed", failedCheck),
    failedSpill: ({ failedSpill }) => this.#log.write("spilling failed", failedSpill),
    delayed: ({ delayed }) => this.#log.write("housekeeping delayed", delayed),
    destroyedStore: ({ destroyedStore }) => {
      this.destroyed.add(destroyedStore);
      this.#log.write("store destroyed", { store: destroyedStore, advice: "restart the server to recreate it" });
    },
    id: ({ id, body, error }) => {
      const request = this.#pending.get(id);
      this.#pending.delete(id);
      if (error === undefined) request?.resolve(body);
      else request?.reject(new HttpError(error.status, error.code, error.message));
    },
  });
}

function stoppedError(): HttpError {
  return new HttpError(503, "ERR_PLASMID_STOPPING", "the server's housekeeping has stopped");
}
