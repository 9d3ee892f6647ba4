import { HeapPart, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { inSteps } from "./holders.ts";
import { statsOf } from "./stats.ts";

/** Heap occupancy, with the heap divided into equal cells in address order. */
export interface HeapMap {
  /** Size of a cell. The last one may be smaller. */
  partBytes: number;
  /** Bytes of referenced objects in each cell. */
  kept: number[];
  /** Bytes of evictable objects in each cell. */
  cache: number[];
}

const ALIGNMENT = 64;

/** Builds the map in small steps, so that other work can run in between. */
export function* heapMapOf(segment: Segment, cells: number): Generator<void, HeapMap> {
  const { capacity } = statsOf(segment);
  const words = new Uint32Array((cells * HeapPart.size) / 4);
  yield* inSteps(segment, (from, next) => segment.core.plasmid_heap_map(segment.at, from, words, cells, next));
  const column = (field: number) => Array.from({ length: cells }, (_, i) => u64(words, i * HeapPart.size + field));
  return {
    partBytes: Math.ceil(capacity / ALIGNMENT / cells) * ALIGNMENT,
    kept: column(HeapPart.kept),
    cache: column(HeapPart.cache),
  };
}
