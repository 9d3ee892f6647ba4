import { costsText } from "../run/call-costs.ts";
import type { Row } from "../run/row.ts";
import { textOf } from "../stats/format.ts";
import { columns } from "./columns.ts";
import { standingText } from "./standing-text.ts";
import { throughputOf } from "./throughput.ts";

const HEADS = ["what", "measured", "throughput", "limit or peer", "speed-up", "baseline"];

/** Formats rows as a table, with each row's notes below it. */
export function rowTable(rows: readonly Row[]): string {
  const [head, rule, ...lines] = columns(HEADS, rows.map(cellsOf));
  const noted = lines.flatMap((line, i) => [line, ...notesOf(rows[i]!).map(note => `    ${note}`)]);
  return [head, rule, ...noted].join("\n");
}

function notesOf({ calls, limit, note }: Row): string[] {
  const costs = costsText(calls?.own);
  const perCall = costs === "" ? [] : [`per call: ${costs}; ${limit?.what}: ${costsText(calls?.peer)}`];
  return [...perCall, ...(note?.split("\n") ?? [])];
}

function cellsOf(row: Row): string[] {
  const limit = row.limit === undefined ? "" : `${textOf(row.limit.measured, row.unit)} ${row.limit.what}`;
  return [
    row.what,
    textOf(row.measured, row.unit),
    throughputOf(row),
    limit,
    row.ratio ? textOf(row.ratio) : "",
    standingText(row),
  ];
}
