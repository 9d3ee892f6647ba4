import type { Row } from "../run/row.ts";

/** A row with the name of its benchmark. */
export interface RecordedRow extends Row {
  bench: string;
}

/** The code and the machine of a measurement. */
export interface Environment {
  /** When the measurement ran, in ISO 8601. */
  at: string;
  revision: string;
  /** Whether the checkout had uncommitted changes. */
  dirty: boolean;
  /** Identifies the code under test (`codeOf`). Only runs of the suite have it. */
  code?: string | undefined;
  machine: string;
  bun: string;
  compiler: string;
  /** The load averages of 1, 5 and 15 minutes at the start. */
  load: number[];
}

/** A run of the suite. */
export interface Recording extends Environment {
  /** Whether it was a quick run, with few repetitions. */
  quick: boolean;
  rows: RecordedRow[];
  /** Benchmarks that failed. */
  failed: string[];
  /** Whether Ctrl-C stopped the run. */
  isInterrupted?: boolean;
  /** Benchmarks whose rows were carried over from an earlier run. */
  earlier?: string[];
  /** For each benchmark from another run, the environment in which it ran. */
  settings?: Record<string, Environment>;
  /** Benchmarks that did not complete. Their rows are from an earlier run, if there is one. */
  partial?: string[];
  /** The installed versions of the libraries and servers that Plasmid was compared with. */
  versions?: Record<string, string>;
}

/** Returns the environment in which a benchmark's rows were measured. */
export function environmentOf(recording: Recording, bench: string): Environment {
  return recording.settings?.[bench] ?? recording;
}

/** Formats the code of a measurement, such as "1234567890 and changes". */
export function revisionText({ revision, dirty }: Pick<Environment, "revision" | "dirty">): string {
  return `${revision.slice(0, 10)}${dirty ? " and changes" : ""}`;
}

/** Returns the newer of two runs, or the first if they started at the same time. */
export function newer(a: Recording | undefined, b: Recording | undefined): Recording | undefined {
  return a === undefined || (b !== undefined && b.at > a.at) ? b : a;
}

/**
 * Merges a run into an earlier one. The result has the environment of `after`. A benchmark's rows come from `after` if
 * it completed there or is missing from `before`; otherwise they are carried over and listed in `earlier`.
 */
export function mergeRuns(before: Recording | undefined, after: Recording): Recording {
  const { partial: incomplete = [] } = after;
  if (before === undefined) return after;
  const known = new Set(before.rows.map(row => row.bench));
  const fresh = after.rows.filter(({ bench }) => !(incomplete.includes(bench) && known.has(bench)));
  const rerun = new Set(fresh.map(row => row.bench));
  const rows = before.rows.filter(row => !rerun.has(row.bench));
  const earlier = [...new Set(rows.map(row => row.bench))];
  const settings = Object.fromEntries(earlier.map(bench => [bench, pickEnvironment(environmentOf(before, bench))]));
  const left = (before.partial ?? []).filter(bench => !rerun.has(bench) && !incomplete.includes(bench));
  const { partial: _, ...environment } = after;
  const partial = [...left, ...incomplete];
  return { ...environment, rows: [...rows, ...fresh], earlier, settings, ...(partial.length > 0 && { partial }) };
}

export function pickEnvironment({ at, revision, dirty, code, machine, bun, compiler, load }: Environment): Environment {
  return { at, revision, dirty, code, machine, bun, compiler, load };
}
