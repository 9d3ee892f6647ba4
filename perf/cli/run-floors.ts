import { readFileSync } from "node:fs";
import {
  floorProblems,
  readFloors,
  rowsNeedingFloors,
  updatedFloors,
  withFloor,
  writeFloors,
} from "../history/floors.ts";
import { publish, publishedRunWith } from "../history/published.ts";
import { newer, type RecordedRow, type Recording } from "../history/recording.ts";
import { lastRun, withCurrentNames } from "../history/saved-runs.ts";
import { textOf } from "../stats/format.ts";
import { columns } from "./columns.ts";
import { type Command, UsageError } from "./command.ts";
import { floorCount, standingText } from "./floor-text.ts";

const HELP = `bun perf floors [RUN.json...] [--update] [--json]

Lists the rows of finished runs that are below or near their floors, or that lack one, without measuring. The default is
the last saved run. The exit code is 1 if a row is below its floor.

  --update       derive the floors from these runs, and retain the results of other rows and processors; also
                 updates the floors and goals in perf/published.json, unless --floors is given
  --floors PATH  use this file instead of perf/floors.json
  --json         print the rows as JSON`;

export const floorsCommand: Command = {
  about: "list the rows of a run that are below or near their floors, or update the floors",
  help: HELP,
  names: { max: Number.POSITIVE_INFINITY },
  options: { json: { type: "boolean" }, update: { type: "boolean" }, floors: { type: "string" } },
  async run({ names, options }) {
    const file = options.floors as string | undefined;
    const runs = names.length === 0 ? [lastSavedRun()] : names.map(readRun);
    if (options.update) update(runs, file);
    const floors = readFloors(file);
    const judged = runs.map(run => run.rows.map(row => withFloor(floors, row)));
    const rows = judged.flat();
    const below = rows.filter(({ standing }) => standing === "below");
    const near = rows.filter(({ standing }) => standing === "near");
    const withoutFloor = judged.flatMap(rowsNeedingFloors).filter(({ floor }) => floor === undefined);
    if (options.json) console.log(JSON.stringify({ below, near, withoutFloor }));
    else console.log([...tableOf([...below, ...near, ...withoutFloor]), floorCount(rows)].join("\n"));
    return below.length > 0 ? 1 : 0;
  },
};

function update(runs: readonly Recording[], file: string | undefined): void {
  const floors = updatedFloors(readFloors(file), runs);
  writeFloors(floors, file);
  if (file === undefined) publish(publishedRunWith(floors));
  for (const problem of floorProblems(floors)) console.error(problem);
}

function lastSavedRun(): Recording {
  const run = newer(lastRun("full"), lastRun("quick"));
  if (run === undefined) throw new UsageError("nothing was measured yet: run bun perf, or name the file of a run");
  return run;
}

function readRun(file: string): Recording {
  try {
    return withCurrentNames(JSON.parse(readFileSync(file, "utf8")));
  } catch (error) {
    throw new UsageError(`${file} is not a saved run such as build/perf/run.json: ${(error as Error).message}`);
  }
}

function tableOf(rows: readonly RecordedRow[]): string[] {
  if (rows.length === 0) return [];
  const cells = rows.map(row => [
    row.bench,
    row.what.trim(),
    row.limit?.what ?? "",
    textOf(row.ratio!),
    standingText(row) || "none: add it with --update",
  ]);
  return [...columns(["benchmark", "what", "limit or peer", "speed-up", "floor"], cells), ""];
}
