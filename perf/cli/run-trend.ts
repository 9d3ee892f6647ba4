import { resolveRevision } from "../compare/revision.ts";
import { withCommitCounts } from "../history/commit-counts.ts";
import { HISTORY, HistoryError, readHistory } from "../history/line.ts";
import { addMark, MARKS, readMarks } from "../history/marks.ts";
import { anchorText, MIN_TREND_LINES, type Trend, trendsOf } from "../history/trend.ts";
import { endText, searchCommand, shiftText, unjudgedText } from "../history/trend-text.ts";
import { PROBES } from "../probes/list.ts";
import { columns } from "./columns.ts";
import { type Call, type Command, UsageError } from "./command.ts";
import { selectNames } from "./select.ts";

const HELP = `bun perf trend [PATTERN...] [options]

Finds level shifts of each probe in perf/history.jsonl, using E-divisive with a permutation test. It needs at least
${MIN_TREND_LINES} lines per probe. A mark in perf/marks.json records the reason for a known shift.

  --mark PROBE@REVISION --why TEXT    mark a shift as explained; REVISION is the end of its range
  --file PATH                         history file (default perf/history.jsonl)
  --marks PATH                        marks file (default perf/marks.json)
  --json                              print the trends as JSON`;

export const trendCommand: Command = {
  about: "find level shifts in the history",
  help: HELP,
  names: { max: Number.POSITIVE_INFINITY },
  options: {
    json: { type: "boolean" },
    mark: { type: "string" },
    why: { type: "string" },
    file: { type: "string" },
    marks: { type: "string" },
  },
  async run(call) {
    const { file = HISTORY, marks = MARKS } = call.options as { file?: string; marks?: string };
    if (call.options.mark !== undefined) await mark(call, file, marks);
    const all = readTrends(file, marks);
    const probes = [...new Set(all.map(({ probe }) => probe))];
    const noMatch = (pattern: string) => `the history has no probe ${pattern}; choose from ${probes.join(", ")}`;
    const shown = all.length === 0 ? [] : selectNames(probes, call.names, noMatch);
    const trends = withCommitCounts(all.filter(({ probe }) => shown.includes(probe)));
    if (call.options.json) console.log(JSON.stringify(trends));
    else show(trends);
    return 0;
  },
};

function readTrends(file: string, marks: string): Trend[] {
  try {
    return trendsOf(readHistory(file), readMarks(marks));
  } catch (error) {
    if (error instanceof HistoryError) throw new UsageError(error.message);
    throw error;
  }
}

async function mark({ options }: Call, history: string, marks: string): Promise<void> {
  const [probe, revision] = String(options.mark).split("@");
  if (!probe || !revision || typeof options.why !== "string") {
    throw new UsageError("usage: --mark PROBE@REVISION --why TEXT");
  }
  // Accept any probe, even one without history, and any benchmark row that appears in the history.
  const isKnown = Object.hasOwn(PROBES, probe) || readTrends(history, marks).some(trend => trend.probe === probe);
  if (!isKnown) throw new UsageError(`unknown probe ${probe}; see bun perf compare --list`);
  addMark({ probe, revision: await resolveRevision(revision), why: options.why }, marks);
}

function show(trends: readonly Trend[]): void {
  if (trends.length === 0) {
    console.log("no history yet: run bun perf record to start one");
    return;
  }
  const cells = trends.map(trend => [
    trend.probe,
    trend.machine,
    anchorText(trend.anchor),
    String(trend.lines.length),
    trend.lines.at(-1)!.ratio.toFixed(3),
    trend.lines.length < MIN_TREND_LINES
      ? `not enough lines yet: ${MIN_TREND_LINES} are needed`
      : String(trend.shifts.length || "none"),
    endText(trend),
  ]);
  console.log(columns(["probe", "machine", "anchor", "lines", "time ratio", "shifts", "history"], cells).join("\n"));
  for (const trend of trends) {
    for (const shift of trend.shifts) {
      console.log(`\n${trend.probe}: ${shiftText(shift)}: ${shift.why ?? `p ${shift.p.toPrecision(1)}, not marked`}`);
      const command = searchCommand(trend, shift);
      if (command !== undefined) console.log(`  ${command}`);
    }
    const unjudged = unjudgedText(trend);
    if (unjudged !== undefined) console.log(`\n${trend.probe}: ${unjudged}`);
  }
}
