import type uPlot from "uplot";
import { revisionText } from "../../../history/recording.ts";
import { anchorText, MIN_TREND_LINES, newestOf, type Trend } from "../../../history/trend.ts";
import { endText, searchCommand, shiftText, unjudgedText } from "../../../history/trend-text.ts";
import { chip, color, el, emptyState, heading } from "../elements.ts";
import { hrefOf, trendHref } from "../links.ts";
import { axis, plot } from "../plot.ts";
import { nsText, threeDigits } from "../units.ts";
import type { View } from "../view.ts";

const TITLE = "History";
/** In pixels, with the gap to the next label. */
const REVISION_LABEL_WIDTH = 62;

export const history: View = {
  id: "history",
  title: "History",
  draw(container, { trends }, parts) {
    const trend = shownOf(trends, parts);
    if (trend === undefined) {
      container.append(...emptyState(TITLE, "bun perf record"));
      return;
    }
    const metric =
      "Time relative to the anchor revision or the limit, measured in the same session, with its 95% interval; the line at 1 is the anchor";
    const { machine, at } = trend.lines.at(-1)!;
    const where = `${machine}, against ${anchorText(trend.anchor)}`;
    container.append(...heading(`${TITLE}: ${trend.probe}`, metric, "down is better", where, at));
    container.append(probeChips(trends, trend), ...groupChips(trends, trend));
    const chart = el("div");
    const tip = el("p", { class: "tip", id: "tip" }, "Hover over a measurement to see its commit.");
    const end = el(
      "p",
      { class: "caption" },
      `This history ${endText(trend)}. `,
      el("code", {}, "bun perf record"),
      " extends it.",
    );
    container.append(...findingsOf(trend), chart, tip, end);
    const x = trend.lines.map((_, i) => i);
    plot(chart, optionsOf(trend, tip), [x, trend.lines.map(line => line.ratio)]);
  },
};

/**
 * Finds the newest trend that matches `probe`, `probe/machine` or `probe/machine/anchor`, or else the newest overall.
 */
function shownOf(trends: readonly Trend[], [probe, machine = "", anchor = ""]: readonly string[]): Trend | undefined {
  const mine = trends.filter(trend => trend.probe === probe);
  const matching = mine.filter(
    trend => (trend.machine === machine || machine === "") && trend.anchor.startsWith(anchor),
  );
  return newestOf(matching) ?? newestOf(mine) ?? newestOf(trends);
}

function probeChips(trends: readonly Trend[], shown: Trend): HTMLElement {
  const names = [...new Set(trends.map(({ probe }) => probe))];
  return el("div", { class: "chips" }, ...names.map(name => chip(hrefOf("history", name), name, name === shown.probe)));
}

/** Renders a link for each combination of machine and reference revision (anchor) that has results for this probe. */
function groupChips(trends: readonly Trend[], shown: Trend): HTMLElement[] {
  const groups = trends.filter(({ probe }) => probe === shown.probe);
  if (groups.length < 2) return [];
  const chips = groups.map(group =>
    chip(trendHref(group), `${group.machine}, against ${anchorText(group.anchor)}`, group === shown),
  );
  return [el("div", { class: "chips" }, ...chips)];
}

function findingsOf(trend: Trend): HTMLElement[] {
  const unjudged = unjudgedText(trend);
  if (unjudged === undefined) return [shiftsOf(trend)];
  const hasNoShift = trend.shifts.length === 0 && trend.lines.length >= MIN_TREND_LINES;
  return [...(hasNoShift ? [] : [shiftsOf(trend)]), el("p", {}, unjudged)];
}

function shiftsOf(trend: Trend): HTMLElement {
  const { shifts, lines } = trend;
  if (lines.length < MIN_TREND_LINES) {
    return el(
      "p",
      { class: "caption" },
      `Not enough lines yet: ${lines.length} of the ${MIN_TREND_LINES} needed to find change points.`,
    );
  }
  if (shifts.length === 0) return el("p", { class: "caption" }, "No change point.");
  const items = shifts.map(shift => {
    const command = searchCommand(trend, shift);
    const text = `${shiftText(shift)}: ${shift.why ?? `not explained yet (p ${threeDigits(shift.p)})`}`;
    return el("li", {}, text, ...(command === undefined ? [] : [el("code", { class: "command" }, command)]));
  });
  return el("ul", {}, ...items);
}

function optionsOf(trend: Trend, tip: HTMLElement): Omit<uPlot.Options, "width" | "height"> {
  const { lines } = trend;
  const lowest = Math.min(1, ...lines.map(line => line.ratioLow));
  const highest = Math.max(1, ...lines.map(line => line.ratioHigh));
  const padding = (highest - lowest) / 10 || 0.1;
  return {
    scales: {
      x: { time: false, range: [-0.5, lines.length - 0.5] },
      y: { range: [lowest - padding, highest + padding] },
    },
    // Hide the legend, because the tooltip already shows the values.
    legend: { show: false },
    axes: [
      axis("revision", {
        space: REVISION_LABEL_WIDTH,
        incrs: [1, 2, 5, 10, 20, 50, 100, 200, 500],
        values: (_, ticks) => ticks.map(tick => lines[tick]?.revision.slice(0, 7) ?? ""),
      }),
      axis("time relative to the anchor", { size: 60 }),
    ],
    series: [{}, { label: "time", stroke: color("mine"), width: 2, points: { show: true, size: 7 } }],
    hooks: {
      drawAxes: [chart => drawAnchor(chart)],
      draw: [chart => drawIntervals(chart, trend), chart => drawShifts(chart, trend)],
      setCursor: [chart => showTooltip(tip, trend, chart.cursor.idx)],
    },
  };
}

/** Draws a horizontal line at ratio 1, which means as fast as the reference revision (the anchor). */
function drawAnchor(chart: uPlot): void {
  const { ctx, bbox } = chart;
  ctx.save();
  ctx.fillStyle = color("faint");
  ctx.fillRect(bbox.left, chart.valToPos(1, "y", true), bbox.width, devicePixelRatio);
  ctx.restore();
}

/** Draws the confidence interval of each measurement. */
function drawIntervals(chart: uPlot, { lines }: Trend): void {
  const { ctx } = chart;
  const width = 2 * devicePixelRatio;
  ctx.save();
  ctx.fillStyle = `${color("mine")}88`;
  for (const [at, { ratioLow, ratioHigh }] of lines.entries()) {
    const top = chart.valToPos(ratioHigh, "y", true);
    ctx.fillRect(chart.valToPos(at, "x", true) - width / 2, top, width, chart.valToPos(ratioLow, "y", true) - top);
  }
  ctx.restore();
}

/** Draws a dashed vertical line at each lasting change in speed. */
function drawShifts(chart: uPlot, { shifts }: Trend): void {
  const { ctx, bbox } = chart;
  ctx.save();
  ctx.lineWidth = 2;
  for (const { at, why } of shifts) {
    ctx.strokeStyle = color(why === undefined ? "limit" : "faint");
    ctx.setLineDash([6, 4]);
    const x = chart.valToPos(at - 0.5, "x", true);
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
  }
  ctx.restore();
}

function showTooltip(tip: HTMLElement, { lines }: Trend, at: number | null | undefined): void {
  const line = at == null ? undefined : lines[at];
  if (line === undefined) return;
  const { ratio, ratioLow, ratioHigh, ns, pairs, compiler, bun, machine } = line;
  tip.textContent =
    `${revisionText(line)}, ${line.at.slice(0, 10)}: ${threeDigits(ratio)} ` +
    `(${threeDigits(ratioLow)} to ${threeDigits(ratioHigh)}) of the anchor's time, ${nsText(ns)}, ${pairs} pairs; ${machine}, Bun ${bun}, ${compiler}`;
}
