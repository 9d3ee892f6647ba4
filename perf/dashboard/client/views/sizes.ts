import type uPlot from "uplot";
import { formatBytes } from "../../../../src/base/units/size-text.ts";
import { environmentOf, type RecordedRow } from "../../../history/recording.ts";
import { color, el, emptyState, heading } from "../elements.ts";
import { axis, logAxis, plot } from "../plot.ts";
import { earlierRunNotes, whereOf } from "../settings.ts";
import { threeDigits } from "../units.ts";
import type { View } from "../view.ts";

const TITLE = "Throughput by size";
const LINES = { put: "mine", get: "third", lease: "fourth", memcpy: "limit" } as const;
/** Legend labels. */
const NAMES = { put: "put", get: "get, held", lease: "get, not held", memcpy: "memcpy" } as const;

export const sizes: View = {
  id: "sizes",
  title: "Sizes",
  draw(container, { recording }) {
    const rows = recording?.rows.filter(row => row.point !== undefined) ?? [];
    if (recording === undefined || rows.length === 0) {
      container.append(...emptyState(TITLE, "bun perf"));
      return;
    }
    const metric = "GB/s copied by put, made readable by get, and copied by memcpy; both axes are logarithmic";
    const benches = rows.map(({ bench }) => bench);
    const environment = environmentOf(recording, benches[0]!);
    container.append(...heading(TITLE, metric, "up is better", whereOf(environment), environment.at));
    const chart = el("div");
    container.append(...earlierRunNotes(recording, benches, environment), chart);
    const names = Object.keys(LINES) as (keyof typeof LINES)[];
    const bytes = [...new Set(rows.map(row => row.point!.bytes))].sort((a, b) => a - b);
    const series = names.map(name => bytes.map(at => speedAt(rows, name, at)));
    plot(chart, optionsOf(names, bytes), [bytes, ...series] as uPlot.AlignedData);
  },
};

function speedAt(rows: RecordedRow[], line: string, bytes: number): number | null {
  return rows.find(({ point }) => point!.line === line && point!.bytes === bytes)?.measured.median ?? null;
}

function optionsOf(
  names: readonly (keyof typeof LINES)[],
  bytes: readonly number[],
): Omit<uPlot.Options, "width" | "height"> {
  return {
    scales: { x: { time: false, distr: 3, log: 2 }, y: { distr: 3, log: 10 } },
    axes: [
      axis("size of the object", {
        splits: chart => bytes.filter((_, i) => i % (chart.width < 600 ? 4 : 2) === 0),
        filter: (_, splits) => splits,
        values: (_, splits) => splits.map(split => formatBytes(split, "short")),
      }),
      logAxis(10, "GB/s", {
        size: 70,
        values: (_, ticks) => ticks.map(tick => (tick === null ? "" : threeDigits(tick))),
      }),
    ],
    series: [
      { label: "size", value: (_, at) => (at == null ? "" : formatBytes(at, "short")) },
      ...names.map(name => ({
        label: NAMES[name],
        stroke: color(LINES[name]),
        width: 2,
        points: { show: true },
        value: (_: uPlot, speed: number | null) => (speed === null ? "" : `${threeDigits(speed)} GB/s`),
      })),
    ],
  };
}
