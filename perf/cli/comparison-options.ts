import { type ComparisonOptions, DEFAULT_BUDGET } from "../compare/comparison.ts";
import { pinToOneCore } from "../compare/pin.ts";
import type { RunDirectories } from "../run/run-directories.ts";
import { type Call, integerOption } from "./command.ts";
import type { Interrupt } from "./interrupt.ts";
import { Progress } from "./progress.ts";

/** The options of every command that compares two checkouts by running pairs of processes. */
export const PAIR_OPTIONS = {
  json: { type: "boolean" },
  pairs: { type: "string" },
  most: { type: "string" },
  slices: { type: "string" },
  "slice-ms": { type: "string" },
  "warm-up-ms": { type: "string" },
  seed: { type: "string" },
} as const;

export const PAIR_HELP = `  --pairs N        pairs of fresh processes per probe before the first interim analysis
  --most N         maximum pairs for a probe whose verdict stays unsure
  --slices N       slices per side in a pair (default ${DEFAULT_BUDGET.slices})
  --slice-ms N     length of a slice (default ${DEFAULT_BUDGET.sliceMs})
  --warm-up-ms N   warm-up per side: a third alone, the rest alternating (default ${DEFAULT_BUDGET.warmUpMs})
  --seed N         seed for the order of the sides, to reproduce a run
  --json           print the result as JSON`;

/** Parses the command-line options for comparing two checkouts, and sets up a progress bar. */
export function pairOptions(
  call: Call,
  defaults: { pairs: number; maxPairs: number },
  directories: RunDirectories,
  interrupt: Interrupt,
): Omit<ComparisonOptions, "probes" | "sides" | "seed"> & { seed: number; progress: Progress } {
  const progress = new Progress();
  const pairs = integerOption(call, "pairs", defaults.pairs);
  return {
    pin: pinToOneCore(),
    budget: {
      warmUpMs: integerOption(call, "warm-up-ms", DEFAULT_BUDGET.warmUpMs, 0),
      sliceMs: integerOption(call, "slice-ms", DEFAULT_BUDGET.sliceMs),
      slices: integerOption(call, "slices", DEFAULT_BUDGET.slices),
    },
    pairs,
    maxPairs: Math.max(pairs, integerOption(call, "most", Math.max(defaults.maxPairs, pairs))),
    directory: directories.memory,
    seed: integerOption(call, "seed", Date.now() % 2 ** 31, 0),
    signal: interrupt.signal,
    onPair: (probe, done, of) => progress.show(probe, done, of),
    progress,
  };
}
