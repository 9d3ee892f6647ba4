import { once } from "node:events";
import { runStepsAsync } from "../../base/async/steps.ts";
import { isThisProcess, processKey } from "../../base/system/process-id.ts";
import { processCommand } from "../../base/system/procfs.ts";
import { cacheNameOf } from "../../cache/entries.ts";
import { startInterval } from "../../runtime/time/clock.ts";
import { inspectorOf, refsOf } from "../../store/access.ts";
import { holdersOf } from "../../store/admin/holders.ts";
import { isInternal } from "../../store/admin/internal-objects.ts";
import { usageOf } from "../../store/admin/usage.ts";
import { parseTarget } from "../../store/target.ts";
import type { ServerCall, ServerRoute } from "../context.ts";
import { MAX_LISTED_CACHES } from "../housekeeping/list-caches.ts";
import { notFound } from "../http/http-error.ts";
import { wholeNumber } from "../http/query.ts";
import { sendJson } from "../http/send.ts";
import { EVENT_HEARTBEAT_MS, HISTORY_INTERVAL_MS } from "../timeouts.ts";
import { PAGING, requestSignal, sendListing, sendReport, storeOf } from "./call.ts";

const MAX_CELLS = 16_384;
const DEFAULT_CELLS = 1024;
const MAX_COMMAND_LENGTH = 1000;

const holderRowsOf = (call: ServerCall) => runStepsAsync(inspectorOf(storeOf(call)).holderSteps());

function reportRoute(about: string, path: string, build: (call: ServerCall) => unknown): ServerRoute {
  return {
    method: "GET",
    path: `/v1/stores/{store}/${path}`,
    about,
    access: "read",
    answers: { 200: "the result, as JSON" },
    handle: call => sendReport(call, () => build(call)),
  };
}

export const STORE_ROUTES: readonly ServerRoute[] = [
  {
    method: "GET",
    path: "/v1/stores",
    about: "Lists the stores of this server, with their size and use. `run` changes when the server restarts.",
    access: "read",
    answers: { 200: "the result, as JSON" },
    handle({ context, response }) {
      const all = [...context.stores.stats()];
      const stores = all.map(([name, { capacity, used, objects, clients, diskBytes }]) => ({
        name,
        capacity,
        used,
        objects,
        clients,
        diskBytes,
        isNode: context.node !== undefined,
        hasTasks: context.tasks.hosts.has(name),
      }));
      sendJson(response, 200, { stores, run: context.run });
    },
  },
  reportRoute("Returns the store's statistics.", "stats", call => storeOf(call).stats()),
  reportRoute("Returns the bytes held by each process, and the evictable bytes.", "usage", async call => ({
    usage: usageOf(await holderRowsOf(call)),
  })),
  reportRoute("Lists the processes that hold objects, or the holders of the object `name`.", "holders", async call => {
    const name = call.query.get("name");
    if (name === null) return { holders: holdersOf(await holderRowsOf(call)) };
    const store = storeOf(call);
    return { holders: store.holders(parseTarget(refsOf(store), name)) };
  }),
  {
    method: "GET",
    path: "/v1/stores/{store}/events",
    about:
      "Streams the store's events as server-sent events, resuming from Last-Event-ID if given. Missed events are reported as one `gap`.",
    access: "read",
    isEndless: true,
    gives: ["text/event-stream"],
    answers: { 200: "the events, until the client closes" },
    handle: sendEvents,
  },
  {
    method: "GET",
    path: "/v1/caches",
    about: `Lists up to ${MAX_LISTED_CACHES} caches in the server's directory, served or not, with their sizes and counters.`,
    access: "read",
    answers: { 200: "the caches; one that cannot be read has an `error` instead of statistics" },
    handle: call => sendListing(call, { caches: call.context.stores.names }),
  },
  {
    method: "GET",
    // Keys can be secrets, such as session IDs, so they are listed only for the stores that the operator has named.
    path: "/v1/stores/{store}/entries",
    about: "Lists the entries of a served cache, a page at a time. The store of the cache NAME is `cache/NAME`.",
    access: "read",
    query: [{ name: "search", about: "only entries whose key or namespace contains this string" }, ...PAGING],
    answers: { 200: "the entries, and the cursor of the next page", 404: "the store is not served, or is not a cache" },
    handle: listEntries,
  },
  {
    method: "GET",
    path: "/v1/stores/{store}/counters",
    about: "Lists the store's counters, a page at a time. Their values are decimal strings.",
    access: "read",
    query: [{ name: "prefix", about: "only names with this prefix, or the object of this ref" }, ...PAGING],
    answers: { 200: "the counters, and the cursor of the next page" },
    handle: call => sendListing(call, { store: storeOf(call).name, list: String(call.query), of: "counters" }),
  },
  {
    method: "GET",
    path: "/v1/stores/{store}/memory",
    about: "Returns the heap bytes by kind of holder, by prefix of name, and of pinned objects by their creator.",
    access: "read",
    query: [{ name: "prefix", about: "group only the names with this prefix, by what follows it" }],
    answers: { 200: "the result, as JSON" },
    handle: call => sendListing(call, { store: storeOf(call).name, list: String(call.query), of: "memory" }),
  },
  {
    ...reportRoute(
      "Divides the heap into equal parts and returns the held and evictable bytes in each.",
      "heap",
      heapOf,
    ),
    query: [
      { name: "parts", about: `number of parts, at most ${MAX_CELLS}; ${DEFAULT_CELLS} by default`, type: "integer" },
    ],
  },
  {
    ...reportRoute(
      `Returns the store's current metrics, and those of the last hour at intervals of ${HISTORY_INTERVAL_MS / 1000} seconds.`,
      "history",
      historyOf,
    ),
    query: [{ name: "since", about: "only samples after this Unix time, in milliseconds", type: "integer" }],
  },
  reportRoute(
    "Lists the processes that have the store open, with their command lines, holds, waits and forced garbage collections.",
    "processes",
    processesOf,
  ),
];

function listEntries(call: ServerCall): Promise<void> {
  const store = storeOf(call).name;
  if (cacheNameOf(store) === undefined) throw notFound(`the store "${store}" is not a cache: see /v1/caches`);
  return sendListing(call, { store, list: String(call.query), of: "entries" });
}

function heapOf(call: ServerCall): Promise<unknown> {
  const cells = wholeNumber(call.query, "parts", DEFAULT_CELLS, MAX_CELLS);
  return runStepsAsync(inspectorOf(storeOf(call)).heapMapSteps(cells));
}

async function historyOf({ context, path, query }: ServerCall): Promise<object> {
  const since = wholeNumber(query, "since", 0, Number.MAX_SAFE_INTEGER, 0);
  const history = context.stores.historyOf(path.store!);
  const current = await history.current();
  return { intervalMs: HISTORY_INTERVAL_MS, samples: history.after(since), current };
}

async function processesOf(call: ServerCall): Promise<object> {
  const holders = holdersOf(await holderRowsOf(call));
  const inspector = inspectorOf(storeOf(call));
  const waits = inspector.waits();
  const collections = new Map(inspector.forcedCollections().map(row => [processKey(row), row]));
  const processes = holders
    .filter(({ pid }) => pid !== 0)
    .map(holder => ({
      ...holder,
      ...collections.get(processKey(holder)),
      waitsFor: waits.get(processKey(holder)) ?? [],
      command: processCommand(holder)?.slice(0, MAX_COMMAND_LENGTH) ?? null,
      isServer: isThisProcess(holder),
    }));
  return { processes };
}

/** Streams a store's events until the client disconnects. A slow client gets a `gap` instead of unbounded buffering. */
async function sendEvents(call: ServerCall): Promise<void> {
  const { context, request, response } = call;
  const store = storeOf(call);
  // `stats()` throws if the store was destroyed. Check that now, because no error can be sent after the headers.
  store.stats();
  const last = /^\d+$/.exec(String(request.headers["last-event-id"]))?.[0];
  const signal = requestSignal(call);
  response.writeHead(200, {
    "content-type": "text/event-stream",
    "cache-control": "no-store",
    // Stops nginx from holding events back until its buffer is full.
    "x-accel-buffering": "no",
  });
  if (request.method === "HEAD") {
    response.end();
    return;
  }
  response.write(": events\n\n");
  const heartbeat = startInterval(() => response.write(": still here\n\n"), EVENT_HEARTBEAT_MS);
  try {
    for await (const { id, event } of context.feeds.read(store, last, signal)) {
      const data = JSON.stringify("ref" in event && isInternal(event) ? { ...event, isInternal: true } : event);
      const text = `id: ${id}\nevent: ${event.kind}\ndata: ${data}\n\n`;
      if (!response.write(text)) await drained(call, signal);
    }
  } finally {
    heartbeat.cancel();
    response.end();
  }
}

/** Waits for the response to drain. Disconnects a stalled client, because its event subscription slows down puts. */
async function drained({ context, response }: ServerCall, signal: AbortSignal): Promise<void> {
  const unwatch = context.stalls.watch(
    () => 0,
    () => response.destroy(),
  );
  // If the signal aborts, the caller's loop ends too, so the error can be ignored.
  await once(response, "drain", { signal }).catch(() => {});
  unwatch();
}
