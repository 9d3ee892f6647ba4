import type { Judgement, Verdict } from "../compare/verdict.ts";
import { timeText } from "../stats/format.ts";
import { columns } from "./columns.ts";

const HEADS = ["probe", "base", "this", "change", "95% interval", "q", "margin", "detectable", "pairs", "verdict"];
const ORDER: readonly Verdict[] = ["regressed", "unsure", "improved", "same"];

/** Formats the results of a comparison as a table, regressions first, followed by a summary line. */
export function verdictTable(judgements: readonly Judgement[]): string {
  const sorted = judgements.toSorted(
    (a, b) => ORDER.indexOf(a.verdict) - ORDER.indexOf(b.verdict) || Math.abs(b.change) - Math.abs(a.change),
  );
  const counts = ORDER.map(verdict => `${judgements.filter(one => one.verdict === verdict).length} ${verdict}`);
  return [...columns(HEADS, sorted.map(cellsOf)), "", `${counts.join(", ")}; a positive change is slower`].join("\n");
}

function cellsOf(found: Judgement): string[] {
  return [
    found.probe,
    timeText(found.baseNs),
    // Derive the new time from the base time and the change. If timings are bimodal, the new code's own median could
    // contradict the change shown next to it.
    timeText(found.baseNs * (1 + found.change)),
    percent(found.change),
    `${percent(found.low)} .. ${percent(found.high)}`,
    found.q.toPrecision(2),
    `±${(found.margin * 100).toFixed(1)}%`,
    found.detectable === null ? "none" : `${(found.detectable * 100).toFixed(1)}%`,
    String(found.pairs),
    found.verdict === "regressed" ? "REGRESSED" : found.verdict,
  ];
}

function percent(value: number): string {
  return `${value < 0 ? "-" : "+"}${Math.abs(value * 100).toFixed(1)}%`;
}
