/** The housekeeping thread. It also evicts and lists objects, because these can be slow. */

import { attempt } from "../../base/attempt.ts";
import { PlasmidError, StoreNotFoundError } from "../../base/errors.ts";
import { channelReports } from "../../channel/tools.ts";
import { dispatcher } from "../../rpc/dispatch.ts";
import { startInterval, startTimeout } from "../../runtime/time/clock.ts";
import { sweepStores } from "../../store/admin/sweep.ts";
import { openMessages, type Store } from "../../store/store.ts";
import { httpErrorOf } from "../http/http-error.ts";
import { SMALL_BODY_BYTES } from "../http/send.ts";
import { HOUSEKEEPING_RETRY_MS } from "../timeouts.ts";
import { evictObject } from "./evict-object.ts";
import { Housekeeper } from "./housekeeper.ts";
import type { Activity, Commands, Report, StoreConfig } from "./housekeeping-messages.ts";
import { cacheTotals, listCaches } from "./list-caches.ts";
import { listCounters, listEntries, listObjects } from "./list-objects.ts";
import { memoryReport } from "./memory-report.ts";

declare const self: Worker;

const report = (message: Report) => self.postMessage(message);

let directory: string | undefined;
const housekeepers = new Map<string, Housekeeper>();
const running = new Map<number, AbortController>();

function startHousekeeper(config: StoreConfig): void {
  try {
    housekeepers.set(config.store, new Housekeeper(config, report));
  } catch (error) {
    if (error instanceof StoreNotFoundError) {
      report({ destroyedStore: config.store });
      return;
    }
    // The process may be temporarily out of file descriptors or memory. Carry on with the other stores.
    report({ delayed: { store: config.store, reason: (error as Error).message } });
    startTimeout(() => startHousekeeper(config), HOUSEKEEPING_RETRY_MS);
  }
}

function reportPage(id: number, json: string, memory: SharedArrayBuffer | undefined): void {
  const bytes = Buffer.byteLength(json);
  // Use the shared buffer only for large pages: the server doesn't track when a small response is done with its bytes.
  if (memory !== undefined && bytes > SMALL_BODY_BYTES && bytes <= memory.byteLength) {
    report({ id, body: Buffer.from(memory).write(json) });
    return;
  }
  const body = new TextEncoder().encode(json);
  self.postMessage({ id, body } satisfies Report, [body.buffer]);
}

type Result = Promise<string | undefined> | undefined;

/** Runs a request's work, and reports the result. */
async function run(
  request: { id: number; memory?: SharedArrayBuffer },
  work: (signal: AbortSignal) => Result,
): Promise<void> {
  const { id } = request;
  const cancelled = new AbortController();
  running.set(id, cancelled);
  try {
    const result = await work(cancelled.signal);
    if (result === undefined) report({ id });
    else reportPage(id, result, request.memory);
  } catch (error) {
    const { status, code, message } = httpErrorOf(error);
    report({ id, error: { status, code, message } });
  } finally {
    running.delete(id);
  }
}

/** Like `run`, with the request's store open. */
function runOnStore(
  request: { id: number; store: string },
  work: (store: Store, signal: AbortSignal) => Result,
): Promise<void> {
  return run(request, async signal => {
    using store = openServed(request.store);
    return await work(store, signal);
  });
}

function openServed(name: string): Store {
  // Fail if the served store was destroyed. Otherwise this could open an unrelated store with the same name.
  housekeepers.get(name)?.requireStore();
  return openMessages(name, { directory, mustExist: true });
}

async function activityOf(served: readonly string[], signal: AbortSignal): Promise<string> {
  const channels = served.flatMap(name => {
    try {
      using store = openServed(name);
      return channelReports(store).map(info => ({ store: name, ...info }));
    } catch (error) {
      // The store is destroyed or locked, which is reported elsewhere.
      if (error instanceof PlasmidError) return [];
      throw error;
    }
  });
  return JSON.stringify({ channels, caches: await cacheTotals(directory, signal) } satisfies Activity);
}

const LISTS = {
  objects: listObjects,
  entries: listEntries,
  counters: listCounters,
  memory: memoryReport,
  channels: async (store: Store) => `${JSON.stringify({ channels: channelReports(store) })}\n`,
};

const dispatch = dispatcher<Commands>({
  configs: ({ configs }) => {
    directory = configs[0]?.directory;
    for (const config of configs) startHousekeeper(config);
  },
  // If the directory cannot be listed right now, the next sweep tries again.
  sweep: ({ sweep }) => startInterval(() => attempt(() => sweepStores(sweep)), sweep.everyMs),
  thresholds: ({ thresholds }) => {
    for (const housekeeper of housekeepers.values()) housekeeper.setThresholds(thresholds);
  },
  list: request =>
    runOnStore(request, (store, signal) => LISTS[request.of](store, new URLSearchParams(request.list), signal)),
  activity: request => run(request, signal => activityOf(request.activity, signal)),
  caches: request => run(request, signal => listCaches(directory, request.caches, signal)),
  evict: request => runOnStore(request, store => void evictObject(store, request.evict, request.expected)),
  cancel: ({ cancel }) => running.get(cancel)?.abort(),
});

self.onmessage = ({ data }) => dispatch(data);
