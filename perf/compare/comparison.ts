import { randomFrom } from "../stats/random.ts";
import { runInterimAnalyses } from "./interim-analyses.ts";
import { noiseOf, readNoise } from "./noise.ts";
import { type Budget, type Pair, runPair, type Side } from "./pair.ts";
import type { Pin } from "./pin.ts";
import type { Judgement } from "./verdict.ts";

export interface ComparisonOptions {
  probes: readonly string[];
  sides: readonly [base: Side, other: Side];
  pin: Pin;
  budget: Budget;
  /** How many pairs of processes each probe runs before the results are first analysed. */
  pairs: number;
  /** The maximum number of process pairs to run for a probe whose result stays inconclusive. */
  maxPairs: number;
  directory: string;
  /** A probe's run-to-run noise, as a fraction. Defaults to what self-tests have measured on this machine. */
  noiseOf?: (probe: string) => number;
  seed?: number;
  /** Stops the comparison early. The results are then based on the measurements completed so far. */
  signal?: AbortSignal;
  /**
   * Called when a probe fails, for example because one checkout lacks a feature. The comparison continues without it.
   */
  onFailure?(probe: string, error: unknown): void;
  /** Reports progress before each pair of processes runs: `done` of `of` planned pairs have completed. */
  onPair?(probe: string, done: number, of: number): void;
}

export const DEFAULT_BUDGET: Budget = { warmUpMs: 300, sliceMs: 10, slices: 40 };

/** The default number of process pairs that each probe runs before the results are first analysed. */
export const DEFAULT_PAIRS = 10;

/** Compares two checkouts on all probes. The probes are interleaved, so that background load affects them equally. */
export async function compare(options: ComparisonOptions): Promise<Judgement[]> {
  const { probes, seed = Date.now() } = options;
  const random = randomFrom(seed);
  const evidence = new Map<string, Pair[]>(probes.map(probe => [probe, []]));
  const noise = readNoise();
  return await runInterimAnalyses({ noiseOf: probe => noiseOf(noise, probe), ...options }, async (left, until) => {
    await addPairs(left, until, evidence, options, random);
    return evidence;
  });
}

async function addPairs(
  probes: readonly string[],
  until: number,
  evidence: ReadonlyMap<string, Pair[]>,
  { sides, pin, budget, directory, signal, onPair, onFailure }: ComparisonOptions,
  random: () => number,
): Promise<void> {
  const failed = new Set<string>();
  const missing = (probe: string) => (failed.has(probe) ? 0 : Math.max(0, until - evidence.get(probe)!.length));
  const of = probes.reduce((sum, probe) => sum + missing(probe), 0);
  for (let done = 0; probes.some(missing);) {
    for (const probe of probes) {
      if (missing(probe) === 0) continue;
      if (signal?.aborted) return;
      onPair?.(probe, done++, of);
      try {
        evidence.get(probe)!.push(await runPair(probe, sides, pin, budget, directory, random, signal));
      } catch (error) {
        // An abort kills the worker processes. Don't report the resulting error as a failure of the probe.
        if (signal?.aborted) return;
        failed.add(probe);
        evidence.get(probe)!.length = 0;
        onFailure?.(probe, error);
      }
    }
  }
}
