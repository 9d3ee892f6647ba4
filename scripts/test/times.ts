/** The recorded cost of each test, which the runner uses to order specs and `check` uses to select them. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../paths.ts";

const FILE = join(root, "spec", "times.json");

export type Time = readonly [wallS: number, cpuS: number];
export type Times = Record<string, Time>;

export function readTimes(): Times {
  return JSON.parse(readFileSync(FILE, "utf8")) as Times;
}

export function writeTimes(times: Times): void {
  const lines = Object.entries(times).map(([path, time]) => `  ${JSON.stringify(path)}: [${time.join(", ")}]`);
  writeFileSync(FILE, `{\n${lines.join(",\n")}\n}\n`);
}

/** The tests that fit into a time limit, and the others. */
export interface Choice {
  chosen: string[];
  left: string[];
}

/**
 * Selects tests until their total CPU time reaches `limitS`, skipping any whose wall time exceeds that limit. Goes
 * through the groups in order, and through each group from the cheapest test up. A test without a recorded time counts
 * as free, so new tests always run.
 */
export function choose(groups: readonly (readonly string[])[], limitS: number, times = readTimes()): Choice {
  const timeOf = (path: string): Time => times[path] ?? [0, 0];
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
