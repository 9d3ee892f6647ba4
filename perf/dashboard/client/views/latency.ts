import type uPlot from "uplot";
import { environmentOf } from "../../../history/recording.ts";
import { Histogram } from "../../../stats/histogram.ts";
import { color, el, emptyState, heading } from "../elements.ts";
import { axis, logAxis, plot } from "../plot.ts";
import { earlierRunNotes, whereOf } from "../settings.ts";
import { nsText } from "../units.ts";
import type { View } from "../view.ts";

const TITLE = "Latency";
const COLORS = ["faint", "mine", "third", "fourth", "limit", "good", "unsure"];
/** The x-axis values: percentiles expressed as a number of nines, from 0 (p0) to 5 (p99.999). */
const NINES = Array.from({ length: 51 }, (_, i) => i / 10);

export const latency: View = {
  id: "latency",
  title: "Latency",
  draw(container, { recording }) {
    const rows = recording.rows.filter(row => row.latencies !== undefined);
    if (rows.length === 0) {
      container.append(...emptyState(TITLE, "bun perf"));
      return;
    }
    const metric = "Latency of individual calls by percentile; each includes the clock overhead, which is also shown";
    const benches = rows.map(({ bench }) => bench);
    const environment = environmentOf(recording, benches[0]!);
    container.append(...heading(TITLE, metric, "down is better", whereOf(environment), environment.at));
    container.append(...earlierRunNotes(recording, benches, environment));
    const chart = el("div");
    const distributions = rows.map(({ what, latencies }) => ({
      name: what.replace("latency: ", ""),
      latencies: Histogram.from(latencies!),
    }));
    const series = distributions.map(({ latencies }) => NINES.map(nines => latencies.quantile(1 - 10 ** -nines)));
    container.append(chart, tableOf(distributions));
    plot(chart, optionsOf(distributions.map(({ name }) => name)), [NINES, ...series] as uPlot.AlignedData);
  },
};

function tableOf(distributions: { name: string; latencies: Histogram }[]): HTMLElement {
  const line = (tag: string, cells: string[]) => el("tr", {}, ...cells.map(cell => el(tag, {}, cell)));
  const rows = distributions.map(({ name, latencies }) =>
    line("td", [name, ...[0.5, 0.99, 0.999].map(q => nsText(latencies.quantile(q))), nsText(latencies.max)]),
  );
  return el("div", { class: "scroll" }, el("table", {}, line("th", ["", "p50", "p99", "p99.9", "max"]), ...rows));
}

function percentileOf(nines: number): string {
  return `p${Number((100 * (1 - 10 ** -nines)).toPrecision(6))}`;
}

function optionsOf(names: string[]): Omit<uPlot.Options, "width" | "height"> {
  return {
    scales: { x: { time: false }, y: { distr: 3, log: 10 } },
    axes: [
      axis("percentile", { values: (_, ticks) => ticks.map(tick => (tick % 1 === 0 ? percentileOf(tick) : "")) }),
      logAxis(10, "time", { size: 70, values: (_, ticks) => ticks.map(tick => (tick === null ? "" : nsText(tick))) }),
    ],
    series: [
      { label: "percentile", value: (_, at) => (at == null ? "" : percentileOf(at)) },
      ...names.map((label, i) => ({
        label,
        stroke: color(COLORS[i % COLORS.length]!),
        width: 2,
        points: { show: false },
        value: (_: uPlot, ns: number | null) => (ns === null ? "" : nsText(ns)),
      })),
    ],
  };
}
