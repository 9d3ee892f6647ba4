import { median } from "../stats/median.ts";
import type { Count } from "./counting.ts";

/**
 * Relative changes in instruction count below these thresholds are ignored. The C core's threshold is lower, because
 * its count varies less than the whole process's.
 */
export const CORE_BOUND = 0.005;
export const TOTAL_BOUND = 0.01;

/**
 * A probe's instruction counts in two checkouts. `total` and `core` are the relative changes for the whole process and
 * for the C core.
 */
export interface CountChange {
  probe: string;
  base: Count;
  count: Count;
  total: number;
  core: number;
  /** An increase is "allowed" if it is within the wider bounds for a whole release. */
  verdict: "more" | "allowed" | "fewer" | "same";
}

/**
 * Judges the change in instructions of the whole process and of the C core. If both exceed their thresholds, the whole
 * process determines the verdict.
 */
export function changeOf(base: Count, count: Count): CountChange {
  const relativeChange = (before: number, after: number) => (before === after ? 0 : after / before - 1);
  const total = relativeChange(base.total, count.total);
  // A relative change of a near-zero count is meaningless.
  const core = Math.max(base.core, count.core) < 10 ? 0 : relativeChange(base.core, count.core);
  const beyond = Math.abs(total) > TOTAL_BOUND ? total : Math.abs(core) > CORE_BOUND ? core : 0;
  return { probe: count.probe, base, count, total, core, verdict: beyond > 0 ? "more" : beyond < 0 ? "fewer" : "same" };
}

/** How many more times both checkouts are counted to confirm a change. */
const CONFIRMATIONS = 2;

/**
 * Compares the instruction counts of two checkouts, which `both` measures. A change above a threshold is confirmed with
 * the median of three counts, because the JIT does not always compile the same code identically.
 */
export async function counting(both: () => Promise<[base: Count, count: Count]>): Promise<CountChange> {
  const rounds = [await both()];
  const first = changeOf(...rounds[0]!);
  if (first.verdict === "same") return first;
  for (let i = 0; i < CONFIRMATIONS; i++) rounds.push(await both());
  return changeOf(middle(rounds.map(([base]) => base)), middle(rounds.map(([, count]) => count)));
}

/** Combines repeated counts: returns the one with the median `total`, with `core` set to the median of all `core`s. */
function middle(counts: readonly Count[]): Count {
  const one = counts.toSorted((a, b) => a.total - b.total)[counts.length >> 1]!;
  return { ...one, core: median(counts.map(({ core }) => core)) };
}
