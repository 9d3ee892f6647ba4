/** The floors: ratios that the code reaches on every recorded processor. A run fails if a row is below its floor. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { BUDGET, conclusiveRatio, standingOf } from "../run/floor.ts";
import { judge } from "../run/report.ts";
import { SavedFileError } from "../run/saved.ts";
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
  /** A copy of the benchmark's goal, so that tests and the documentation can use it without a run. */
  goal?: number | undefined;
  /** The lowest recorded ratio, by processor. */
  lowest: Record<string, number>;
  /** Set by hand: the highest known ratio without a mechanism, by mechanism. The floor is above these. */
  without?: Record<string, number>;
  /** Set by hand: the floor's share of the lowest ratio, for a ratio that varies much less or more than most. */
  share?: number;
}

/** A floor's share of the lowest recorded ratio. The rest is for the difference between runs. */
const SHARE = 0.7;
/** The same if only one processor was recorded. Some ratios differ by a factor of three between processors. */
const SHARE_OF_ONE = 0.3;
/** A floor is this many times as high as the ratio without a mechanism, but at most halfway to the lowest with it. */
const ABOVE_LOSS = 1.2;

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
  const lines = sorted.map(({ bench, what, peer, floor, goal, ...rest }) =>
    JSON.stringify({ bench, what, peer, floor, goal, ...rest }),
  );
  writeFileSync(file, `[\n${lines.join(",\n")}\n]\n`);
}

/** Adds a row's floor and its standing, in place of any that it was saved with. */
export function withFloor(floors: readonly Floor[], recorded: RecordedRow): RecordedRow {
  const { floor: _floor, standing: _standing, ...row } = recorded;
  const floor = floorOf(floors, row)?.floor;
  if (floor === undefined) return row;
  const standing = standingOf(row, floor);
  return { ...row, floor, ...(standing && { standing }) };
}

/** Like `withFloor`, but also replaces the goal, which may have changed since the row was measured. */
export function withBounds(floors: readonly Floor[], recorded: RecordedRow): RecordedRow {
  const floor = floorOf(floors, recorded);
  if (floor === undefined || conclusiveRatio(recorded) === undefined) return withFloor(floors, recorded);
  const { goal: _goal, reached: _reached, ...row } = recorded;
  return withFloor(floors, { bench: row.bench, ...judge({ ...row, goal: floor.goal }) });
}

export function floorOf(floors: readonly Floor[], row: RecordedRow): Floor | undefined {
  const name = row.what.trim();
  return floors.find(
    ({ bench, what, peer }) =>
      bench === row.bench &&
      (what.endsWith("*") ? name.startsWith(what.slice(0, -1)) : name === what) &&
      (peer === undefined || peer === row.limit?.what),
  );
}

/** The rows that should have a floor: those with a ratio that have a goal, or that the documentation shows. */
export function rowsNeedingFloors(rows: readonly RecordedRow[]): RecordedRow[] {
  const selections = Object.values(SECTIONS).flat();
  const shown = new Set(selections.map(selection => findRow(rows, selection)));
  return rows.filter(row => conclusiveRatio(row) !== undefined && (row.goal !== undefined || shown.has(row)));
}

/**
 * Derives floors from runs. For each row and processor that they measured, their lowest ratio replaces the recorded
 * one, and the goal is that of the newest run. Other rows and processors are unchanged.
 */
export function updatedFloors(before: readonly Floor[], runs: readonly Recording[]): Floor[] {
  const floors = structuredClone([...before]);
  for (const { rows } of runs)
    for (const row of rowsNeedingFloors(rows)) if (floorOf(floors, row) === undefined) floors.push(newFloor(row, rows));
  const results = runs
    .toSorted((a, b) => a.at.localeCompare(b.at))
    .flatMap(run =>
      run.rows.flatMap(row => {
        const [floor, ratio] = [floorOf(floors, row), conclusiveRatio(row)];
        if (floor === undefined || ratio === undefined) return [];
        return [{ floor, ratio, processor: processorOf(run, row.bench), row }];
      }),
    );
  for (const [floor, own] of Map.groupBy(results, result => result.floor)) {
    for (const [processor, group] of Map.groupBy(own, result => result.processor))
      floor.lowest[processor] = Number(Math.min(...group.map(({ ratio }) => ratio)).toPrecision(3));
    const { goal, limit } = own.at(-1)!.row;
    floor.goal = goal === undefined ? undefined : Number(goal.split(" ").at(-1));
    floor.floor = derive(floor, limit?.what === BUDGET);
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

function derive({ lowest: byProcessor, without = {}, share }: Floor, isBudget: boolean): number {
  const ratios = Object.values(byProcessor);
  const lowest = Math.min(...ratios);
  // A budget does not depend on the machine, so one that is met needs no margin.
  if (isBudget && lowest >= 1) return 1;
  const lost = Math.max(0, ...Object.values(without));
  const aboveLoss = lost < lowest ? Math.min(ABOVE_LOSS * lost, Math.sqrt(lost * lowest)) : 0;
  const usual = lowest * (share ?? (ratios.length > 1 ? SHARE : SHARE_OF_ONE));
  return Number(Math.max(usual, aboveLoss).toPrecision(2));
}

/** Describes the floors that break a rule, and what to do about them. */
export function floorProblems(floors: readonly Floor[]): string[] {
  return floors.flatMap(({ bench, what, peer, floor, goal = Number.POSITIVE_INFINITY, lowest, without = {} }) => {
    const ratios = Object.values(lowest);
    const isBudget = floor === 1 && goal === 1;
    const isMet = !isBudget && ratios.length > 0 && Math.min(...ratios) >= goal;
    const unnoticed = Object.keys(without).filter(mechanism => without[mechanism]! >= floor);
    return [
      ...(floor > goal ? [`the floor ${floor} is above the goal ${goal}`] : []),
      ...(isMet ? [`every recorded processor meets the goal ${goal}; raise or remove it in the benchmark`] : []),
      ...unnoticed.map(mechanism => `the floor ${floor} would hold without ${mechanism}; check the recorded ratios`),
    ].map(problem => `${bench}: ${what}${peer === undefined ? "" : `, against ${peer}`}: ${problem}`);
  });
}
