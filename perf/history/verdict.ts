/** The verdict on a run, from which the terminal's text, the exit code and the dashboard all follow. */
import { BUDGET, type Row, type Standing } from "../run/row.ts";
import type { RecordedRow, Recording } from "./recording.ts";

export interface RunVerdict {
  hasFailed: boolean;
  text: string;
  /** The rows that are below their baseline or over their budget. */
  misses: RecordedRow[];
}

type Run = Pick<Recording, "rows" | "failed" | "earlier" | "partial" | "isInterrupted">;

/** Judges the benchmarks that the run itself completed, so merging it into an earlier one changes nothing. */
export function verdictOf({ rows: all, failed, earlier = [], partial = [], isInterrupted }: Run): RunVerdict {
  const rows = all.filter(({ bench }) => !earlier.includes(bench) && !partial.includes(bench));
  const misses = rows.filter(({ standing }) => standing === "below");
  const failures = [
    ...[...Map.groupBy(misses, missText)].map(([text, group]) => `${countText(group.length, "row")} ${text}`),
    ...(failed.length > 0 ? [`${countText(failed.length, "benchmark")} did not complete`] : []),
  ];
  const hasFailed = failures.length > 0;
  const text = hasFailed ? `FAILED: ${failures.join(", ")}` : passText(rows);
  return { hasFailed, text: isInterrupted ? `interrupted; so far ${text}` : text, misses };
}

/** Names a miss. A budget also fails the baseline's own code, so exceeding it is not called a regression. */
export function missText({ limit }: Row): string {
  return limit?.what === BUDGET ? "over budget" : "regressed";
}

export function countText(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}

function passText(rows: readonly Row[]): string {
  const count = (standing: Standing) => rows.filter(row => row.standing === standing).length;
  const [added, above, machine, unsure] = [count("new"), count("above"), count("machine"), count("unsure")];
  const repeated = rows.filter(({ standing, repeats }) => standing === "above" && repeats).length;
  const parts = [
    ...(machine > 0 ? [`${machine} worse for that reason`] : []),
    ...(added > 0 ? [`${added} recorded as this machine's baseline`] : []),
    ...(above > 0 ? [`${above} held${repeated > 0 ? ` (${repeated} when measured again)` : ""}`] : []),
    ...(unsure > 0 ? [`${unsure} unsure because of noise`] : []),
  ];
  if (parts.length === 0) return "no row has a verdict";
  return `no regression${machine > 0 ? ", but the machine has changed" : ""}; rows: ${parts.join(", ")}`;
}
