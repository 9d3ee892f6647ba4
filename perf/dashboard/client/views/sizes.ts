import type uPlot from "uplot";
import { formatBytes } from "../../../../src/base/units/size-text.ts";
import { environmentOf, type RecordedRow } from "../../../history/recording.ts";
import { color, el, emptyState, heading } from "../elements.ts";
import { rowAt } from "../links.ts";
import { axis, logAxis, plot } from "../plot.ts";
import { earlierRunNotes, whereOf } from "../settings.ts";
import { standingClass, standingNote } from "../standing.ts";
import { threeDigits } from "../units.ts";
import type { View } from "../view.ts";

const TITLE = "Throughput by size";
const LINES = { put: "mine", get: "third", lease: "fourth", memcpy: "limit" } as const;
/** Legend labels. */
const NAMES = { put: "put", get: "get, held", lease: "get, not held", memcpy: "memcpy" } as const;

type Line = keyof typeof LINES;

export const sizes: View = {
  id: "sizes",
  title: "Sizes",
  draw(container, { recording }, parts) {
    const rows = recording.rows.filter(row => row.point !== undefined);
    if (rows.length === 0) {
      container.append(...emptyState(TITLE, "bun perf"));
      return;
    }
    const metric = "GB/s copied by put, made readable by get, and copied by memcpy; both axes are logarithmic";
    const benches = rows.map(({ bench }) => bench);
    const environment = environmentOf(recording, benches[0]!);
    container.append(...heading(TITLE, metric, "up is better", whereOf(environment), environment.at));
    const chart = el("div");
    container.append(...earlierRunNotes(recording, benches, environment), chart);
    const names = Object.keys(LINES) as Line[];
    const bytes = [...new Set(rows.map(row => row.point!.bytes))].sort((a, b) => a - b);
    const series = names.map(name => bytes.map(at => pointAt(rows, name, at)?.measured.median ?? null));
    container.append(tableOf(rows, names, bytes, rowAt(recording, parts)));
    plot(chart, optionsOf(names, bytes), [bytes, ...series] as uPlot.AlignedData);
  },
};

function pointAt(rows: readonly RecordedRow[], line: Line, bytes: number): RecordedRow | undefined {
  return rows.find(({ point }) => point!.line === line && point!.bytes === bytes);
}

function tableOf(
  rows: readonly RecordedRow[],
  names: readonly Line[],
  sizes: readonly number[],
  target: RecordedRow | undefined,
): HTMLElement {
  const cell = (row: RecordedRow | undefined) => {
    if (row === undefined) return el("td");
    const className = standingClass(row);
    const note = className === "" ? [] : [el("small", {}, standingNote(row))];
    return el(
      "td",
      { class: `${className} ${row === target ? "target" : ""}` },
      threeDigits(row.measured.median),
      ...note,
    );
  };
  const head = el("tr", {}, el("th", {}, "GB/s"), ...names.map(name => el("th", {}, NAMES[name])));
  const lines = sizes.map(bytes =>
    el("tr", {}, el("th", {}, formatBytes(bytes, "short")), ...names.map(name => cell(pointAt(rows, name, bytes)))),
  );
  return el("div", { class: "scroll" }, el("table", { id: "speeds" }, head, ...lines));
}

function optionsOf(names: readonly Line[], bytes: readonly number[]): Omit<uPlot.Options, "width" | "height"> {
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
