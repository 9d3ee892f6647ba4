import type { RecentTask } from "./data.ts";
import { el, escapeBidi } from "./elements.ts";
import { clockText, durationText, plural } from "./units.ts";

const SVG = "http://www.w3.org/2000/svg";
const ROW_HEIGHT = 22;
const TRACK_GAP = 8;
const AXIS_HEIGHT = 26;
/** Space for the names of the tracks. */
const LEFT = 84;
const MIN_BAR_WIDTH = 2;
const MIN_TICK_DISTANCE = 110;
/** The width of a character of the labels, whose font is monospaced. */
const CHARACTER_WIDTH = 6.7;

const MAX_TRACKS = 32;
/** Tasks that overlap in one worker are stacked in up to this many rows. */
const MAX_ROWS = 6;

/** The most frequent task names get these theme colours. */
const COLORS = ["first", "second", "third", "fourth"];
/** Distances between the ticks of the time axis, in milliseconds. */
const STEPS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4, 15e3, 3e4, 6e4, 12e4, 3e5, 6e5, 9e5, 18e5];

interface Bar {
  readonly task: RecentTask;
  readonly start: number;
  readonly end: number;
}

export interface TimelineOptions {
  /** The timeline covers at most this long a time, up to the end of the last task. */
  spanMs: number;
  spanText: string;
  width: number;
  onSelect(task: RecentTask): void;
}

function svg(tag: string, attributes: Record<string, string | number>, ...children: (Node | string)[]): SVGElement {
  const element = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children.map(escapeBidi));
  return element;
}

/** Draws one track per process and one bar per call. `tasks` are ordered newest first. */
export function timeline(tasks: readonly RecentTask[], { spanMs, spanText, width, onSelect }: TimelineOptions): Node[] {
  // A task whose worker died has no duration, and becomes a mark at its end.
  const all = tasks.flatMap(task =>
    task.endMs === null || task.pid === 0
      ? []
      : [{ task, start: task.endMs - (task.durationMs ?? 0), end: task.endMs }],
  );
  if (all.length === 0) return [el("p", {}, "No call has finished yet.")];
  const to = Math.max(...all.map(({ end }) => end));
  const visible = all.filter(({ end }) => end > to - spanMs);
  const tracks = [...Map.groupBy(visible, ({ task }) => task.pid)].slice(0, MAX_TRACKS).sort(([a], [b]) => a - b);
  const bars = tracks.flatMap(([, track]) => track);
  const from = Math.max(to - spanMs, Math.min(to - 1, ...bars.map(({ start }) => start)));
  const xOf = (time: number) => LEFT + ((Math.max(time, from) - from) / (to - from)) * (width - LEFT - MIN_BAR_WIDTH);
  const colors = colorsOf(bars);

  const shapes: SVGElement[] = [];
  let top = 0;
  for (const [pid, track] of tracks) {
    shapes.push(svg("text", { x: 0, y: top + ROW_HEIGHT / 2 + TRACK_GAP / 2 }, `pid ${pid}`));
    const rows = stack(track);
    for (const [row, stacked] of rows.entries()) {
      for (const { task, start, end } of stacked) {
        const color = task.state === "done" ? (colors.get(task.task) ?? "faint") : task.state;
        const bar = barOf(task, color, xOf(start), xOf(end), top + TRACK_GAP / 2 + row * ROW_HEIGHT);
        bar.addEventListener("click", () => onSelect(task));
        shapes.push(bar);
      }
    }
    top += rows.length * ROW_HEIGHT + TRACK_GAP;
    shapes.push(svg("line", { x1: 0, x2: width, y1: top, y2: top }));
  }
  const label = `The ${spanText}: ${plural(bars.length, "call")} in ${plural(tracks.length, "process", "processes")}`;
  const size = { width, height: top + AXIS_HEIGHT };
  return [
    legendOf(bars, colors),
    svg(
      "svg",
      { class: "timeline", ...size, role: "img", "aria-label": label },
      ...axisOf(from, to, xOf, top),
      ...shapes,
    ),
  ];
}

/** Distributes bars over rows so that they don't overlap, as far as `MAX_ROWS` allows. */
function stack(bars: readonly Bar[]): Bar[][] {
  const rows: Bar[][] = [];
  for (const bar of bars.toSorted((a, b) => a.start - b.start)) {
    // Times are rounded, so consecutive tasks may seem to overlap by a few microseconds.
    const row = rows.find(each => each.at(-1)!.end <= bar.start + 0.01) ?? rows[MAX_ROWS - 1];
    if (row === undefined) rows.push([bar]);
    else row.push(bar);
  }
  return rows;
}

function barOf(
  { task, state, durationMs }: RecentTask,
  color: string,
  left: number,
  right: number,
  y: number,
): SVGElement {
  const width = Math.max(MIN_BAR_WIDTH, right - left - 1);
  const fitting = Math.floor((width - 8) / CHARACTER_WIDTH);
  const text = task.length <= fitting ? task : fitting >= 5 ? `${task.slice(0, fitting - 1)}…` : "";
  return svg(
    "g",
    { class: `bar ${color}` },
    svg("title", {}, `${task}: ${state}${durationMs === null ? "" : ` after ${durationText(durationMs)}`}`),
    svg("rect", { x: left, y: y + 1, width, height: ROW_HEIGHT - 2, rx: 2 }),
    ...(text === "" ? [] : [svg("text", { x: left + 4, y: y + ROW_HEIGHT / 2 }, text)]),
  );
}

function axisOf(from: number, to: number, xOf: (time: number) => number, bottom: number): SVGElement[] {
  const minStep = ((to - from) * MIN_TICK_DISTANCE) / Math.max(MIN_TICK_DISTANCE, xOf(to) - LEFT);
  const step = STEPS.find(each => each >= minStep) ?? STEPS.at(-1)!;
  const shapes: SVGElement[] = [];
  let labelEnd = Number.NEGATIVE_INFINITY;
  for (let time = Math.ceil(from / step) * step; time <= to; time += step) {
    const x = xOf(time);
    const text = clockText(new Date(time), step < 1000);
    const length = text.length * CHARACTER_WIDTH;
    shapes.push(svg("line", { x1: x, x2: x, y1: 0, y2: bottom + 5 }));
    // The last label moves left to stay in the picture, where it may meet the one before.
    const left = Math.min(x - length / 2, xOf(to) - length);
    if (left < labelEnd + CHARACTER_WIDTH) continue;
    labelEnd = left + length;
    shapes.push(svg("text", { class: "tick", x: left, y: bottom + 15 }, text));
  }
  return shapes;
}

/** Assigns colours in alphabetical order, so that they don't swap whenever the counts change. */
function colorsOf(bars: readonly Bar[]): Map<string, string> {
  const done = bars.filter(({ task }) => task.state === "done");
  const groups = [...Map.groupBy(done, ({ task }) => task.task)].sort(([, a], [, b]) => b.length - a.length);
  const names = groups.slice(0, COLORS.length).map(([name]) => name);
  return new Map(names.sort().map((name, i) => [name, COLORS[i]!]));
}

function legendOf(bars: readonly Bar[], colors: ReadonlyMap<string, string>): HTMLElement {
  const entries = [...colors];
  if (bars.some(({ task }) => task.state === "done" && !colors.has(task.task))) entries.push(["others", "faint"]);
  for (const state of ["failed", "cancelled"])
    if (bars.some(({ task }) => task.state === state)) entries.push([state, state]);
  const items = entries.map(([name, color]) =>
    el("div", {}, el("span", {}, el("i", { class: `swatch ${color}` }), name)),
  );
  return el("div", { class: "legend" }, ...items);
}
