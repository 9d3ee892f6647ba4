import uPlot from "uplot";
import type { Sample } from "./data.ts";
import { caption, color, el } from "./elements.ts";
import { bytesText, clockText } from "./units.ts";

const HEIGHT = 200;
/** The time axis covers at least this many seconds, also right after the server has started. */
const MIN_SPAN_S = 30;
/** Rates are averaged over one of this many parts of the chart's width, which keeps an hour of samples readable. */
const RATE_RESOLUTION = 120;
/** Tick increments for a byte axis. */
const POWERS = Array.from({ length: 50 }, (_, i) => 2 ** i);

/** Computes a point of a line from a sample and an earlier one. NaN leaves a gap. */
type Measure = (sample: Sample, before: Sample | undefined) => number;

export interface Line {
  label: string;
  /** Name of a theme colour. */
  color: string;
  of: Measure;
  isDashed?: boolean;
}

/** Measures how much a counter has grown since the earlier sample. */
export function increaseOf(counter: (sample: Sample) => number): Measure {
  return (sample, before) => (before === undefined ? Number.NaN : Math.max(0, counter(sample) - counter(before)));
}

/** Measures a counter's growth per second. */
export function rateOf(counter: (sample: Sample) => number): Measure {
  const increase = increaseOf(counter);
  return (sample, before) => (increase(sample, before) * 1000) / (sample.time - (before?.time ?? 0));
}

/** A time-series chart of store metrics. Its legend shows the values under the pointer, or else the latest ones. */
export class Chart {
  readonly element: HTMLElement;
  readonly #container = el("div", { "aria-hidden": "true" });
  readonly #time = el("dd");
  readonly #values: HTMLElement[];
  readonly #lines: readonly Line[];
  readonly #format: (value: number) => string;
  #plot: uPlot | undefined;

  constructor(title: string, about: string, format: (value: number) => string, lines: readonly Line[]) {
    this.#lines = lines;
    this.#format = format;
    this.#values = lines.map(() => el("dd", {}, "…"));
    const legend = lines.map(({ label, color }, i) =>
      el("div", {}, el("dt", {}, el("i", { class: `swatch ${color}` }), label), this.#values[i]!),
    );
    this.element = el(
      "section",
      { class: "chart" },
      el("h2", {}, title),
      caption(about),
      el(
        "dl",
        { class: "legend" },
        ...legend,
        el("div", { class: "time" }, el("dt", { hidden: "" }, "time"), this.#time),
      ),
      this.#container,
    );
  }

  /**
   * Draws the samples from the time `from` on, and interrupts the lines where they are more than `gapMs` apart. The
   * chart's element must already be attached to the document.
   */
  update(samples: readonly Sample[], from: number, gapMs: number): void {
    const times: number[] = [];
    const columns = this.#lines.map((): (number | null)[] => []);
    const add = (time: number, measure: (line: Line) => number) => {
      times.push(time / 1000);
      for (const [i, value] of this.#lines.map(measure).entries()) columns[i]!.push(Number.isNaN(value) ? null : value);
    };
    const stride = Math.ceil(samples.filter(({ time }) => time >= from).length / RATE_RESOLUTION);
    for (const [i, sample] of samples.entries()) {
      if (sample.time < from) continue;
      const before = i === 0 ? undefined : samples[Math.max(0, i - stride)];
      if (i > 0 && sample.time - samples[i - 1]!.time > gapMs) add(sample.time - 1, () => Number.NaN);
      add(sample.time, line => line.of(sample, before));
    }
    if (this.#plot === undefined) this.#plot = this.#createPlot([times, ...columns]);
    else this.#plot.setData([times, ...columns]);
  }

  destroy(): void {
    this.#plot?.destroy();
  }

  #showValues({ cursor, data: [times, ...columns] }: uPlot): void {
    const at = cursor.idx ?? times.length - 1;
    this.#time.textContent = typeof cursor.idx === "number" ? `at ${clockText(new Date(times[at]! * 1000))}` : "";
    for (const [i, column] of columns.entries()) {
      const value = column[at];
      this.#values[i]!.textContent = typeof value === "number" ? this.#format(value) : "–";
    }
  }

  #createPlot(data: uPlot.AlignedData): uPlot {
    const width = () => Math.max(200, this.#container.clientWidth);
    const grid = { stroke: color("line"), width: 1 };
    const axis = { stroke: color("faint"), grid, ticks: grid, font: "12px system-ui" };
    const plot = new uPlot(
      {
        width: width(),
        height: HEIGHT,
        legend: { show: false },
        cursor: { y: false, drag: { x: false, y: false } },
        hooks: { setCursor: [plot => this.#showValues(plot)], setData: [plot => this.#showValues(plot)] },
        scales: {
          x: { range: (_, low, high) => [Math.min(low, high - MIN_SPAN_S), high] },
          y: { range: (_, _low, high) => [0, high > 0 ? high * 1.05 : 1] },
        },
        axes: [
          {
            ...axis,
            space: 80,
            size: 34,
            values: (_, times, _axis, _space, step) => times.map(time => tickText(time, step)),
          },
          {
            ...axis,
            size: 76,
            values: (_, values) => values.map(this.#format),
            ...(this.#format === bytesText && { incrs: POWERS }),
          },
        ],
        series: [
          {},
          ...this.#lines.map(({ label, color: name, isDashed }) => ({
            label,
            stroke: color(name),
            width: 1.5,
            points: { show: false },
            ...(isDashed && { dash: [6, 4] }),
          })),
        ],
      },
      data,
      this.#container,
    );
    new ResizeObserver(() => plot.setSize({ width: width(), height: HEIGHT })).observe(this.#container);
    return plot;
  }
}

/** Formats a tick of the time axis, without seconds if the ticks are whole minutes. Both arguments are in seconds. */
function tickText(time: number, step: number): string {
  return clockText(new Date(time * 1000)).slice(0, step < 60 ? undefined : -3);
}
