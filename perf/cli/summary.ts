import { relative } from "node:path";
import { changesOf } from "../history/changes.ts";
import type { RecordedRow, Recording } from "../history/recording.ts";
import { speedUp } from "../run/speed-up.ts";
import { formatNumber } from "../stats/format.ts";
import { columns } from "./columns.ts";

const WIDTH = 100;
/** Line limits for missed goals and changed rows, so that the summary and the prompt fit on a 40-line screen. */
const MAX_MISSED_LINES = 12;
const MAX_CHANGED_LINES = 8;
/** The width of a row's description in the list of missed goals. */
const DESCRIPTION_WIDTH = 36;

/** The results shown at the top of the summary. Each entry is a benchmark, a prefix of a row's name, and a label. */
const HEADLINES: readonly (readonly [bench: string, what: string, name: string])[] = [
  ["peek", "peek of 10 bytes: an object", "peek of 10 bytes"],
  ["put-small", "put(0)", "put(0), ref dropped"],
  ["put-warm", "put of 800 MB", "put of 800 MB"],
  ["get-large", "get of an array not held, 256 MiB", "get of 256 MiB"],
  ["peers", "1 MiB to a process", "1 MiB to a waiting process"],
  ["contention", "peek by name, unpinned: 2 processes", "peek in two processes"],
  ["codec:b", "b: 10,000 records with a Date, encode", "encode 10,000 records"],
];

export interface SummaryOptions {
  recording: Recording;
  /** The previous run, if any. */
  before: Recording | undefined;
  /** The path of the dashboard. */
  dashboard: string;
}

/** Summarizes a run of the whole suite on one screen. */
export function summaryOf({ recording, before, dashboard }: SummaryOptions): string {
  const { machine, bun, revision, dirty, load, quick } = recording;
  const code = `${revision.slice(0, 7)}${dirty ? " and changes" : ""}`;
  const lines = [
    `${machine}, Bun ${bun}, ${code}, load ${load[0]!.toFixed(1)}${quick ? ", quick run" : ""}`,
    ...headlines(recording.rows),
    ...incomplete(recording),
    "",
    ...missed(recording.rows),
    "",
    ...changed(recording, before),
    "",
  ];
  // The last line is not truncated, so that the dashboard's path stays usable.
  return [...lines.map(line => truncate(line)), `all rows: ${pathFromHere(dashboard)}, or bun perf --all`].join("\n");
}

function headlines(rows: readonly RecordedRow[]): string[] {
  const cells = HEADLINES.flatMap(([bench, what, name]) => {
    const found = rows.filter(row => row.bench === bench && row.what.startsWith(what));
    // Prefer a row with a comparison result. There is none if the competing library is not installed.
    const row = found.find(one => speedUp(one) !== undefined) ?? found[0];
    return row === undefined ? [] : [[name, measuredText(row), comparisonText(row)]];
  });
  return aligned(cells);
}

/** Lists the failed benchmarks, and counts those skipped by an interruption. */
function incomplete({ failed, partial = [] }: Recording): string[] {
  const left = partial.length - failed.length;
  return [
    ...(failed.length > 0 ? [`failed: ${failed.join(", ")}`] : []),
    ...(left > 0 ? [`interrupted: ${left} ${left === 1 ? "benchmark" : "benchmarks"} did not complete`] : []),
  ];
}

/** Aligns cells in columns, without a header. */
function aligned(cells: readonly (readonly string[])[]): string[] {
  if (cells.length === 0) return [];
  const heads = cells[0]!.map(() => "");
  return columns(heads, cells).slice(2);
}

/**
 * Lists the missed goals, one line per benchmark, showing how many goals it missed and the first of them. All codec
 * data sets count as one benchmark.
 */
function missed(rows: readonly RecordedRow[]): string[] {
  const judged = rows.filter(row => row.reached !== undefined);
  if (judged.length === 0) return ["no row with a goal was measured"];
  const missing = judged.filter(row => !row.reached);
  if (missing.length === 0) return [`${judged.length} of ${judged.length} goals reached`];
  const groups = [...Map.groupBy(missing, ({ bench }) => bench.split(":")[0]!)];
  const cells = groups.map(([bench, group]) => {
    const row = group[0]!;
    return [
      `  ${bench}${group.length > 1 ? ` (${group.length})` : ""}`,
      truncate(row.what.trim(), DESCRIPTION_WIDTH),
      reachedOf(row),
      `goal: ${row.goal}`,
    ];
  });
  const names = groups.map(([bench]) => bench);
  const several = groups.some(([, group]) => group.length > 1) ? ", showing the first per benchmark:" : "";
  return [
    `${missing.length} of ${judged.length} goals missed${several}`,
    ...limitLines(aligned(cells), names, MAX_MISSED_LINES),
  ];
}

function changed(recording: Recording, before: Recording | undefined): string[] {
  if (before === undefined) return ["no earlier run to compare with"];
  const changes = changesOf(before, recording);
  const cells = changes.map(({ bench, what, times }) => [
    `  ${formatNumber(Math.max(times, 1 / times))} times ${times > 1 ? "better" : "worse"}`,
    `${bench}: ${what}`,
  ]);
  const run = `the run of ${before.at.slice(0, 16).replace("T", " ")} UTC (${before.revision.slice(0, 7)})`;
  if (cells.length === 0) return [`no row clearly differs from ${run}`];
  const count = cells.length === 1 ? "1 row differs" : `${cells.length} rows differ`;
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

/**
 * Formats a row's result in the terms of its goal: as the measured value if the goal is absolute, otherwise as the
 * ratio to the baseline.
 */
function reachedOf(row: RecordedRow): string {
  const times = speedUp(row);
  const isMeasured = row.unit === "" || new RegExp(`\\d ?${RegExp.escape(row.unit)}(?!\\w)`).test(row.goal!);
  if (times === undefined || isMeasured) return measuredText(row);
  return formatNumber(row.goal!.includes("times as long") ? 1 / times : times);
}

function measuredText({ measured, unit }: RecordedRow): string {
  // On a busy machine a row can have no result.
  if (!(measured.median > 0)) return "not measured";
  return `${formatNumber(measured.median)}${unit.startsWith("/") || unit === "" ? "" : " "}${unit}`;
}

function comparisonText(row: RecordedRow): string {
  const times = speedUp(row);
  if (times === undefined) return "";
  const factor = formatNumber(Math.max(times, 1 / times));
  if (factor === "1.00") return `as fast as ${row.limit!.what}`;
  return `${factor} times ${times > 1 ? "faster" : "slower"} than ${row.limit!.what}`;
}

function pathFromHere(path: string): string {
  const near = relative(process.cwd(), path);
  return near.startsWith("..") ? path : near;
}

function truncate(line: string, width = WIDTH): string {
  return line.length <= width ? line.trimEnd() : `${line.slice(0, width - 1)}…`;
}
