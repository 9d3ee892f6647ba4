import uPlot from "uplot";
import { color, el } from "./elements.ts";
import type { Sample } from "./sampler.ts";
import { bytesText, clockText } from "./units.ts";

const HEIGHT = 200;
/** Tick increments for a byte axis. */
const POWERS = Array.from({ length: 50 }, (_, i) => 2 ** i);

export interface Line {
  label: string;
  /** Name of a theme colour. */
  color: string;
  of(sample: Sample): number;
  isDashed?: boolean;
}

/** A time-series chart of store metrics. Its legend shows the latest values as text, for screen readers too. */
export class Chart {
  readonly element: HTMLElement;
  readonly #container = el("div", { "aria-hidden": "true" });
  readonly #values: HTMLElement[];
  readonly #lines: readonly Line[];
  readonly #format: (value: number) => string;
  #plot: uPlot | undefined;

  constructor(title: string, caption: string, format: (value: number) => string, lines: readonly Line[]) {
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
      el("p", { class: "caption" }, caption),
      el("dl", { class: "legend" }, ...legend),
      this.#container,
    );
  }

  /** Redraws the chart. Its element must already be attached to the document. */
  update(samples: readonly Sample[]): void {
    const data = [
      samples.map(({ time }) => time),
      ...this.#lines.map(line => samples.map(line.of)),
    ] as uPlot.AlignedData;
    if (this.#plot === undefined) this.#plot = this.#createPlot(data);
    else this.#plot.setData(data);
    const last = samples.at(-1);
    if (last === undefined) return;
    for (const [i, line] of this.#lines.entries()) this.#values[i]!.textContent = this.#format(line.of(last));
  }

  destroy(): void {
    this.#plot?.destroy();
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
        cursor: { show: false },
        scales: { y: { range: (_, _low, high) => [0, high > 0 ? high * 1.05 : 1] } },
        axes: [
          { ...axis, space: 80, size: 34, values: (_, times) => times.map(time => clockText(new Date(time * 1000))) },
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
            width: 2,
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
