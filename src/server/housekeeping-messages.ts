import type { Message } from "../rpc/dispatch.ts";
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

/** Messages from the server to the housekeeping thread. `households` and `sweep` are sent once, at startup. */
export interface Commands {
  households: { households: Household[] };
  sweep: { sweep: Sweep };
  shares: { shares: Shares };
  job: { id: number; job: Job };
  /** The id of a job whose result is no longer needed. */
  cancel: { cancel: number };
}

export type Command = Message<Commands>;

/** The bytes of a page, or their number if they are in the memory of the job. */
export type Body = Uint8Array | number;

/** Messages from the housekeeping thread to the server. */
export interface Reports {
  /** Housekeeping for a store cannot start yet. */
  delayed: { delayed: { store: string; reason: string } };
  failedCheck: { failedCheck: { store: string; reason: string } };
  destroyedStore: { destroyedStore: string };
  /** The result of a job. */
  id: { id: number; body?: Body; error?: { status: number; code: string; message: string } };
}

export type Report = Message<Reports>;
