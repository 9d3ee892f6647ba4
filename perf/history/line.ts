import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import type { Environment } from "./recording.ts";

/** The current format version. Lines with any other version are rejected. */
export const SCHEMA = 1;

/**
 * A line of perf/history.jsonl: a probe compared with a fixed reference revision (the anchor), or a benchmark row
 * compared with its baseline. docs/internals/benchmark-harness.md describes the fields.
 */
export interface HistoryLine extends Omit<Environment, "load" | "code"> {
  schema: number;
  /** SHA-256 of the library and of the sources in src/, the first 16 digits. */
  artifact: string;
  probe: string;
  /** The median time per operation in nanoseconds. `nsLow` and `nsHigh` are its 95% confidence interval. */
  ns: number;
  nsLow: number;
  nsHigh: number;
  /**
   * What the time was compared with: the anchor revision, or the name of a benchmark's baseline. `ratio` is the time
   * divided by the anchor's time, and `ratioLow` to `ratioHigh` is its 95% interval.
   */
  anchor: string;
  ratio: number;
  ratioLow: number;
  ratioHigh: number;
  pairs: number;
  /** Run-to-run noise on that machine, as a fraction; 0 if unknown. */
  noise: number;
}

/** The type of each field. Numbers are finite, because JSON has no NaN. */
const FIELDS: Readonly<Record<keyof HistoryLine, "number" | "string" | "boolean">> = {
  schema: "number",
  at: "string",
  revision: "string",
  dirty: "boolean",
  machine: "string",
  bun: "string",
  compiler: "string",
  artifact: "string",
  probe: "string",
  ns: "number",
  nsLow: "number",
  nsHigh: "number",
  anchor: "string",
  ratio: "number",
  ratioLow: "number",
  ratioHigh: "number",
  pairs: "number",
  noise: "number",
};

/** The path of the history. */
export const HISTORY = join(root, "perf", "history.jsonl");

/** The history can't be read. */
export class HistoryError extends Error {}

/** Reads all lines in order; a missing file is an empty history. @throws HistoryError with the line number */
export function readHistory(file = HISTORY): HistoryLine[] {
  let text: string;
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
  return text.split("\n").flatMap((line, i) => (line === "" ? [] : [parseLine(line, `${file}:${i + 1}`)]));
}

function parseLine(text: string, location: string): HistoryLine {
  let line: HistoryLine;
  try {
    line = JSON.parse(text);
  } catch {
    throw new HistoryError(`${location} is not valid JSON: fix or remove the line`);
  }
  if (line?.schema !== SCHEMA)
    throw new HistoryError(`${location} has schema ${line?.schema}, this checkout reads ${SCHEMA}`);
  for (const [field, type] of Object.entries(FIELDS) as [keyof HistoryLine, string][]) {
    if (typeof line[field] !== type)
      throw new HistoryError(`${location} has a missing or invalid ${field}: expected a ${type}`);
  }
  return line;
}
