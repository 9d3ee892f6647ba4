/** The floors: ratios that the code has reached on the recorded processors. They are only shown, for comparison. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { BUDGET } from "../run/row.ts";
import { SavedFileError } from "../run/saved.ts";
import { conclusiveRatio } from "../run/speed-up.ts";
import { environmentOf, type RecordedRow, type Recording } from "./recording.ts";
import { findRow, SECTIONS } from "./showcase.ts";

const FLOORS = join(root, "perf", "floors.json");

export interface Floor {
  bench: string;
  /** The row's name. A final `*` matches any rest, for names that contain the number of repetitions. */
  what: string;
  /** The baseline's name, if the row is reported against several. Others may pick the best peer of each run. */
  peer?: string;
  floor: number;
  /** The lowest recorded ratio, by processor. */
  lowest: Record<string, number>;
}

/** A floor's share of the lowest recorded ratio. The rest is for the difference between runs. */
const SHARE = 0.7;

/** @throws SavedFileError */
export function readFloors(file = FLOORS): Floor[] {
  try {
    const floors = JSON.parse(readFileSync(file, "utf8")) as Floor[];
    if (!Array.isArray(floors) || !floors.every(isFloor))
      throw new Error('expected a list of objects with "bench", "what", "floor" and "lowest"');
    return floors;
  } catch (error) {
    throw new SavedFileError(`${file} can't be read: ${(error as Error).message}`, { cause: error });
  }
}

function isFloor(value: Partial<Floor> | null): boolean {
  const { bench, what, floor, lowest } = value ?? {};
  return typeof bench === "string" && typeof what === "string" && Number.isFinite(floor) && lowest instanceof Object;
}

/** Writes one floor per line, so that a diff shows which have changed. */
export function writeFloors(floors: readonly Floor[], file = FLOORS): void {
  const sorted = floors.toSorted((a, b) => a.bench.localeCompare(b.bench, "en"));
  const lines = sorted.map(({ bench, what, peer, floor, lowest }) =>
    JSON.stringify({ bench, what, peer, floor, lowest }),
  );
  writeFileSync(file, `[\n${lines.join(",\n")}\n]\n`);
}

/** Adds a row's floor, in place of any that it was saved with. */
export function withFloor(floors: readonly Floor[], recorded: RecordedRow): RecordedRow {
  const { floor: _, ...row } = recorded;
  const floor = floorOf(floors, row)?.floor;
  return floor === undefined ? row : { ...row, floor };
}

function floorOf(floors: readonly Floor[], row: RecordedRow): Floor | undefined {
  const name = row.what.trim();
  return floors.find(
    ({ bench, what, peer }) =>
      bench === row.bench &&
      (what.endsWith("*") ? name.startsWith(what.slice(0, -1)) : name === what) &&
      (peer === undefined || peer === row.limit?.what),
  );
}

/** The rows that should have a floor: those with a ratio that have a goal or are documented, except budgets. */
export function rowsNeedingFloors(rows: readonly RecordedRow[]): RecordedRow[] {
  const selections = Object.values(SECTIONS).flat();
  const shown = new Set(selections.map(selection => findRow(rows, selection)));
  return rows.filter(
    row =>
      conclusiveRatio(row) !== undefined && row.limit?.what !== BUDGET && (row.goal !== undefined || shown.has(row)),
  );
}

/**
 * Derives floors from runs. For each row and processor that they measured, their lowest ratio replaces the recorded
 * one. Other rows and processors are unchanged.
 */
export function updatedFloors(before: readonly Floor[], runs: readonly Recording[]): Floor[] {
  const floors = structuredClone([...before]);
  for (const { rows } of runs)
    for (const row of rowsNeedingFloors(rows)) if (floorOf(floors, row) === undefined) floors.push(newFloor(row, rows));
  const results = runs.flatMap(run =>
    run.rows.flatMap(row => {
      const [floor, ratio] = [floorOf(floors, row), conclusiveRatio(row)];
      if (floor === undefined || ratio === undefined) return [];
      return [{ floor, ratio, processor: processorOf(run, row.bench) }];
    }),
  );
  for (const [floor, own] of Map.groupBy(results, result => result.floor)) {
    for (const [processor, group] of Map.groupBy(own, result => result.processor))
      floor.lowest[processor] = Number(Math.min(...group.map(({ ratio }) => ratio)).toPrecision(3));
    floor.floor = Number((SHARE * Math.min(...Object.values(floor.lowest))).toPrecision(2));
  }
  return floors;
}

function newFloor({ bench, what, limit }: RecordedRow, rows: readonly RecordedRow[]): Floor {
  const hasSeveralPeers = rows.filter(row => row.bench === bench && row.what === what).length > 1;
  return { bench, what: what.trim(), ...(hasSeveralPeers && limit && { peer: limit.what }), floor: 0, lowest: {} };
}

function processorOf(run: Recording, bench: string): string {
  return environmentOf(run, bench).machine.split(",")[0]!;
}
