/** The top of the page, which answers whether anything has regressed. */
import { type RecordedRow, type Recording, revisionText } from "../../history/recording.ts";
import { newestOf, type Trend } from "../../history/trend.ts";
import { endText, shiftText, unjudgedText } from "../../history/trend-text.ts";
import { countText, verdictOf } from "../../history/verdict.ts";
import { BUDGET } from "../../run/row.ts";
import type { DashboardData } from "../data.ts";
import { el, timeText } from "./elements.ts";
import { rowHref, trendHref } from "./links.ts";
import { standingNote } from "./standing.ts";

/** The terminal's verdict on the latest run, and its revision. */
export function verdictLine({ recording, isPublished }: DashboardData): HTMLElement {
  if (isPublished) {
    const run = `Measured at ${revisionText(recording)}, ${timeText(recording.at)}. To measure this machine, run `;
    const about = el("small", {}, run, el("code", {}, "bun perf"), ".");
    return el("p", { class: "verdict" }, "These are the published results, from another machine", about);
  }
  const { hasFailed, text } = verdictOf(recording);
  const benches = new Set(recording.rows.map(({ bench }) => bench))
    .difference(new Set(recording.earlier))
    .union(new Set(recording.failed)).size;
  const run = `${recording.quick ? "A quick run" : "A run"} of ${countText(benches, "benchmark")}`;
  return el(
    "p",
    { class: `verdict ${hasFailed ? "failed" : ""}` },
    el("a", { href: "#suite" }, text[0]!.toUpperCase() + text.slice(1)),
    el("small", {}, `${run} at ${revisionText(recording)}, ${timeText(recording.at)}`),
  );
}

/** Links to everything that needs attention. */
export function findings({ recording, trends }: DashboardData): HTMLElement[] {
  return [...runFindings(recording), ...historyFindings(trends)];
}

function runFindings(recording: Recording): HTMLElement[] {
  const { misses } = verdictOf(recording);
  const item = (row: RecordedRow) =>
    el(
      "li",
      {},
      el("a", { href: rowHref(recording, row) }, `${row.bench}: ${row.what.trim()}${peerText(row)}`),
      ` (${standingNote(row)})`,
    );
  const others = recording.rows.filter(row => row.standing === "below" && !misses.includes(row));
  return [
    ...list("Rows that fail the run", misses.map(item)),
    ...list(
      "Benchmarks that did not complete",
      recording.failed.map(bench => el("li", {}, bench)),
    ),
    ...list("Rows that failed in an earlier or incomplete run", others.map(item)),
    ...list(
      "Rows that are worse because the machine has changed",
      recording.rows.filter(({ standing }) => standing === "machine").map(item),
    ),
  ];
}

/** Rows of one benchmark may differ only in what they are measured against. */
function peerText({ limit }: RecordedRow): string {
  return limit === undefined || limit.what === BUDGET ? "" : `, against ${limit.what}`;
}

function historyFindings(trends: readonly Trend[]): HTMLElement[] {
  const newest = newestOf(trends);
  if (newest === undefined) return [];
  const items = trends.flatMap(trend =>
    trend.shifts
      .filter(({ why }) => why === undefined)
      .map(shift => el("li", {}, el("a", { href: trendHref(trend) }, `${trend.probe}: ${shiftText(shift)}`))),
  );
  const end = `The history ${items.length === 0 ? "has no unexplained change, and " : ""}${endText(newest)}.`;
  const recent = trends
    .filter(trend => trend === newestOf(trends.filter(({ probe }) => probe === trend.probe)) && unjudgedText(trend))
    .map(trend => el("li", {}, el("a", { href: trendHref(trend) }, trend.probe), `: ${unjudgedText(trend)}`));
  return [
    ...list("Unexplained changes in the history", items),
    ...list("Possible changes", recent),
    el("p", { class: "caption" }, end),
  ];
}

function list(title: string, items: readonly HTMLElement[]): HTMLElement[] {
  return items.length === 0 ? [] : [el("h3", {}, title), el("ul", {}, ...items)];
}
