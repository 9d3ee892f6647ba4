import type { Pair } from "./pair.ts";
import { type Judgement, judge, minPairs } from "./verdict.ts";

/** The overall false positive rate. It is split among the repeated analyses of the results collected so far. */
const ALPHA = 0.05;

/** How often the results so far may be analysed: once initially, and twice more while they stay inconclusive. */
const ANALYSES = 3;

/**
 * Returns how many pairs of processes must run before a change can be statistically significant, given the number of
 * probes tested and the number of times the results are analysed.
 */
export function pairsToDetectOne(probes: number, analyses: number): number {
  return minPairs(ALPHA / analyses, probes);
}

export interface InterimOptions {
  probes: readonly string[];
  /** How many pairs of processes each probe runs before the results are first analysed. */
  pairs: number;
  /** The maximum number of process pairs to run for a probe whose result stays inconclusive. */
  maxPairs: number;
  /** A probe's run-to-run noise, as a fraction. */
  noiseOf: (probe: string) => number;
  /** Stops the comparison early. The results are then based on the measurements completed so far. */
  signal?: AbortSignal | undefined;
}

/**
 * Decides whether each probe's speed has changed, using a group sequential test. It measures all probes in pairs of
 * processes, analyses the results, and runs more pairs for the inconclusive probes. If several analyses are planned,
 * each uses a third of `ALPHA` as its significance level.
 *
 * A suspected change must be confirmed by `pairs` fresh pairs, judged on their own. A decided probe is not judged
 * again, but its p-value still counts when later ones are adjusted for multiple testing.
 */
export async function runInterimAnalyses(
  { probes, pairs, maxPairs, noiseOf, signal }: InterimOptions,
  run: Run,
): Promise<Judgement[]> {
  const decided = new Map<string, Judgement>();
  const points = analysisPoints(pairs, maxPairs, probes.length);
  const alpha = points.length > 1 ? ALPHA / ANALYSES : ALPHA;
  let found: Judgement[] = [];
  for (const until of points) {
    const left = probes.filter(probe => !decided.has(probe));
    if (left.length === 0 || signal?.aborted) break;
    found = judge(await run(left, until), { alpha, noiseOf });
    const open = found.filter(({ probe }) => !decided.has(probe));
    const confirmed = await confirm(open.filter(isChange), pairs, noiseOf, run);
    for (const one of [...open.filter(({ verdict }) => verdict === "same"), ...confirmed]) decided.set(one.probe, one);
  }
  return found.map(one => decided.get(one.probe) ?? (isChange(one) ? { ...one, verdict: "unsure" } : one));
}

/** Measures `probes` until each has results from `until` process pairs. Returns all results so far, by probe. */
type Run = (probes: readonly string[], until: number) => Promise<ReadonlyMap<string, readonly Pair[]>>;

function isChange({ verdict }: Judgement): boolean {
  return verdict === "regressed" || verdict === "improved";
}

/**
 * Measures each suspected change again in fresh pairs of processes, and returns the changes that are reproduced. Their
 * estimates use both the old and the new measurements, but their p-values (`p` and `q`) stay as they were.
 */
async function confirm(
  changed: readonly Judgement[],
  pairs: number,
  noiseOf: (probe: string) => number,
  run: Run,
): Promise<Judgement[]> {
  if (changed.length === 0) return [];
  const until = Math.max(...changed.map(one => one.pairs)) + pairs;
  const evidence = await run(
    changed.map(({ probe }) => probe),
    until,
  );
  const only = (probe: string, some: readonly Pair[]) => judge(new Map([[probe, some]]), { alpha: ALPHA, noiseOf })[0];
  return changed.flatMap(({ probe, pairs: before, p, q, verdict, detectable }) => {
    const all = evidence.get(probe)!;
    if (only(probe, all.slice(before))?.verdict !== verdict) return [];
    return [{ ...only(probe, all)!, p, q, verdict, detectable }];
  });
}

/**
 * Returns the numbers of process pairs after which the results are analysed: `pairs`, a midpoint and `maxPairs`. The
 * midpoint is raised if it has too few pairs for a change in a single probe to be significant.
 */
export function analysisPoints(pairs: number, maxPairs: number, probes: number): number[] {
  if (maxPairs <= pairs) return [pairs];
  const middle = Math.max(Math.round((pairs + maxPairs) / 2), Math.min(maxPairs, pairsToDetectOne(probes, ANALYSES)));
  return middle < maxPairs && middle > pairs ? [pairs, middle, maxPairs] : [pairs, maxPairs];
}
