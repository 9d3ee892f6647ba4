import type { Message } from "../rpc/dispatch.ts";
import type { SpillThresholds, StoreConfig } from "./housekeeper.ts";

/** Where and how often to remove the files that killed processes left behind. */
export interface Sweep {
  directory: string;
  spill: string[];
  everyMs: number;
}

/** A request for a page of objects: `list` is the query string, `memory` an optional buffer for a large result. */
export interface Listing {
  store: string;
  list: string;
  memory: SharedArrayBuffer | undefined;
}

/** Work offloaded from an HTTP request: evicting an object by name or ref, listing objects, or probing the lock. */
export type HousekeepingRequest = { store: string; evict: string } | Listing | { store: string; probe: true };

/** Messages from the server to the housekeeping thread. `configs` and `sweep` are sent once, at startup. */
export interface Commands {
  configs: { configs: StoreConfig[] };
  sweep: { sweep: Sweep };
  thresholds: { thresholds: SpillThresholds };
  evict: { id: number; store: string; evict: string };
  list: { id: number } & Listing;
  probe: { id: number; store: string; probe: true };
  /** The id of a request whose result is no longer needed. */
  cancel: { cancel: number };
}

export type Command = Message<Commands>;

/** An object listing as JSON bytes, or just their count if the worker wrote them to the request's shared `memory`. */
export type Body = Uint8Array | number;

/** Messages from the housekeeping thread to the server. */
export interface Reports {
  /** Housekeeping for a store cannot start yet. */
  delayed: { delayed: { store: string; reason: string } };
  failedCheck: { failedCheck: { store: string; reason: string } };
  destroyedStore: { destroyedStore: string };
  /** The result of a request. */
  id: { id: number; body?: Body; error?: { status: number; code: string; message: string } };
}

export type Report = Message<Reports>;
