import { el } from "./elements.ts";

/** A bar on a scale from 0 to 1, and the marks over it. */
export interface Bar {
  name: string;
  note?: string;
  value: string;
  /** The ends of the bar, and its theme colour's name. */
  from: number;
  to: number;
  color: string;
  /** The position of a marker line across the bar. By default it has the baseline's colour. */
  mark?: number;
  markColor?: string;
  /** The confidence interval of the end of the bar. */
  span?: [number, number];
  /** The range around zero in which a change counts as none. */
  margin?: [number, number];
  valueClass?: string;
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
  return el("div", { class: "bar" }, label, track, el("div", { class: `value ${valueClass}` }, value));
}

function clamp(value: number): number {
  return Math.min(1, Math.max(0, value));
}
