import type { CacheStats } from "../cache/stats.ts";
import type { ChannelReport } from "../channel/tools.ts";
import type { Message } from "../rpc/dispatch.ts";
import type { Converted } from "../transfer/convert.ts";
import type { SpillThresholds, StoreConfig } from "./housekeeper.ts";

/** Where and how often to remove the files that killed processes left behind. */
export interface Sweep {
  directory: string;
  spill: string[];
  everyMs: number;
}

/** A request for a store's channels, or a page of its objects, cache entries or counters. `list` is the query string. */
interface PageRequest {
  store: string;
  list: string;
  of: "objects" | "entries" | "counters" | "channels";
}

/** A request for the list of caches. `caches` names the served stores. */
interface CachesRequest {
  caches: string[];
}

/** The metrics that take a scan or another store to read: the served stores' channels, and all caches. */
export interface Activity {
  channels: (ChannelReport & { store: string })[];
  caches: (Omit<CacheStats, "processes"> & { name: string })[];
}

/** A request for the `Activity` in the server's directory. `activity` names the served stores. */
interface ActivityRequest {
  activity: string[];
}

export type ListRequest = PageRequest | CachesRequest | ActivityRequest;

/** `memory` is an optional buffer for a large result. */
export type Listing<Request = ListRequest> = Request & { memory: SharedArrayBuffer | undefined };

/** Work offloaded from a request: evicting an object by name or ref, converting one to an earlier format, or a listing. */
export type HousekeepingRequest =
  | { store: string; evict: string }
  | { store: string; convert: string; format: number }
  | Listing;

/** Messages from the server to the housekeeping thread. `configs` and `sweep` are sent once, at startup. */
export interface Commands {
  configs: { configs: StoreConfig[] };
  sweep: { sweep: Sweep };
  thresholds: { thresholds: SpillThresholds };
  evict: { id: number; store: string; evict: string };
  convert: { id: number; store: string; convert: string; format: number };
  list: { id: number } & Listing<PageRequest>;
  caches: { id: number } & Listing<CachesRequest>;
  activity: { id: number } & Listing<ActivityRequest>;
  /** The id of a request whose result is no longer needed. */
  cancel: { cancel: number };
}

export type Command = Message<Commands>;

/** A converted message, or a listing as JSON bytes, or just their count if the worker wrote them to the request's shared `memory`. */
export type Body = Converted | Uint8Array | number;

/** Messages from the housekeeping thread to the server. */
export interface Reports {
  /** Housekeeping for a store cannot start yet. */
  delayed: { delayed: { store: string; reason: string } };
  failedSpill: { failedSpill: { store: string; reason: string } };
  failedCheck: { failedCheck: { store: string; reason: string } };
  destroyedStore: { destroyedStore: string };
  /** The result of a request. */
  id: { id: number; body?: Body; error?: { status: number; code: string; message: string } };
}

export type Report = Message<Reports>;
