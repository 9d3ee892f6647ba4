import { withoutKernel } from "../compare/machine.ts";
import { changePoints } from "../stats/change-points.ts";
import { median } from "../stats/median.ts";
import type { HistoryLine } from "./line.ts";
import type { Mark } from "./marks.ts";

/**
 * The minimum number of history lines for detecting a lasting change in speed. With 12 lines, a clear change that has
 * at least 4 lines before and after it is found 95% of the time. With 8 or 9, the permutation test can't reach its 1%
 * significance level: the smallest p-values are 2/70 and 2/126.
 */
export const MIN_TREND_LINES = 12;

/** A lasting change in a probe's speed, found in its history. */
export interface Shift {
  /** The index of the first history line with the new speed, among this probe's lines. */
  at: number;
  /** The last revision measured with the old speed, and the first with the new. Any commit between can be the cause. */
  since: string;
  revision: string;
  /** The number of commits in `since..revision`, if this checkout has both. */
  commits?: number | undefined;
  p: number;
  /** The relative change in time; negative if the probe got faster. */
  change: number;
  /** The explanation from the matching `Mark`, if there is one. */
  why?: string;
}

/** Formats an anchor for display: a revision hash is abbreviated, and a baseline's name is unchanged. */
export function anchorText(anchor: string): string {
  return isRevision(anchor) ? anchor.slice(0, 10) : anchor;
}

/** Whether an anchor is a revision, as for a probe, or the limit of a benchmark's row. */
export function isRevision(anchor: string): boolean {
  return /^[0-9a-f]{40}$/.test(anchor);
}

/** The history of a probe on one machine, measured against one reference revision or baseline (the anchor). */
export interface Trend {
  probe: string;
  /** The machine's name, without the kernel version. The entries in `lines` have the full name. */
  machine: string;
  anchor: string;
  lines: HistoryLine[];
  /** Empty if there are fewer than `MIN_TREND_LINES` lines. */
  shifts: Shift[];
  /** The number of commits from the last line to HEAD, if this checkout has its revision. */
  commitsAfter?: number | undefined;
}

/** A new level is found reliably only once it has more lines than this. */
const MAX_UNJUDGED_LINES = 3;
/** Smaller differences of single lines are common noise. */
const MIN_UNJUDGED_CHANGE = 0.1;

/** Returns the newest lines if they have left the current level, but are too few for a shift, and that level's median. */
export function unjudgedOf({ lines, shifts }: Trend): { newest: HistoryLine[]; level: number } | undefined {
  for (let count = MAX_UNJUDGED_LINES; count > 0; count--) {
    const before = lines.slice(shifts.at(-1)?.at ?? 0, -count).map(({ ratio }) => ratio);
    if (before.length < MAX_UNJUDGED_LINES) continue;
    const level = median(before);
    const isOutside = (low: number, high = low) => high < Math.min(...before) || low > Math.max(...before);
    const differs = ({ ratio }: HistoryLine) => isOutside(ratio) && Math.abs(ratio / level - 1) > MIN_UNJUDGED_CHANGE;
    const { ratioLow, ratioHigh } = lines.at(-1)!;
    const newest = lines.slice(-count);
    if (newest.every(differs) && isOutside(ratioLow, ratioHigh)) return { newest, level };
  }
  return undefined;
}

/** Returns the trend that was measured last. */
export function newestOf(trends: readonly Trend[]): Trend | undefined {
  return trends.toSorted((a, b) => b.lines.at(-1)!.at.localeCompare(a.lines.at(-1)!.at))[0];
}

/**
 * Groups the history by probe, machine and anchor (the reference revision), and finds lasting changes in each group. A
 * kernel upgrade does not count as a new machine, because it affects the anchor's times too.
 */
export function trendsOf(history: readonly HistoryLine[], marks: readonly Mark[]): Trend[] {
  const groups = Map.groupBy(history, ({ probe, machine, anchor }) =>
    JSON.stringify([probe, withoutKernel(machine), anchor]),
  );
  return [...groups.values()].map(lines => {
    const { probe, machine, anchor } = lines[0]!;
    return { probe, machine: withoutKernel(machine), anchor, lines, shifts: shiftsOf(lines, marks) };
  });
}

function shiftsOf(lines: HistoryLine[], marks: readonly Mark[]): Shift[] {
  if (lines.length < MIN_TREND_LINES) return [];
  const ratios = lines.map(({ ratio }) => Math.log(ratio));
  // A step in the last two lines would be placed one line early, and so blamed on the wrong commits.
  const found = changePoints(ratios).filter(({ at }) => lines.length - at > MAX_UNJUDGED_LINES);
  return found.map(({ at, p }, i) => {
    const before = ratios.slice(found[i - 1]?.at ?? 0, at);
    const after = ratios.slice(at, found[i + 1]?.at);
    const { revision, probe } = lines[at]!;
    const why = marks.find(mark => mark.probe === probe && revision.startsWith(mark.revision))?.why;
    const change = Math.expm1(median(after) - median(before));
    return { at, since: lines[at - 1]!.revision, revision, p, change, ...(why !== undefined && { why }) };
  });
}
