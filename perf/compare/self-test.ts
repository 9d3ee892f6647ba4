import { readSaved, save } from "../run/saved.ts";
import { randomFrom } from "../stats/random.ts";
import { type ComparisonOptions, compare, DEFAULT_BUDGET, DEFAULT_PAIRS } from "./comparison.ts";
import { tenthInC, tenthInTypeScript } from "./injected-regression.ts";
import { addNoise } from "./noise.ts";
import { thisTree } from "./revision.ts";
import type { Judgement } from "./verdict.ts";

export type SelfTestOptions = Omit<ComparisonOptions, "sides" | "seed" | "noiseOf"> & {
  seed: number;
  /** How many times to compare the checkout with itself. */
  runs: number;
  /** Identifies the code, the machine and the options. Saved progress is resumed only if its key matches. */
  key: string;
  /** The maximum number of parts to run in this call. A part is one comparison, of identical or slowed code. */
  take: number;
  /** Called with the result of each comparison. */
  onPart?(part: SelfTestPart): void;
};

type PartKind = "same code" | "regression in C" | "regression in TypeScript";

export interface SelfTestPart {
  what: PartKind;
  /** Whether the verdicts are correct: no change for identical code, and a regression where one was injected. */
  good: boolean;
  judgements: Judgement[];
}

export interface SelfTestResult {
  /** `runs` counts the comparisons of the checkout with itself; `alarms` counts those that wrongly found a change. */
  runs: number;
  alarms: number;
  /** Whether the injected regression was found. Undefined if that part has not run yet. */
  foundInC?: boolean;
  foundInTypeScript?: boolean;
  /** How many of the self-test's comparisons have not run yet. */
  left: number;
}

/** The saved progress of a test. */
interface SavedProgress {
  key: string;
  parts: SelfTestPart[];
}

const FILE = "self-test.json";

/** How many false alarms are acceptable: one in twenty runs. */
export function maxFalseAlarms(runs: number): number {
  return Math.floor(runs / 20);
}

/**
 * Whether the measurements use the default durations and at least the default number of process pairs. Only then is the
 * measured noise representative of normal comparisons.
 */
export function hasDefaultBudget({ pairs, budget }: Pick<ComparisonOptions, "pairs" | "budget">): boolean {
  return pairs >= DEFAULT_PAIRS && Bun.deepEquals(budget, DEFAULT_BUDGET);
}

type Sides = ComparisonOptions["sides"];
const REGRESSIONS: Readonly<Record<Exclude<PartKind, "same code">, (options: PairOptions) => Promise<Sides>>> = {
  "regression in C": ({ pin, budget, directory, seed }) => tenthInC(pin, budget, directory, randomFrom(seed)),
  "regression in TypeScript": async () => tenthInTypeScript(),
};

/**
 * Checks that comparisons are reliable: they must report no change for identical code, and detect a 10% regression
 * injected in either language. Progress is saved after each comparison, so that the next call can resume an unfinished
 * test. Each comparison uses its own seed.
 */
export async function selfTest({ runs, key, take, onPart, ...options }: SelfTestOptions): Promise<SelfTestResult> {
  const all: PartKind[] = [
    ...Array<PartKind>(runs).fill("same code"),
    ...(Object.keys(REGRESSIONS) as (keyof typeof REGRESSIONS)[]),
  ];
  const before = readSaved<SavedProgress>(FILE);
  const resumes = before?.key === key && before.parts.length < all.length;
  const parts = resumes ? before.parts : [];
  for (const what of all.slice(parts.length, parts.length + take)) {
    const seeded = { ...options, seed: options.seed + parts.length };
    const judgements = await (what === "same code" ? sameCode(seeded) : injected(REGRESSIONS[what], seeded));
    if (options.signal?.aborted) break;
    const part = { what, good: isGood(what, judgements), judgements };
    parts.push(part);
    save(FILE, { key, parts } satisfies SavedProgress);
    if (what === "same code" && hasDefaultBudget(options))
      addNoise(new Map(judgements.map(({ probe, change }) => [probe, change])));
    onPart?.(part);
  }
  return resultOf(parts, all.length);
}

function isGood(what: PartKind, judgements: readonly Judgement[]): boolean {
  if (what !== "same code") return judgements[0]?.verdict === "regressed";
  return judgements.every(({ verdict }) => verdict === "same" || verdict === "unsure");
}

function resultOf(parts: readonly SelfTestPart[], of: number): SelfTestResult {
  const same = parts.filter(({ what }) => what === "same code");
  const found = (what: PartKind) => parts.find(part => part.what === what)?.good;
  const [foundInC, foundInTypeScript] = [found("regression in C"), found("regression in TypeScript")];
  return {
    runs: same.length,
    alarms: same.filter(({ good }) => !good).length,
    ...(foundInC !== undefined && { foundInC }),
    ...(foundInTypeScript !== undefined && { foundInTypeScript }),
    left: of - parts.length,
  };
}

type PairOptions = Omit<SelfTestOptions, "runs" | "key" | "take" | "onPart">;

/**
 * Compares this checkout with itself. Recorded noise is ignored, because it would widen the margin within which a
 * change counts as none, and so hide false alarms.
 */
function sameCode(options: PairOptions): Promise<Judgement[]> {
  return compare({ ...options, noiseOf: () => 0, sides: [thisTree(), thisTree()] });
}

async function injected(inject: (options: PairOptions) => Promise<Sides>, options: PairOptions): Promise<Judgement[]> {
  const { pairs, maxPairs } = options;
  const sides = await inject(options);
  // If the result is inconclusive, allow three times as many process pairs, as `bun perf compare` does.
  return await compare({ ...options, maxPairs: Math.max(maxPairs, 3 * pairs), probes: ["peek"], sides });
}
