import type { Row, ScalingResult } from "../run/row.ts";
import { formatNumber, textOf, timeText } from "../stats/format.ts";
import type { Sample } from "../stats/sample.ts";
import { columns } from "./columns.ts";
import { standingText } from "./standing-text.ts";

interface ScalingRow extends Row {
  crowd: ScalingResult;
}

/** Formats the `contention` rows as tables of workloads by process count, followed by their standings. */
export function contentionText(rows: readonly Row[]): string {
  const scaling = rows.filter((row): row is ScalingRow => row.crowd !== undefined);
  const others = rows.filter(row => row.crowd === undefined);
  const notes = rows.flatMap(({ note }) => note ?? []);
  const parts = [
    others.map(row => `${row.what}: ${spreadText(row.measured)} ${row.unit}`),
    notes,
    scalingTable(scaling, "million calls/s in total", ({ measured }) => spreadText(measured, 1e-6)),
    scalingTable(
      scaling.filter(({ crowd }) => crowd.besideOne !== undefined),
      "speed-up over one process",
      ({ crowd }) => spreadText(crowd.besideOne!),
    ),
    scalingTable(scaling, "p99.9 latency", ({ crowd }) => timeText(crowd.waits.p999)),
    standingTable(rows),
  ];
  return parts
    .filter(lines => lines.length > 0)
    .map(lines => lines.join("\n"))
    .join("\n\n");
}

function standingTable(rows: readonly Row[]): string[] {
  const judged = rows.filter(row => row.standing !== undefined);
  const cells = judged.map(row => [row.what.trim(), textOf(row.ratio ?? row.measured), standingText(row)]);
  return cells.length === 0 ? [] : columns(["what", "speed-up", "baseline"], cells);
}

/** A table with one line per workload and one column per number of processes or Workers. */
function scalingTable(rows: readonly ScalingRow[], title: string, cellOf: (row: ScalingRow) => string): string[] {
  if (rows.length === 0) return [];
  const teams = [...new Set(rows.map(teamOf))];
  const workloads = [...Map.groupBy(rows, ({ crowd }) => crowd.work)];
  return columns(
    [title, ...teams],
    workloads.map(([work, group]) => {
      const cells = new Map(group.map(row => [teamOf(row), cellOf(row)]));
      return [work, ...teams.map(team => cells.get(team) ?? "")];
    }),
  );
}

function teamOf({ crowd: { count, kind } }: ScalingRow): string {
  return count === 1 ? "1 process" : `${count} ${kind}`;
}

/** Formats a sample as `median ±n%`, which is shorter than both bounds. n is half the range from `low` to `high`. */
function spreadText({ median, low, high, count }: Sample, scale = 1): string {
  // A missing median is NaN, or null after a round trip through JSON.
  if (!Number.isFinite(median)) return "-";
  const text = formatNumber(median * scale);
  return count < 2 || median === 0 ? text : `${text} ±${Math.round((50 * (high - low)) / median)}%`;
}
