import { medianInterval } from "../stats/bootstrap.ts";
import { smallestDetectable } from "../stats/detectable.ts";
import { falseDiscovery } from "../stats/false-discovery.ts";
import { median } from "../stats/median.ts";
import { minPairsForSignedRank, signedRank } from "../stats/signed-rank.ts";
import type { Pair } from "./pair.ts";

export type Verdict = "regressed" | "improved" | "same" | "unsure";

/** The verdict on one probe. Changes are fractions of the base's time: 0.1 is 10% slower, -0.1 is 10% faster. */
export interface Judgement {
  probe: string;
  verdict: Verdict;
  change: number;
  /** The 95% confidence interval of the change. */
  low: number;
  high: number;
  /** `p` is the p-value of the signed-rank test. `q` is that value adjusted for testing several probes at once. */
  p: number;
  q: number;
  /** The equivalence margin: a smaller change counts as none. */
  margin: number;
  /**
   * The smallest true change that this comparison would detect 90% of the time (80% including the confirmation run),
   * assuming that no other probe has changed. Null if there are too few pairs to detect any change.
   */
  detectable: number | null;
  pairs: number;
  /**
   * The median ns per repetition: `baseNs` for the base, and `ns` for the other side. `nsLow` and `nsHigh` are the 95%
   * confidence interval of `ns`.
   */
  baseNs: number;
  ns: number;
  nsLow: number;
  nsHigh: number;
}

/** Changes smaller than this fraction always count as no change. */
export const MIN_MARGIN = 0.03;

/** The minimum number of measurements (process pairs) for a reliable confidence interval. */
const MIN_PAIRS = 6;

/** Returns how many process pairs a change needs to be significant at `alpha` when `probes` probes are tested. */
export function minPairs(alpha: number, probes: number): number {
  return Math.max(MIN_PAIRS, minPairsForSignedRank(alpha / probes));
}

export interface JudgeOptions {
  /** The significance level: a change is significant if its adjusted p-value (`q`) is at most this. */
  alpha: number;
  /** A probe's run-to-run noise, as a fraction. */
  noiseOf(probe: string): number;
}

/**
 * Decides for each probe whether its speed has changed. Changes below 3%, or below the probe's own noise if that is
 * larger, count as none.
 */
export function judge(evidence: ReadonlyMap<string, readonly Pair[]>, { alpha, noiseOf }: JudgeOptions): Judgement[] {
  const entries = [...evidence].filter(([, pairs]) => pairs.length > 0);
  const ps = entries.map(([, pairs]) => signedRank(pairs.map(pair => pair.ratio)));
  const qs = falseDiscovery(ps);
  return entries.map(([probe, pairs], i) => {
    const ratios = pairs.map(pair => pair.ratio);
    const interval = medianInterval(ratios);
    const times = medianInterval(pairs.map(pair => pair.ns));
    const margin = Math.max(MIN_MARGIN, noiseOf(probe));
    // If only this probe has changed, the multiple-testing adjustment divides its alpha by the number of probes.
    const detectable = smallestDetectable(ratios, { alpha: alpha / entries.length, margin: Math.log1p(margin) });
    const found = {
      change: Math.expm1(median(ratios)),
      low: Math.expm1(interval.low),
      high: Math.expm1(interval.high),
      p: ps[i]!,
      q: qs[i]!,
      margin,
      detectable: pairs.length < MIN_PAIRS || !Number.isFinite(detectable) ? null : detectable,
      pairs: pairs.length,
      baseNs: median(pairs.map(pair => pair.baseNs)),
      ns: median(pairs.map(pair => pair.ns)),
      nsLow: times.low,
      nsHigh: times.high,
    };
    return { probe, verdict: verdictOf(found, alpha), ...found };
  });
}

function verdictOf(found: Omit<Judgement, "probe" | "verdict">, alpha: number): Verdict {
  const { change, low, high, q, margin, pairs } = found;
  if (pairs < MIN_PAIRS) return "unsure";
  const changed = q <= alpha;
  if (changed && low > 0 && change > margin) return "regressed";
  // The margin is symmetric as a ratio: 1.03 up, 1 / 1.03 down.
  const down = 1 / (1 + margin) - 1;
  if (changed && high < 0 && change < down) return "improved";
  return low >= down && high <= margin ? "same" : "unsure";
}
