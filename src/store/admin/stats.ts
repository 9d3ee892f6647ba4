import { Stats, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";

/**
 * The numbers of a store at one moment. The first ones, up to `metadata` and `file`, are bytes.
 *
 * @example `const { used, capacity, objects } = store.stats(); // bytes, bytes, and a number of objects`
 */
export interface StoreStats {
  /** The size of the heap. */
  capacity: number;
  /** The part of the heap that is reserved in the file. */
  committed: number;
  /** The part of the heap that objects take, padding included. */
  used: number;
  /** The largest object that fits now, without eviction. */
  largest: number;
  /** Reserved for tables. */
  metadata: number;
  /** Length of the file; most of it may be a hole. */
  file: number;
  /** Objects sealed since the store was made. */
  sealedTotal: number;
  /** Objects evicted. */
  evictedTotal: number;
  /** Objects freed. */
  freedTotal: number;
  /** Rebuilds after a death under the lock. */
  recoveredTotal: number;
  /** Clients that died without closing. */
  reapedTotal: number;
  /** Objects that were quarantined because of a wrong checksum. */
  quarantinedTotal: number;
  /** The most bytes that the objects of this process may take; 0: no quota. */
  quota: number;
  /** With a quota: the bytes that they take. */
  charged: number;
  /** How often an object was spilled since the store was made. */
  spilledTotal: number;
  /** How often a spilled object was restored. */
  restoredTotal: number;
  /** Bytes of the objects that are only on disk now. */
  spilledBytes: number;
  /** Bytes of all spill files. Restored objects keep their copies there. */
  diskBytes: number;
  /** Slots in use, freed objects that are still held included. */
  objects: number;
  /** The number of objects that the store may evict for space. `store.usage()` has their bytes, in the row of kind `cache`. */
  evictable: number;
  /** The number of slots. */
  maxObjects: number;
  /** The most processes that may have the store open. */
  maxClients: number;
  /** The processes that have it open. */
  clients: number;
  /** Objects of which this process has an open lease or a view. Views that `using` or `seal` has detached do not count. */
  leases: number;
  /** Objects that this process has handles on. */
  handles: number;
  /** Leases, handles, drafts and subscriptions of this process that have not ended. */
  tokens: number;
  /** Subscriptions to events, of all processes; those of a dead one until it is reaped. */
  subscribers: number;
  /** Objects that are only on disk now. */
  spilled: number;
  /** Spill files. */
  spillFiles: number;
  /** Directories to which the store spills; 0: it does not spill. */
  spillFolders: number;
  /** 1 if the store computes checksums of objects in memory (`checksum: true`); otherwise 0. */
  checksums: number;
}

/** The store's numbers now. */
export function statsOf(segment: Segment): StoreStats {
  const words = new Uint32Array(Stats.size / 4);
  segment.check(segment.core.plasmid_stats_of(segment.at, words));
  const stats = {} as Record<string, number>;
  for (const [name, at] of Object.entries(Stats)) {
    if (name === "size") continue;
    stats[name] = at < Stats.objects ? u64(words, at) : words[at >> 2]!;
  }
  return stats as unknown as StoreStats;
}
