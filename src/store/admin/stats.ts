import { Stats, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";

/** A store's statistics at one moment. The fields from `capacity` to `file` are in bytes. */
export interface StoreStats {
  /** The size of the heap. */
  capacity: number;
  /** The part of the heap for which the file system has allocated space, including what a killed process left. */
  committed: number;
  /** Heap space used by objects, including padding. */
  used: number;
  /** The largest object that fits now, without eviction. */
  largest: number;
  /** Space reserved for the store's internal tables. With `committed`, it is the memory of the store's file. */
  metadata: number;
  /** Length of the store's file. The file is sparse, so it may occupy much less. */
  file: number;
  /** Objects sealed since the store was created. */
  sealedTotal: number;
  /** Objects evicted since the store was created. */
  evictedTotal: number;
  /** Objects freed since the store was created. */
  freedTotal: number;
  /** Recoveries after a process died while holding the lock. */
  recoveredTotal: number;
  /** Clients that died without closing. */
  reapedTotal: number;
  /** Objects quarantined because of a checksum mismatch. */
  quarantinedTotal: number;
  /** Maximum bytes for this process's objects; 0 if there is no quota. */
  quota: number;
  /** Bytes counted against the quota, if there is one. */
  charged: number;
  /** Spills since the store was created. */
  spilledTotal: number;
  /** Restores of spilled objects. */
  restoredTotal: number;
  /** Bytes of the objects that are only on disk now. */
  spilledBytes: number;
  /** Bytes of all spill files. Restored objects keep their copies there. */
  diskBytes: number;
  /** Full garbage collections that Plasmid has forced in this process since it opened the store. See the option `gc`. */
  forcedCollections: number;
  /** Their total duration, in milliseconds. */
  forcedCollectionMs: number;
  /** The same for garbage collections of the young generation, which take about a millisecond each. */
  forcedYoungCollections: number;
  /** Their total duration, in milliseconds. */
  forcedYoungCollectionMs: number;
  /** Number of entries in use in the object table, including freed objects that are still held. */
  objects: number;
  /** Number of evictable objects. `store.usage()` reports their size in the row of kind `cache`. */
  evictable: number;
  /** Capacity of the object table. */
  maxObjects: number;
  /** Maximum number of processes that can have the store open. */
  maxClients: number;
  /** Number of processes that have the store open. */
  clients: number;
  /** Objects on which this process has a lease or a view, excluding views whose lease, draft or version has ended. */
  leases: number;
  /** Number of objects that this process retains through refs. */
  handles: number;
  /** This process's live leases, handles, drafts and subscriptions. */
  tokens: number;
  /** Event subscriptions of all processes, including dead ones that have not been reaped. */
  subscribers: number;
  /** Objects that are only on disk now. */
  spilled: number;
  /** Number of spill files. */
  spillFiles: number;
  /** Number of spill directories; 0 if spilling is off. */
  spillDirectories: number;
  /** 1 if the store computes checksums of objects in memory (`checksum: true`); otherwise 0. */
  checksums: number;
}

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
