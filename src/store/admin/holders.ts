import type { HolderSummary } from "../../base/errors.ts";
import type { ProcessId } from "../../base/system/process-id.ts";
import { HoldKind } from "../../native/code.ts";
import { HolderRow, HoldRow, HoldSum, processAt, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { Refs } from "../refs.ts";
import type { Target } from "../target.ts";

const MAX_ROWS = 1025;
const MAX_HOLDS = 2 * 1024 + 3;

/** Totals for a set of objects. */
export interface HoldSummary {
  count: number;
  /** Heap space used. */
  bytes: number;
  /** Creation time of the oldest object, in Unix seconds. */
  oldestS: number;
}

/** What one process holds. For pid 0, the three totals instead cover pinned, contained and unreferenced objects. */
export interface HolderRowSummary extends ProcessId {
  leased: HoldSummary;
  handled: HoldSummary;
  draft: HoldSummary;
}

/** Repeats a step of the core, which writes its next position to `next`, and yields after each. */
export function* inSteps(segment: Segment, step: (from: number, next: Uint32Array) => number): Generator<void, void> {
  const next = Uint32Array.of(1);
  do {
    segment.check(step(next[0]!, next));
    yield;
  } while (next[0] !== 0);
}

/** Heap bytes by kind of hold. An object counts once per kind, however many processes hold it. */
export type HeldBytes = Record<Holder["kind"] | "cache", number>;

/** Sums the held bytes in small steps, so that other work can run in between. */
export function* heldBytesOf(segment: Segment): Generator<void, HeldBytes> {
  const words = new Uint32Array((2 * HolderRow.size) / 4);
  yield* inSteps(segment, (from, next) => segment.core.plasmid_held_part(segment.at, from, words, next));
  const bytesOf = ({ leased, handled, draft }: HolderRowSummary) => [leased.bytes, handled.bytes, draft.bytes] as const;
  const [unowned, owned] = rowsOf(words, 2);
  const [pin, containment, cache] = bytesOf(unowned!);
  const [lease, handle, draft] = bytesOf(owned!);
  return { lease, handle, draft, pin, containment, cache };
}

/** Like `holderRows`, but works in steps of under a millisecond and yields after each, so that other work can run. */
export function* holderSteps(segment: Segment): Generator<void, HolderRowSummary[]> {
  const words = new Uint32Array((MAX_ROWS * HolderRow.size) / 4);
  yield* inSteps(segment, (from, next) => segment.core.plasmid_holders_part(segment.at, from, words, next));
  // After the first row, pid 0 marks an unused client slot.
  return rowsOf(words, MAX_ROWS).filter(({ pid }, i) => i === 0 || pid !== 0);
}

/** Returns totals of what each process holds. The first row covers the objects that belong to no process. */
export function holderRows(segment: Segment): HolderRowSummary[] {
  const { core, at } = segment;
  const words = new Uint32Array((MAX_ROWS * HolderRow.size) / 4);
  return rowsOf(words, segment.check(core.plasmid_holders(at, words, MAX_ROWS)));
}

function rowsOf(words: Uint32Array, count: number): HolderRowSummary[] {
  return Array.from({ length: count }, (_, i) => {
    const at = i * HolderRow.size;
    return {
      ...processAt(words, at, HolderRow),
      leased: summary(words, at + HolderRow.leased),
      handled: summary(words, at + HolderRow.handled),
      draft: summary(words, at + HolderRow.draft),
    };
  });
}

function summary(words: Uint32Array, at: number): HoldSummary {
  return {
    count: words[(at + HoldSum.count) >> 2]!,
    bytes: u64(words, at + HoldSum.bytes),
    oldestS: words[(at + HoldSum.oldestS) >> 2]!,
  };
}

/** Converts rows to the result of `Store.holders`. */
export function holdersOf(rows: readonly HolderRowSummary[]): HolderSummary[] {
  return rows.map(({ leased, handled, draft, ...holder }) => ({
    ...holder,
    leasedCount: leased.count,
    leasedBytes: leased.bytes,
    handledCount: handled.count,
    handledBytes: handled.bytes,
    draftCount: holder.pid === 0 ? 0 : draft.count,
    draftBytes: holder.pid === 0 ? 0 : draft.bytes,
  }));
}

/** One holder of an object. */
export interface Holder extends ProcessId {
  /** The holding process, or 0 for pins and containing objects. */
  pid: number;
  /** `lease` (views), `handle` (refs), `draft` (still being built), `pin`, or `containment` (in sealed objects). */
  kind: (typeof HoldKind)[number];
  /** Number of views, refs, pins or containers. Always 1 for another process, whose real count is unknown here. */
  count: number;
}

/** The holders of the target's object. @throws ObjectNotFoundError, FreedError, ObjectLostError. */
export function holdersOfTarget(segment: Segment, refs: Refs, target: Target): Holder[] {
  const words = new Uint32Array((MAX_HOLDS * HoldRow.size) / 4);
  // Pass `false` so that the lookup doesn't retain the object, which would add this process to its holders.
  const count = refs.call(target, ref => segment.byRef.holdersOf(ref, words, MAX_HOLDS), false);
  return Array.from({ length: count }, (_, i) => {
    const at = i * HoldRow.size;
    return {
      ...processAt(words, at, HoldRow),
      kind: HoldKind[words[(at + HoldRow.kind) >> 2]!]!,
      count: words[(at + HoldRow.count) >> 2]!,
    };
  });
}
