import type { HolderSummary } from "../../base/errors.ts";
import { HoldKind } from "../../native/code.ts";
import { HolderRow, HoldRow, HoldSum, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { Refs } from "../refs.ts";
import type { Target } from "../target.ts";

const MOST_ROWS = 1025;
const MOST_HOLDS = 2 * 1024 + 3;

/** The sum over some objects. */
export interface HoldSummary {
  count: number;
  /** Their space in the heap. */
  bytes: number;
  /** When the oldest of them was made: Unix time in whole seconds. */
  oldestS: number;
}

/** The objects that one process holds. Pid 0 stands for pinned, contained and unreferenced objects. */
export interface HolderRowSummary {
  pid: number;
  elsewhere?: true;
  leased: HoldSummary;
  handled: HoldSummary;
  draft: HoldSummary;
}

/** Sums up the holders in steps of far less than a millisecond, so that other work can run in between. */
export function* holderSteps(segment: Segment): Generator<void, HolderRowSummary[]> {
  const words = new Uint32Array((MOST_ROWS * HolderRow.size) / 4);
  const next = new Uint32Array([1]);
  do {
    segment.check(segment.core.plasmid_holders_part(segment.at, next[0]!, words, next));
    yield;
  } while (next[0] !== 0);
  // Other rows without a process belong to no client.
  return rowsOf(segment, words, MOST_ROWS).filter(({ pid }, i) => i === 0 || pid !== 0);
}

/** The rows of `plasmid_holders`. */
export function holderRows(segment: Segment): HolderRowSummary[] {
  const { core, at } = segment;
  const words = new Uint32Array((MOST_ROWS * HolderRow.size) / 4);
  return rowsOf(segment, words, segment.check(core.plasmid_holders(at, words, MOST_ROWS)));
}

/** `elsewhere` for a process that is in another pid namespace, and nothing for the others. */
function elsewhereOf({ core, at }: Segment, pid: number): { elsewhere?: true } {
  return pid !== 0 && core.plasmid_is_elsewhere(at, pid) === 1 ? { elsewhere: true } : {};
}

function rowsOf(segment: Segment, words: Uint32Array, count: number): HolderRowSummary[] {
  return Array.from({ length: count }, (_, i) => {
    const at = i * HolderRow.size;
    const pid = words[(at + HolderRow.pid) >> 2]!;
    return {
      pid,
      ...elsewhereOf(segment, pid),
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

/** The holders of a store: first pins and containment, which belong to no process (pid 0), then a row per process. */
export function holdersOf(rows: readonly HolderRowSummary[]): HolderSummary[] {
  return rows.map(({ pid, elsewhere, leased, handled, draft }) => ({
    pid,
    ...(elsewhere && { elsewhere }),
    leasedCount: leased.count,
    leasedBytes: leased.bytes,
    handledCount: handled.count,
    handledBytes: handled.bytes,
    draftCount: pid === 0 ? 0 : draft.count,
    draftBytes: pid === 0 ? 0 : draft.bytes,
  }));
}

/**
 * One holder of an object.
 *
 * @example `for (const { pid, kind, count } of store.holders(ref)) console.log(pid, kind, count);`
 */
export interface Holder {
  /** The process; 0 for pins and containment, which belong to none. */
  pid: number;
  /** The process is in another pid namespace, such as that of a container: here, its pid means another process. */
  elsewhere?: true;
  /**
   * `lease`: it has views of the bytes; `handle`: it has refs; `draft`: it is building the object; `pin`; `containment`: sealed
   * objects contain it.
   */
  kind: (typeof HoldKind)[number];
  /** The number of views and refs of this process, of pins, or of containers. For another process 1, because only it knows the number. */
  count: number;
}

/** The holders of the target's object. @throws ObjectNotFoundError, FreedError, ObjectLostError. */
export function holdersOfTarget(segment: Segment, refs: Refs, target: Target): Holder[] {
  const words = new Uint32Array((MOST_HOLDS * HoldRow.size) / 4);
  const { plasmid_holders_of } = segment.core;
  const list = (at: Segment["at"], slot: number, a: number, b: number, c: number, d: number) =>
    plasmid_holders_of(at, slot, a, b, c, d, words, MOST_HOLDS);
  // Binding a foreign ref would add a holder.
  const count = refs.call(target, list, false);
  return Array.from({ length: count }, (_, i) => {
    const at = i * HoldRow.size;
    const pid = words[(at + HoldRow.pid) >> 2]!;
    return {
      pid,
      ...elsewhereOf(segment, pid),
      kind: HoldKind[words[(at + HoldRow.kind) >> 2]!]!,
      count: words[(at + HoldRow.count) >> 2]!,
    };
  });
}
