import { Waits } from "../../native/code.ts";
import { WaitRow } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";

const MOST_ROWS = 1024;

/** What a process waits for: an object or a name, space, or events. */
export type Wait = (typeof Waits)[number];

/** Returns what each process is currently waiting for, by pid. Omits processes that are not waiting. */
export function waitsOf(segment: Segment): Map<number, Wait[]> {
  const words = new Uint32Array((MOST_ROWS * WaitRow.size) / 4);
  const count = segment.check(segment.core.plasmid_waits(segment.at, words, MOST_ROWS));
  const waits = new Map<number, Wait[]>();
  for (let at = 0; at < count * WaitRow.size; at += WaitRow.size) {
    const bits = words[(at + WaitRow.waits) >> 2]!;
    waits.set(
      words[(at + WaitRow.pid) >> 2]!,
      Waits.filter((_, bit) => (bits & (1 << bit)) !== 0),
    );
  }
  return waits;
}
