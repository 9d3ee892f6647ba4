import { HolderRow, HoldSum, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { Usage } from "./usage.ts";

/** Heap bytes by kind of hold. An object counts once per kind, however many processes hold it. */
export type HeldBytes = Record<Usage["kind"], number>;

/** Sums the held bytes in small steps, so that other work can run in between. */
export function* heldBytesOf(segment: Segment): Generator<void, HeldBytes> {
  const words = new Uint32Array((2 * HolderRow.size) / 4);
  const next = new Uint32Array([1]);
  do {
    segment.check(segment.core.plasmid_held_part(segment.at, next[0]!, words, next));
    yield;
  } while (next[0] !== 0);
  const bytes = (row: number, sum: number) => u64(words, row * HolderRow.size + sum + HoldSum.bytes);
  return {
    lease: bytes(1, HolderRow.leased),
    handle: bytes(1, HolderRow.handled),
    draft: bytes(1, HolderRow.draft),
    pin: bytes(0, HolderRow.leased),
    containment: bytes(0, HolderRow.handled),
    cache: bytes(0, HolderRow.draft),
  };
}
