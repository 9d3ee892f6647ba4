import type { Pair } from "./pair.ts";
import { type Judgement, judge, minPairs } from "./verdict.ts";

/** The false positive rate of all interim analyses together. */
const ALPHA = 0.05;

/** The maximum number of interim analyses: one after the first pairs, and two more for probes that stay unsure. */
const ANALYSES = 3;

/** The minimum pairs needed to detect a change in one of `probes` probes, with `analyses` interim analyses. */
export function pairsToDetectOne(probes: number, analyses: number): number {
  return minPairs(ALPHA / analyses, probes);
}

export interface InterimOptions {
  probes: readonly string[];
  /** Pairs per probe before the first interim analysis. */
  pairs: number;
  /** Maximum pairs for a probe whose verdict stays unsure. */
  maxPairs: number;
  /** A probe's run-to-run noise, as a fraction. */
  noiseOf: (probe: string) => number;
  /** On abort, the pairs completed so far are judged. */
  signal?: AbortSignal | undefined;
}

/**
 * Judges the probes with a group sequential test: runs pairs of all probes, judges them, and runs more pairs for those
 * that are unsure. Each analysis uses a third of `ALPHA` as its significance level.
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

/** Runs `probes` until each has `until` pairs, and returns the pairs of all probes. */
type Run = (probes: readonly string[], until: number) => Promise<ReadonlyMap<string, readonly Pair[]>>;

function isChange({ verdict }: Judgement): boolean {
  return verdict === "regressed" || verdict === "improved";
}

/**
 * Confirms suspected changes by running fresh pairs, and returns the judgements that these reproduce. The returned
 * estimates use all pairs, but `p` and `q` remain those of the interim analysis.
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
 * The pair counts at which interim analyses take place. The second is halfway, but no earlier than the point where a
 * change in a single probe becomes detectable.
 */
export function analysisPoints(pairs: number, maxPairs: number, probes: number): number[] {
  if (maxPairs <= pairs) return [pairs];
  const middle = Math.max(Math.round((pairs + maxPairs) / 2), Math.min(maxPairs, pairsToDetectOne(probes, ANALYSES)));
  return middle < maxPairs && middle > pairs ? [pairs, middle, maxPairs] : [pairs, maxPairs];
}
