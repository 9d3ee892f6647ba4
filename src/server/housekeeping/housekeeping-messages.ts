import type { CacheStats } from "../../cache/stats.ts";
import type { ChannelReport } from "../../channel/tools.ts";
import type { Message } from "../../rpc/dispatch.ts";

/** Fractions of the capacity at which spilling starts and stops. */
export interface SpillThresholds {
  spillFrom: number;
  spillTo: number;
}

/** Housekeeping settings for one store. */
export interface StoreConfig extends SpillThresholds {
  store: string;
  directory: string;
  /** Seconds between full consistency checks; 0 disables them. */
  checkEvery: number;
}

/** Where and how often to remove the files that killed processes left behind. */
export interface Sweep {
  directory: string;
  spill: string[];
  everyMs: number;
}

/** Metrics that require a scan or opening another store: those of the served stores' channels, and of all caches. */
export interface Activity {
  channels: (ChannelReport & { store: string })[];
  caches: (Omit<CacheStats, "processes"> & { name: string })[];
}

/** What evicting an object does: it keeps the value of one that is held, and removes any other. */
export type Eviction = "spill" | "remove";

/** A request for a listing, which the thread answers with JSON. */
export type ListRequest =
  /** A store's channels or memory use, or a page of its objects, cache entries or counters. `list` is the query string. */
  | { store: string; list: string; of: "objects" | "entries" | "counters" | "channels" | "memory" }
  /** The caches in the server's directory. `caches` names the served stores. */
  | { caches: string[] }
  /** The `Activity` in the server's directory. `activity` names the served stores. */
  | { activity: string[] };

/** `memory` is an optional buffer for a large result. */
export type Listing = ListRequest & { memory: SharedArrayBuffer | undefined };

/** Messages from the server to the housekeeping thread. `configs` and `sweep` are sent once, at startup. */
export interface Commands {
  configs: { configs: StoreConfig[] };
  sweep: { sweep: Sweep };
  thresholds: { thresholds: SpillThresholds };
  evict: { id: number; store: string; evict: string; expected?: Eviction | undefined };
  list: { id: number } & Extract<Listing, { list: string }>;
  caches: { id: number } & Extract<Listing, { caches: string[] }>;
  activity: { id: number } & Extract<Listing, { activity: string[] }>;
  /** The id of a request whose result is no longer needed. */
  cancel: { cancel: number };
}

export type Command = Message<Commands>;

/** Work offloaded from a request: evicting an object by name or ref, or a listing. */
export type HousekeepingRequest = Omit<Commands["evict"], "id"> | Listing;

/** A listing as JSON bytes, or just their count if the worker wrote them to the request's shared `memory`. */
export type Body = Uint8Array | number;

/** Messages from the housekeeping thread to the server. */
export interface Reports {
  /** Housekeeping for a store cannot start yet. */
  delayed: { delayed: { store: string; reason: string } };
  /** Spilling has begun to fail, for example because this process cannot see the spill directory. */
  failedSpill: { failedSpill: { store: string; reason: string } };
  /** A consistency check found damage, or could not lock the store. */
  failedCheck: { failedCheck: { store: string; reason: string } };
  /** The store was destroyed, and its housekeeping has stopped. */
  destroyedStore: { destroyedStore: string };
  /** The result of a request. */
  id: { id: number; body?: Body; error?: { status: number; code: string; message: string } };
}

export type Report = Message<Reports>;
