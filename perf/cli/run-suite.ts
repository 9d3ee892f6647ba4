import { root } from "../../scripts/paths.ts";
import { describeMissing, MAIN_PROGRAMS } from "../../scripts/tools/programs.ts";
import { ROW_NAMES } from "../contention/workloads.ts";
import { collect } from "../dashboard/collect.ts";
import { codeOf, readBaseline, saveBaseline, withResults, withStandings } from "../history/baseline.ts";
import { currentEnvironment } from "../history/environment.ts";
import { publish, publishBlocker, publishedRun, withNewBenches } from "../history/published.ts";
import { mergeRuns, type RecordedRow, type Recording } from "../history/recording.ts";
import { kindOf, lastRun, saveLatest, saveRun } from "../history/saved-runs.ts";
import { missingResults, publishedBenches } from "../history/showcase.ts";
import { missText, verdictOf } from "../history/verdict.ts";
import { installedVersions } from "../peers/versions.ts";
import { RATIO } from "../run/row.ts";
import { isSpeed, scoreOf } from "../run/speed-up.ts";
import { formatNumber } from "../stats/format.ts";
import { type Call, type Command, UsageError } from "./command.ts";
import { contentionText } from "./contention-text.ts";
import { Progress } from "./progress.ts";
import { type BenchResult, repeatMisses } from "./repeat-misses.ts";
import { rowTable } from "./row-table.ts";
import { type BenchOptions, runBench } from "./run-bench.ts";
import { writeDashboard } from "./run-dashboard.ts";
import { patternsOf, selectNames } from "./select.ts";
import { Session } from "./session.ts";
import { repeatsText, standingText } from "./standing-text.ts";
import { allBenches, needsAllCores, quickBenches } from "./suite.ts";
import { summaryOf } from "./summary.ts";

const HELP = `bun perf [PATTERN...] [--quick | --full | --published] [--json]

Runs all benchmarks, or those whose names contain a pattern. An exact name selects only that benchmark. Each result is
shown next to a limit or peer measured in the same run. Without a pattern it is a quick run of about 3 minutes, which
leaves the slowest benchmarks to --full.

The first run of a benchmark records this machine's baseline in build/perf/baseline.json. The exit code is 1 if a
benchmark fails, a row exceeds a budget, or the code has changed and a row is clearly worse than the baseline. Such a row
is measured again at the end, up to twice, and fails only if it misses every time. The results are always those of the
first measurement. A row that is worse with the baseline's own code, or only as much as a copy on all cores, means that
the machine has changed, and fails nothing.

The last full run is saved in build/perf/run.json and the last quick run in build/perf/quick.json. Benchmarks that fail or are
interrupted keep their rows from the previous run. Every run writes build/perf/dashboard.html, with the same verdict.

  --quick     few repetitions, for an overview
  --full      all benchmarks, repetitions and peers, for reliable results
  --published like --full, but only the benchmarks that the documentation shows
  --all       print every row of a whole-suite run, not only the summary
  --accept    replace the baseline of the selected benchmarks with this run, after a deliberate change
  --keep      save the rows of the selected benchmarks; a whole-suite run always does
  --readme    update the results and charts in the documentation from build/perf/run.json, without measuring;
              with a pattern, measure benchmarks that the documentation lacks so far, and add their results
  --only A,B  select rows of \`contention\`: ${ROW_NAMES.join(", ")}
  --json      print JSON lines: the environment, then each row and each failed benchmark; rows that were measured again
              come last, with their "repeats"
  --list      list the benchmarks; with --quick or --published, those of that run`;

/** The name of the one benchmark whose results are printed in their own tables instead of the main one. */
const CONTENTION = "contention";

/** Runs the suite or a part of it. */
export const suiteCommand: Command = {
  about: "run the suite, or the benchmarks that match a pattern",
  help: HELP,
  names: { max: Number.POSITIVE_INFINITY },
  options: {
    json: { type: "boolean" },
    quick: { type: "boolean" },
    full: { type: "boolean" },
    published: { type: "boolean" },
    all: { type: "boolean" },
    list: { type: "boolean" },
    only: { type: "string" },
    accept: { type: "boolean" },
    keep: { type: "boolean" },
    readme: { type: "boolean" },
  },
  async run(call) {
    const benches = benchesOf(call);
    if (call.options.list) {
      console.log(call.options.json ? JSON.stringify(benches) : benches.join("\n"));
      return 0;
    }
    if (call.options.readme) {
      const { files, code } =
        call.names.length === 0 ? { files: publishSavedRun(), code: 0 } : await publishNew(benches, call);
      console.log(call.options.json ? JSON.stringify({ readme: files[0], files }) : files.join("\n"));
      return code;
    }
    if (call.options.only !== undefined && (benches.join() !== CONTENTION || call.options.keep))
      throw new UsageError(
        "--only selects rows of contention, and cannot be combined with --keep: bun perf contention --only peek",
      );
    const isWholeSuite = call.names.length === 0;
    // Read the previous run now, so that an unreadable file fails before minutes of measuring.
    const before = isWholeSuite || call.options.keep ? lastRun(kindOf({ quick: isQuick(call) })) : undefined;
    if (isWholeSuite && isQuick(call))
      console.error(`a quick run of ${benches.length} of ${allBenches().length} benchmarks; bun perf --full runs all`);
    const recording = await runSuite(benches, call);
    if (isWholeSuite || call.options.keep) saveRecording(recording, before, isWholeSuite);
    if (!call.options.json && (!isWholeSuite || call.options.all)) show(recording);
    const data = collect();
    const dashboard = await writeDashboard(data);
    const { hasFailed, misses } = verdictOf(recording);
    if (isWholeSuite && !call.options.json)
      console.log(`\n${summaryOf({ recording, before, trends: data.trends, dashboard })}`);
    else {
      if (recording.failed.length > 0) console.error(`failed: ${recording.failed.join(", ")}`);
      for (const row of misses) console.error(`${missText(row)}: ${row.bench}: ${row.what.trim()}${repeatsText(row)}`);
    }
    for (const line of await describeMissing(MAIN_PROGRAMS, "benchmarks")) console.error(line);
    return hasFailed ? 1 : 0;
  },
};

function benchesOf({ names, options }: Call): string[] {
  if (options.published) {
    if (names.length > 0 || options.quick)
      throw new UsageError("--published selects its own benchmarks, and cannot be combined with names or --quick");
    return allBenches().filter(bench => publishedBenches().includes(bench));
  }
  // `--list` alone lists everything, although a run without options is a quick one.
  if (names.length === 0 && (options.quick || !(options.full || options.list))) return quickBenches();
  const all = allBenches();
  return selectNames(all, names, pattern => `unknown benchmark ${pattern}; choose from ${all.join(", ")}`);
}

/** Sorts the rows in the order of the suite. */
function inOrder(recording: Recording): Recording {
  const position = new Map(allBenches().map((bench, i) => [bench, i]));
  return {
    ...recording,
    rows: recording.rows.toSorted((a, b) => (position.get(a.bench) ?? 0) - (position.get(b.bench) ?? 0)),
  };
}

/**
 * Saves a run's results. If the whole suite completed, they replace the saved results. Otherwise only the benchmarks
 * that finished are updated.
 */
function saveRecording(recording: Recording, before: Recording | undefined, isWholeSuite: boolean): void {
  const isComplete = isWholeSuite && recording.partial === undefined;
  saveRun(isComplete ? recording : inOrder(mergeRuns(before, recording)), before);
}

/** Writes the last full run's results into the documentation, and returns the paths written. */
function publishSavedRun(): string[] {
  const recording = lastRun("full");
  const blocker = recording === undefined ? "nothing was measured yet with all repetitions" : publishBlocker(recording);
  if (blocker !== undefined) throw new UsageError(`${blocker}. Run bun perf --published, and then bun perf --readme`);
  return publishWithWarnings(recording!);
}

/** Measures benchmarks that the published run lacks, adds them to it, and returns the paths written and the exit code. */
async function publishNew(benches: readonly string[], call: Call): Promise<{ files: string[]; code: number }> {
  const published = publishedRun();
  const refused = benches.find(
    bench => !publishedBenches().includes(bench) || published.rows.some(row => row.bench === bench),
  );
  if (refused !== undefined) throw new UsageError(`${refused} is already published, or is not in showcase.ts`);
  if (isQuick(call)) throw new UsageError("--readme cannot be combined with --quick");
  const recording = await runSuite(benches, call);
  if (!call.options.json) show(recording);
  const blocker = publishBlocker(recording);
  if (blocker !== undefined) throw new UsageError(blocker);
  return {
    files: publishWithWarnings(withNewBenches(published, recording)),
    code: verdictOf(recording).hasFailed ? 1 : 0,
  };
}

function publishWithWarnings(recording: Recording): string[] {
  for (const result of missingResults(recording.rows)) console.error(`missing from the run: ${result}`);
  return publish(recording);
}

/** Whether to run few repetitions, which is the default when running the whole suite. */
function isQuick({ names, options }: Call): boolean {
  return options.quick === true || (names.length === 0 && !options.full && !options.published);
}

/** Runs benchmarks sequentially, each in its own process. */
export async function runSuite(benches: readonly string[], call: Call): Promise<Recording> {
  const { names, options } = call;
  using session = new Session();
  const { directories, signal } = session;
  const progress = new Progress();
  const quick = isQuick(call);
  const code = codeOf(root);
  const recording: Recording = {
    ...(await currentEnvironment()),
    code,
    quick,
    versions: await installedVersions(),
    rows: [],
    failed: [],
  };
  const rowNames = selectNames(
    ROW_NAMES,
    patternsOf(options.only),
    pattern => `unknown row ${pattern}; choose from ${ROW_NAMES.join(", ")}`,
  );
  const benchOptions = { directories, quick, signal, args: options.only === undefined ? [] : rowNames };
  const completed = new Set<string>();
  const baseline = readBaseline(recording);
  const measure = async (bench: string): Promise<BenchResult> => {
    const { rows, why } = await measureBench(bench, benchOptions);
    return { rows: withStandings(options.accept ? {} : baseline, code, rows), why };
  };
  if (options.json) console.log(JSON.stringify({ ...recording, rows: undefined, failed: undefined, ratio: RATIO }));
  for (const [i, bench] of benches.entries()) {
    if (signal.aborted) break;
    progress.show(bench, i, benches.length);
    const start = performance.now();
    const { rows, why } = await measure(bench);
    recording.rows.push(...rows);
    if (options.json) for (const row of rows) if (row.standing !== "below") console.log(JSON.stringify(row));
    progress.clear();
    if (why === undefined) completed.add(bench);
    else {
      if (!signal.aborted) recording.failed.push(bench);
      if (options.json) console.log(JSON.stringify({ bench, failed: why }));
    }
    // For the whole suite on a terminal, the progress bar and the summary are enough.
    if (why === undefined && names.length === 0 && progress.isShown) continue;
    const seconds = ((performance.now() - start) / 1000).toFixed(1);
    console.error(`${bench.padEnd(24)} ${seconds} s${why === undefined ? "" : `, failed: ${why}`}`);
  }
  // The repeats come last, so that whatever disturbed the machine has had time to pass.
  const rows = await repeatMisses(recording.rows, (bench, misses) => {
    for (const row of signal.aborted ? [] : misses) {
      const result = `${formatNumber(scoreOf(row)!)}, baseline: ${standingText(row)}`;
      console.error(`measuring again: ${bench}: ${row.what.trim()}: ${result}`);
    }
    return measure(bench);
  });
  const complete = rows.filter(({ bench }) => completed.has(bench));
  // Results of code that was edited during the run are of neither version.
  if (codeOf(root) === code) saveBaseline(recording, withResults(baseline, code, complete));
  if (options.json) for (const row of rows) if (row.repeats !== undefined) console.log(JSON.stringify(row));
  const partial = benches.filter(bench => !completed.has(bench));
  const result = {
    ...recording,
    rows,
    ...(partial.length > 0 && { partial }),
    ...(signal.aborted && { isInterrupted: true }),
  };
  saveLatest(result);
  return result;
}

/** Runs a benchmark, and adds `allCores` to its speeds if it needs that. */
async function measureBench(bench: string, options: Omit<BenchOptions, "onRow">): Promise<BenchResult> {
  // Imported here, so that other commands neither load its library nor allocate its buffers.
  const probe = needsAllCores(bench) ? (await import("../run/all-cores.ts")).allCoresRate : undefined;
  const rows: RecordedRow[] = [];
  if (options.signal.aborted) return { rows, why: "interrupted" };
  const rateBefore = probe?.();
  const why = await runBench(bench, { ...options, onRow: row => rows.push(row) });
  if (probe === undefined) return { rows, why };
  const allCores = (rateBefore! + probe()) / 2;
  return { rows: rows.map(row => (isSpeed(row) ? { allCores, ...row } : row)), why };
}

function show(recording: Recording): void {
  const { rows, machine, bun, load } = recording;
  const scaling = rows.filter(({ bench }) => bench === CONTENTION);
  const others = rows.filter(({ bench }) => bench !== CONTENTION);
  console.log(`\n${machine}, Bun ${bun}, load ${load.map(value => value.toFixed(1)).join(" ")}`);
  if (others.length > 0) {
    console.log(
      `median (p10..p90); with fewer than ten measurements (min..max)${recording.quick ? "; a quick run" : ""}\n${RATIO}\n`,
    );
    console.log(rowTable(others));
  }
  if (scaling.length > 0) console.log(`\n${contentionText(scaling)}`);
  console.log(`\n${verdictOf(recording).text}`);
}
