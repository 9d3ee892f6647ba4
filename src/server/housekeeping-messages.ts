import type { Household, Shares } from "./housekeeper.ts";

/** The folders in which the thread removes what killed programs left, and the time between two rounds. */
export interface Sweep {
  directory: string;
  spill: string[];
  everyMs: number;
}

/** The query of a page of objects, and memory for a long one. */
export interface Listing {
  store: string;
  list: string;
  memory: SharedArrayBuffer | undefined;
}

/** The work of a request: an object that is to leave the memory, by its name or ref, a listing, or a probe of the lock. */
export type Job = { store: string; evict: string } | Listing | { store: string };

/** What the server sends to the thread: first the stores and the folders, then new shares, jobs, and the ids of jobs that nobody needs. */
export type Order =
  | { households: Household[] }
  | { sweep: Sweep }
  | { shares: Shares }
  | { id: number; job: Job }
  | { cancel: number };

/** The bytes of a page, or their number if they are in the memory of the job. */
export type Body = Uint8Array | number;

/**
 * What the thread sends: a check that failed, a store whose housekeeping cannot begin yet, one that somebody has destroyed, or the end of a
 * job.
 */
export type Report =
  | { delayed: { store: string; reason: string } }
  | { failedCheck: { store: string; reason: string } }
  | { destroyedStore: string }
  | { id: number; body?: Body; error?: { status: number; code: string; message: string } };
