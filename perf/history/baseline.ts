/** This machine's own earlier results. A row that is clearly worse than them, or exceeds its budget, fails the run. */
import { availableParallelism } from "node:os";
import { BUDGET, type Standing } from "../run/row.ts";
import { readSaved, save } from "../run/saved.ts";
import { directionOf, scoreOf } from "../run/speed-up.ts";
import { median } from "../stats/median.ts";
import type { Sample } from "../stats/sample.ts";
import { hashOf } from "./artifact.ts";
import { hasSpread, machineFactor } from "./changes.ts";
import type { RecordedRow, Recording } from "./recording.ts";

const FILE = "baseline.json";
/** A row must be this many times worse, or by the second factor if either spread is unknown. */
const MIN_FACTOR = 1.4;
const MIN_FACTOR_WITHOUT_SPREAD = 2;
const MAX_RESULTS = 5;
/** The core counts by its sources, because another compiler is a change of the machine. */
const SOURCES = ["src/**/*", "csrc/**/*", "perf/**/*.{ts,c,py}", "CMake*", "package.json", "bun.lock", "bunfig.toml"];
/** The environment variables that change what the code does. Those for paths and certificates differ between shells. */
const VARIABLES = /^(PLASMID_(?!PERF_|TEST_|DIRECTORY$)|BUN_JSC_|(BUN|NODE)_OPTIONS$|LD_PRELOAD$)/;

interface Result {
  measured: Sample;
  ratio?: Sample | undefined;
  allCores?: number | undefined;
}

interface Entry {
  /** The code that the results are of. */
  code: string;
  /** One per run, oldest first. */
  results: Result[];
  /** The last other code that was no worse. */
  held?: string;
}

/** The entries of rows, by key. */
export type Entries = Record<string, Entry>;

/** Identifies the code under test: the sources, the benchmarks and their environment variables. */
export function codeOf(tree: string, env: NodeJS.ProcessEnv = process.env): string {
  const variables = Object.entries(env).filter(([name]) => VARIABLES.test(name));
  return hashOf(JSON.stringify(variables.sort()), tree, SOURCES);
}

/** Results are only comparable with the same processor, kernel, runtimes and repetitions. */
function settingOf({ machine, bun, versions, quick }: Recording): string {
  const runtimes = `Bun ${bun}, Node.js ${versions?.["Node.js"]}`;
  return `${machine}, ${availableParallelism()} usable, ${runtimes}, ${quick ? "quick" : "full"}`;
}

/** Reads the baseline for a run, which is empty on a new machine. @throws SavedFileError */
export function readBaseline(run: Recording): Entries {
  return readSaved<Record<string, Entries>>(FILE)?.[settingOf(run)] ?? {};
}

export function saveBaseline(run: Recording, entries: Entries): void {
  save(FILE, { ...readSaved<Record<string, Entries>>(FILE), [settingOf(run)]: entries });
}

/** Identifies rows across runs. Rows can share a name, and the best peer can change, so those are told apart by order. */
export function keysOf(rows: readonly RecordedRow[]): string[] {
  const names = rows.map(({ bench, what }) => `${bench}: ${what.trim()}`);
  return names.map((name, i) => `${name} #${names.slice(0, i).filter(other => other === name).length}`);
}

/** Adds the standing of each row that has a score, and the score in its baseline. */
export function withStandings(entries: Entries, code: string, rows: readonly RecordedRow[]): RecordedRow[] {
  const keys = keysOf(rows);
  return rows.map((row, i) => {
    if (scoreOf(row) === undefined) return row;
    const entry = entries[keys[i]!];
    const baseline =
      entry &&
      median(
        entry.results.flatMap(result => (row.tolerated === undefined ? result.ratio : result.measured)?.median ?? []),
      );
    return { ...row, ...(baseline !== undefined && { baseline }), standing: standingOf(row, entry, code) };
  });
}

function standingOf(row: RecordedRow, entry: Entry | undefined, code: string): Standing {
  if (row.limit?.what === BUDGET) return row.ratio!.median >= 1 ? "above" : "below";
  if (entry === undefined) return "new";
  if (row.tolerated !== undefined && row.measured.median <= row.tolerated) return "above";
  // The ratio alone falls if the peer has a good run, and the measurement alone if the machine is busy.
  const better = entry.results.filter(
    ({ ratio, measured }) =>
      (!row.ratio || !ratio || isWorse(row.ratio, ratio, "more")) && isWorse(row.measured, measured, directionOf(row)),
  );
  if (better.length <= entry.results.length / 2) return "above";
  // Code cannot be slower than itself.
  if (code === entry.code || code === entry.held) return "machine";
  const unexplained = better.filter(result => isWorse(row.measured, expectedOf(result, row), directionOf(row)));
  return unexplained.length <= entry.results.length / 2 ? "machine" : "below";
}

/** What the code of an earlier result would measure now, if the machine's cores have become slower together. */
function expectedOf(result: Result, row: RecordedRow): Sample {
  const speed = Math.min(1, machineFactor(result.allCores, row.allCores));
  const scale = directionOf(row) === "more" ? speed : 1 / speed;
  const { median, low, high } = result.measured;
  return { ...result.measured, median: median * scale, low: low * scale, high: high * scale };
}

/** Whether the medians are far apart, and each is outside the other's spread. */
function isWorse(now: Sample, before: Sample, direction: "more" | "less"): boolean {
  const [lower, higher] = direction === "more" ? [now, before] : [before, now];
  const factor = hasSpread(now) && hasSpread(before) ? MIN_FACTOR : MIN_FACTOR_WITHOUT_SPREAD;
  return lower.median * factor < higher.median && lower.median < higher.low && lower.high < higher.median;
}

/**
 * Records new rows, and further results of the baseline's own code. Results of other code are not recorded, because
 * small regressions would add up unnoticed.
 */
export function withResults(before: Entries, code: string, rows: readonly RecordedRow[]): Entries {
  const entries = { ...before };
  for (const [i, key] of keysOf(rows).entries()) {
    const { measured, ratio, allCores, standing, limit } = rows[i]!;
    if (standing === undefined || limit?.what === BUDGET) continue;
    const entry = standing === "new" ? { code, results: [] } : entries[key]!;
    if (entry.code === code)
      entries[key] = { ...entry, results: [...entry.results, { measured, ratio, allCores }].slice(-MAX_RESULTS) };
    else if (standing === "above") entries[key] = { ...entry, held: code };
  }
  return entries;
}
