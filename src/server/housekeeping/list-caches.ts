import { messageFor } from "../../base/advice.ts";
import { runStepsAsync } from "../../base/async/steps.ts";
import { PlasmidError, StoreDestroyedError, StoreNotFoundError } from "../../base/errors.ts";
import { cacheNameOf } from "../../cache/entries.ts";
import { isFailedName } from "../../cache/names.ts";
import { cacheStatsOf } from "../../cache/stats.ts";
import { inspectorOf } from "../../store/access.ts";
import { openMessages, Store } from "../../store/store.ts";
import { CACHE_LIST_LOCK_TIMEOUT_MS } from "../timeouts.ts";
import type { Activity } from "./housekeeping-messages.ts";

export const MAX_LISTED_CACHES = 100;
const MAX_MONITORED_CACHES = 1000;

/**
 * Returns the statistics of the caches in a directory as JSON. Each cache is open only while it is read, so that the
 * server doesn't extend the life of a "last-close" cache.
 */
export async function listCaches(
  directory: string | undefined,
  served: string[],
  signal: AbortSignal,
): Promise<string> {
  const names = cacheStores(directory);
  const listed = names.slice(0, MAX_LISTED_CACHES);
  const caches: object[] = [];
  for (const store of listed) {
    const stats = await statsOf(store, directory, signal);
    if (stats !== undefined)
      caches.push({ name: cacheNameOf(store), store, isServed: served.includes(store), ...stats });
  }
  return `${JSON.stringify({ caches, omitted: names.length - listed.length })}\n`;
}

/** Returns the totals of the caches in a directory that can be read now. Unlike `listCaches`, scans no entries. */
export function cacheTotals(directory: string | undefined, signal: AbortSignal): Promise<Activity["caches"]> {
  return runStepsAsync(totalSteps(directory), signal);
}

function* totalSteps(directory: string | undefined): Generator<void, Activity["caches"]> {
  const caches: Activity["caches"] = [];
  for (const name of cacheStores(directory).slice(0, MAX_MONITORED_CACHES)) {
    try {
      using store = openCache(name, directory);
      const stats = cacheStatsOf(store);
      if (stats !== undefined) caches.push({ name: cacheNameOf(name)!, ...stats });
    } catch (error) {
      if (!(error instanceof PlasmidError)) throw error;
    }
    yield;
  }
  return caches;
}

function cacheStores(directory: string | undefined): string[] {
  return Store.list({ directory }).filter(name => cacheNameOf(name) !== undefined);
}

function openCache(name: string, directory: string | undefined): Store {
  // Don't take over the cache of an earlier release, whose application could no longer open it.
  return openMessages(name, { directory, mustExist: true, convert: false, lockTimeout: CACHE_LIST_LOCK_TIMEOUT_MS });
}

/** Returns a cache's statistics, the reason why they cannot be read, or undefined if there is no such cache. */
async function statsOf(name: string, directory: string | undefined, signal: AbortSignal): Promise<object | undefined> {
  try {
    using store = openCache(name, directory);
    const stats = cacheStatsOf(store);
    if (stats === undefined) return undefined;
    const processes = [...stats.processes].map(([pid, counters]) => ({ pid, ...counters }));
    return { ...stats, processes, entries: await runStepsAsync(countEntries(store), signal) };
  } catch (error) {
    if (error instanceof StoreNotFoundError || error instanceof StoreDestroyedError) return undefined;
    if (error instanceof PlasmidError && !signal.aborted) return { error: messageFor(error, "http") };
    throw error;
  }
}

function* countEntries(store: Store): Generator<void, number> {
  let count = 0;
  for (const rows of inspectorOf(store).pages()) {
    for (let row = 0; row < rows.count; row++) {
      const { name } = rows.names(row);
      if (name !== undefined && !isFailedName(name)) count++;
    }
    yield;
  }
  return count;
}
