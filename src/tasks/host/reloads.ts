/**
 * A hot reload does not close the pools that are open. `bun --hot` evaluates all modules again, including this one. Vite
 * and Next.js evaluate only those of the application.
 */

import { hotReloads, keptAcrossReloads } from "../../runtime/modules/hot-reload.ts";
import { whenTasksReload } from "../client/task.ts";
import type { Scheduler } from "../scheduler/scheduler.ts";

type Workers = Pick<Scheduler, "replaceWorkers" | "rest">;

/** This thread's open pools, with the paths of their stores. */
const pools = keptAcrossReloads("hosts", () => new Map<Workers, string>());
const earlier = new WeakSet(pools.keys());

// The application may keep using these pools, whose workers have imported the old code.
function replaceAllWorkers(): void {
  for (const workers of pools.keys()) workers.replaceWorkers();
}

if (hotReloads() === undefined) whenTasksReload(replaceAllWorkers);
else replaceAllWorkers();

/** Registers an open pool until the returned function is called. It supersedes those of earlier loads on its store. */
export function registerPool(store: string, workers: Workers): () => void {
  for (const [other, path] of pools) if (earlier.has(other) && path === store) other.rest();
  pools.set(workers, store);
  return () => pools.delete(workers);
}
