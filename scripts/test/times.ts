/** The cost of each test in its last run in this checkout. It decides the order of specs, and what `check` runs. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../paths.ts";

const FILE = join(root, "build", "times.json");

export type Time = readonly [wallS: number, cpuS: number];
export type Times = Record<string, Time>;

/** Assumed for a test that has never run here. It is about the average. */
const TYPICAL: Time = [3, 2];

export function readTimes(file = FILE): Times {
  try {
    return JSON.parse(readFileSync(file, "utf8")) as Times;
  } catch {
    return {};
  }
}

/** Records the times of tests that passed. A failed test may have stopped early. */
export function recordTimes(times: Times, file = FILE): void {
  mkdirSync(dirname(file), { recursive: true });
  // Renamed into place, because another command in this checkout may be reading it.
  writeFileSync(`${file}.${process.pid}`, JSON.stringify({ ...readTimes(file), ...times }));
  renameSync(`${file}.${process.pid}`, file);
}

/** The tests that fit into a time limit, and the others. */
export interface Choice {
  chosen: string[];
  left: string[];
}

/**
 * Selects tests until their total CPU time reaches `limitS`, skipping any whose wall time exceeds that limit. Goes
 * through the groups in order, and through each group from the cheapest test up. In the first group, a test without a
 * recorded time counts as free, so new tests always run.
 */
export function choose(groups: readonly (readonly string[])[], limitS: number, times = readTimes()): Choice {
  const timeOf = (path: string): Time => times[path] ?? (groups[0]!.includes(path) ? [0, 0] : TYPICAL);
  const choice: Choice = { chosen: [], left: [] };
  let sumS = 0;
  for (const path of new Set(groups.flatMap(group => group.toSorted((a, b) => timeOf(a)[1] - timeOf(b)[1])))) {
    const [wallS, cpuS] = timeOf(path);
    const fits = wallS <= limitS && sumS + cpuS <= limitS;
    if (fits) sumS += cpuS;
    (fits ? choice.chosen : choice.left).push(path);
  }
  return choice;
}
