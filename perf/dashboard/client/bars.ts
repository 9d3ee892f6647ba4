import { el } from "./elements.ts";

/** One row of a horizontal bar chart. All positions are fractions of the chart's width, from 0 to 1. */
export interface Bar {
  name: string;
  note?: string;
  value: string;
  valueNote?: string;
  /** The bar extends from `from` to `to`. `color` is the name of a theme colour. */
  from: number;
  to: number;
  color: string;
  /** The position of a marker line across the bar. By default it has the baseline's colour. */
  mark?: number;
  markColor?: string;
  /** A range drawn as an error bar, such as the confidence interval of `to`. */
  span?: [number, number];
  /** The range around zero in which a change counts as none. */
  margin?: [number, number];
  valueClass?: string;
  /** Whether the address names this row. */
  isTarget?: boolean;
}

/** Renders one row of the chart. */
export function bar(shown: Bar): HTMLElement {
  const { name, note, value, from, to, color, mark, markColor = "limit", span, margin, valueClass = "" } = shown;
  const track = el("div", { class: "track" });
  const put = (kind: string, low: number, high: number, fill: string) => {
    const left = clamp(Math.min(low, high));
    const width = kind === "mark" ? "" : `width: ${(clamp(Math.max(low, high)) - left) * 100}%;`;
    track.append(el("div", { class: kind, style: `left: ${left * 100}%; ${width} background: var(--${fill})` }));
  };
  if (margin !== undefined) put("margin", ...margin, "ink");
  put("fill", from, to, color);
  if (span !== undefined) put("span", ...span, "ink");
  if (mark !== undefined) put("mark", mark, mark, markColor);
  const label = el("div", { class: "name" }, name);
  if (note !== undefined) label.append(el("small", {}, note));
  const result = el("div", { class: `value ${valueClass}` }, value);
  if (shown.valueNote) result.append(el("small", {}, shown.valueNote));
  return el("div", { class: shown.isTarget ? "bar target" : "bar" }, label, track, result);
}

function clamp(value: number): number {
  return Math.min(1, Math.max(0, value));
}
