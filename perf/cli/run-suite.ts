import { ROW_NAMES } from "../contention/works.ts";
import { collect } from "../dashboard/collect.ts";
import { objectionTo, publish } from "../history/published.ts";
import { joined, QUICK_RUN, RECORDING, type Recording } from "../history/recording.ts";
import { settingHere } from "../history/setting.ts";
import { versionsHere } from "../peers/versions.ts";
import { keep, kept } from "../run/kept.ts";
import { RATIO } from "../run/row.ts";
import { chosen, partsOf } from "./chosen.ts";
import { type Call, type Command, UsageError } from "./command.ts";
import { contentionText } from "./contention-text.ts";
import { Progress } from "./progress.ts";
import { rowTable } from "./row-table.ts";
import { runBench } from "./run-bench.ts";
import { writeDashboard } from "./run-dashboard.ts";
import { Session } from "./session.ts";
import { allBenches } from "./suite.ts";
import { summaryOf } from "./summary.ts";

const HELP = `bun perf [part of a name...] [--quick | --full] [--json]

Runs all benches, or those that the parts name. A part that equals a name chooses only that bench. Each figure is shown beside a limit or
a peer of the same run. Without a name it is a quick run of some 3 minutes, with fewer peers of the codec.
The file build/perf/run.json has the last run with all repetitions, and build/perf/quick.json the last quick run. \`bun perf dashboard\`
shows the newer one. Benches that fail or are aborted keep the rows of the run before.

  --quick   few repetitions, for an overview
  --full    all repetitions and all peers, for reliable figures
  --all     print every row of a run without a name, which otherwise ends with a summary
  --keep    save the rows of these benches; a run without a name always does
  --readme  write the figures of README.md and docs/performance.md from build/perf/run.json, without measuring
  --only A,B  rows of \`contention\`: ${ROW_NAMES.join(", ")}
  --json    a line of JSON for the setting, then for each row and each bench that fails
  --list    the names`;

/** The bench whose rows are a table of their own. */
const CONTENTION = "contention";

/** Runs the suite or a part of it. */
export const suiteCommand: Command = {
  about: "run the suite, or the benches with a part of a name",
  help: HELP,
  names: { most: Number.POSITIVE_INFINITY },
  options: {
    json: { type: "boolean" },
    quick: { type: "boolean" },
    full: { type: "boolean" },
    all: { type: "boolean" },
    list: { type: "boolean" },
    only: { type: "string" },
    keep: { type: "boolean" },
    readme: { type: "boolean" },
  },
  async run(call) {
    const benches = benchesOf(call.names);
    if (call.options.list) {
      console.log(call.options.json ? JSON.stringify(benches) : benches.join("\n"));
      return 0;
    }
    if (call.options.readme) {
      const files = publishSavedRun();
      console.log(call.options.json ? JSON.stringify({ readme: files[0], files }) : files.join("\n"));
      return 0;
    }
    if (call.options.only !== undefined && (benches.join() !== CONTENTION || call.options.keep))
      throw new UsageError("--only chooses rows of contention, which are not kept: bun perf contention --only peek");
    const ofAll = call.names.length === 0;
    // An unreadable file is reported here, and not after minutes of measuring.
    const before = ofAll || call.options.keep ? kept<Recording>(fileOf(isQuick(call))) : undefined;
    const recording = await runSuite(benches, call);
    if (ofAll || call.options.keep) keepRecording(recording, before, ofAll);
    if (!call.options.json && (!ofAll || call.options.all)) show(recording);
    const hasSummary = ofAll && !call.options.json;
    if (hasSummary) console.log(`\n${summaryOf({ recording, before, dashboard: await writeDashboard(collect()) })}`);
    else if (recording.failed.length > 0) console.error(`failed: ${recording.failed.join(", ")}`);
    return recording.failed.length > 0 ? 1 : 0;
  },
};

function benchesOf(parts: readonly string[]): string[] {
  const all = allBenches();
  return chosen(all, parts, part => `no bench is called ${part}; there are ${all.join(", ")}`);
}

/** Sorts the rows in the order of the suite. */
function inOrder(recording: Recording): Recording {
  const place = new Map(allBenches().map((bench, i) => [bench, i]));
  return {
    ...recording,
    rows: recording.rows.toSorted((a, b) => (place.get(a.bench) ?? 0) - (place.get(b.bench) ?? 0)),
  };
}

/** The file of a run. A quick run never replaces one with all repetitions. */
function fileOf(quick: boolean): string {
  return quick ? QUICK_RUN : RECORDING;
}

/** Saves a run. A complete run replaces the last one. Otherwise only the benches that completed do. */
function keepRecording(recording: Recording, before: Recording | undefined, ofAll: boolean): void {
  const whole = ofAll && recording.partial === undefined;
  keep(fileOf(recording.quick), whole ? recording : inOrder(joined(before, recording)));
}

/** Writes the figures of the saved run into the documentation, and returns the paths of the files. */
function publishSavedRun(): string[] {
  const recording = kept<Recording>(RECORDING);
  const objection = recording === undefined ? "nothing was measured yet with all repetitions" : objectionTo(recording);
  if (objection !== undefined) throw new UsageError(`${objection}. Run bun perf --full, and then bun perf --readme`);
  return publish(recording!);
}

/** Whether the benches make few repetitions, as they do by default in a run of all. */
function isQuick({ names, options }: Call): boolean {
  return options.quick === true || (names.length === 0 && options.full !== true);
}

/** Runs benches one after the other, each in its own process. */
export async function runSuite(benches: readonly string[], call: Call): Promise<Recording> {
  const { names, options } = call;
  using session = new Session();
  const { folders, signal } = session;
  const progress = new Progress();
  const quick = isQuick(call);
  const recording: Recording = {
    ...(await settingHere()),
    quick,
    versions: await versionsHere(),
    rows: [],
    failed: [],
  };
  const rowNames = chosen(
    ROW_NAMES,
    partsOf(options.only),
    part => `no row is called ${part}; there are ${ROW_NAMES.join(", ")}`,
  );
  const well = new Set<string>();
  if (options.json) console.log(JSON.stringify({ ...recording, rows: undefined, failed: undefined, ratio: RATIO }));
  for (const [i, bench] of benches.entries()) {
    if (signal.aborted) break;
    progress.show(bench, i, benches.length);
    const start = performance.now();
    const why = await runBench(bench, {
      folders,
      quick,
      signal,
      args: options.only === undefined ? [] : rowNames,
      onRow(row) {
        recording.rows.push(row);
        if (options.json) console.log(JSON.stringify(row));
      },
    });
    progress.clear();
    if (why === undefined) well.add(bench);
    else {
      if (!signal.aborted) recording.failed.push(bench);
      if (options.json) console.log(JSON.stringify({ bench, failed: why }));
    }
    // Without a name, the summary is enough, because the progress has shown the rest.
    if (why === undefined && names.length === 0 && progress.isShown) continue;
    const seconds = ((performance.now() - start) / 1000).toFixed(1);
    console.error(`${bench.padEnd(14)} ${seconds} s${why === undefined ? "" : `, failed: ${why}`}`);
  }
  const partial = benches.filter(bench => !well.has(bench));
  return { ...recording, ...(partial.length > 0 && { partial }) };
}

function show(recording: Recording): void {
  const { rows, machine, bun, load } = recording;
  const crowded = rows.filter(({ bench }) => bench === CONTENTION);
  const others = rows.filter(({ bench }) => bench !== CONTENTION);
  console.log(`\n${machine}, Bun ${bun}, load ${load.map(value => value.toFixed(1)).join(" ")}`);
  if (others.length > 0) {
    console.log(
      `median (p10..p90); with fewer than ten measurements (least..most)${recording.quick ? "; a quick run" : ""}\n${RATIO}\n`,
    );
    console.log(rowTable(others));
  }
  if (crowded.length > 0) console.log(`\n${contentionText(crowded)}`);
  const judged = rows.filter(row => row.reached !== undefined);
  if (judged.length > 0) console.log(`\n${judged.filter(row => row.reached).length} of ${judged.length} goals reached`);
}
