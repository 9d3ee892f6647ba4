import type { ProcessId } from "../../base/system/process-id.ts";
import { GcRow, processAt, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { StoreStats } from "./stats.ts";

const MAX_ROWS = 1024;

/** What `stats()` reports in one process about its forced garbage collections. */
export type ForcedCollections = ProcessId & Pick<StoreStats, Extract<keyof StoreStats, `forced${string}`>>;

/** Returns a row for each process that has the store open. */
export function forcedCollectionsOf(segment: Segment): ForcedCollections[] {
  const words = new Uint32Array((MAX_ROWS * GcRow.size) / 4);
  const count = segment.check(segment.core.plasmid_forced_collections(segment.at, words, MAX_ROWS));
  return Array.from({ length: count }, (_, i) => {
    const at = i * GcRow.size;
    return {
      ...processAt(words, at, GcRow),
      forcedCollections: words[(at + GcRow.full) >> 2]!,
      forcedCollectionMs: Math.ceil(u64(words, at + GcRow.fullUs) / 1000),
      forcedYoungCollections: words[(at + GcRow.young) >> 2]!,
      forcedYoungCollectionMs: Math.ceil(u64(words, at + GcRow.youngUs) / 1000),
    };
  });
}
