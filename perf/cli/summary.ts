import { relative } from "node:path";
import { changesOf } from "../history/changes.ts";
import { changeText, overviewOf } from "../history/overview.ts";
import type { Recording } from "../history/recording.ts";
import { newestOf, type Trend } from "../history/trend.ts";
import { countText, verdictOf } from "../history/verdict.ts";
import { scoreOf } from "../run/speed-up.ts";
import { formatNumber } from "../stats/format.ts";
import { columns } from "./columns.ts";
import { standingText } from "./standing-text.ts";

const WIDTH = 100;
/** Line limits for regressions and for changed rows, so that the summary and the prompt fit on a 40-line screen. */
const MAX_MISSED_LINES = 9;
const MAX_CHANGED_LINES = 5;
/** The width of a row's description in the list of regressions. */
const DESCRIPTION_WIDTH = 42;
const BARS = "▁▂▃▄▅▆▇█";
const MAX_BARS = 16;

export interface SummaryOptions {
  recording: Recording;
  /** The previous run, if any. */
  before: Recording | undefined;
  /** The recorded history, which a first run shows in place of the changes. */
  trends?: readonly Trend[];
  /** The path of the dashboard. */
  dashboard: string;
}

/** Summarizes a run of the whole suite on one screen. */
export function summaryOf({ recording, before, trends = [], dashboard }: SummaryOptions): string {
  const { machine, bun, revision, dirty, load, quick } = recording;
  const code = `${revision.slice(0, 7)}${dirty ? " and changes" : ""}`;
  const lines = [
    `${machine}, Bun ${bun}, ${code}, load ${load[0]!.toFixed(1)}${quick ? ", quick run" : ""}`,
    ...aligned(overviewOf(recording, before).map(line => [line.label, line.measured, line.comparison, line.change])),
    ...incomplete(recording),
    "",
    ...verdicts(recording),
    "",
    ...(before === undefined ? history(trends) : changed(recording, before)),
    "",
  ];
  // The last line is not truncated, so that the dashboard's path stays usable.
  return [...lines.map(line => truncate(line)), `all rows: ${pathFromHere(dashboard)}, or bun perf --all`].join("\n");
}

/** Lists the failed benchmarks, and counts those skipped by an interruption. */
function incomplete({ failed, partial = [] }: Recording): string[] {
  const left = partial.length - failed.length;
  return [
    ...(failed.length > 0 ? [`failed: ${failed.join(", ")}`] : []),
    ...(left > 0 ? [`interrupted: ${countText(left, "benchmark")} did not complete`] : []),
  ];
}

/** Aligns cells in columns, without a header. */
function aligned(cells: readonly (readonly string[])[]): string[] {
  if (cells.length === 0) return [];
  const heads = cells[0]!.map(() => "");
  return columns(heads, cells).slice(2);
}

/** States the verdict, and lists the regressions. */
function verdicts(recording: Recording): string[] {
  const { text, misses } = verdictOf(recording);
  if (misses.length === 0) return [text];
  const cells = misses.map(row => [
    `  ${row.bench}`,
    truncate(row.what.trim(), DESCRIPTION_WIDTH),
    formatNumber(scoreOf(row)!),
    `baseline: ${standingText(row)}`,
  ]);
  const names = misses.map(({ bench }) => bench);
  return [`${text}; see bun perf --help`, ...limitLines(aligned(cells), names, MAX_MISSED_LINES)];
}

/** Draws the recorded times of two probes per line, each with the last time as a share of the first. */
function history(trends: readonly Trend[]): string[] {
  const shown = trends.filter(({ lines }) => lines.length > 1).slice(-2 * MAX_CHANGED_LINES);
  if (shown.length === 0) return ["no earlier run to compare with"];
  const cells = shown.map(({ probe, lines }) => {
    const ratios = lines.slice(-MAX_BARS).map(({ ratio }) => ratio);
    const bars = ratios.map(ratio => BARS[Math.round((ratio / Math.max(...ratios)) * (BARS.length - 1))]);
    return [`  ${probe}`, bars.join(""), formatNumber(ratios.at(-1)! / ratios[0]!)];
  });
  const lines = cells.flatMap((left, i) => (i % 2 === 0 ? [[...left, ...(cells[i + 1] ?? ["", "", ""])]] : []));
  return [
    `history up to ${newestOf(shown)!.lines.at(-1)!.revision.slice(0, 7)}: time by revision, and the last relative to the first; see bun perf trend`,
    ...aligned(lines),
  ];
}

function changed(recording: Recording, before: Recording): string[] {
  const changes = changesOf(before, recording);
  const cells = changes.map(change => [`  ${changeText(change)}`, `${change.bench}: ${change.what}`]);
  const run = `the run of ${before.at.slice(0, 16).replace("T", " ")} UTC (${before.revision.slice(0, 7)})`;
  if (cells.length === 0) return [`no row clearly differs from ${run}`];
  const count = cells.length === 1 ? "1 row differs" : `${cells.length} rows differ`;
  if (changes.every(({ isMachine }) => isMachine)) return [`the machine has changed: ${count} from ${run}`];
  const names = changes.map(({ bench }) => bench);
  return [
    `${count} from ${run}; to test the code: bun perf compare`,
    ...limitLines(aligned(cells), names, MAX_CHANGED_LINES),
  ];
}

/** Limits the output to `max` lines; the last one then lists the benchmarks that were cut. */
function limitLines(lines: readonly string[], benches: readonly string[], max: number): string[] {
  if (lines.length <= max) return [...lines];
  const others = new Set(benches.slice(max - 1));
  return [...lines.slice(0, max - 1), `  and ${lines.length - max + 1} more: ${[...others].join(", ")}`];
}

function pathFromHere(path: string): string {
  const near = relative(process.cwd(), path);
  return near.startsWith("..") ? path : near;
}

function truncate(line: string, width = WIDTH): string {
  return line.length <= width ? line.trimEnd() : `${line.slice(0, width - 1)}…`;
}
