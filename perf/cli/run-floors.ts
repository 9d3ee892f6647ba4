import { readFileSync } from "node:fs";
import { readFloors, rowsNeedingFloors, updatedFloors, withFloor, writeFloors } from "../history/floors.ts";
import { newer, type RecordedRow, type Recording } from "../history/recording.ts";
import { lastRun, withCurrentNames } from "../history/saved-runs.ts";
import { conclusiveRatio } from "../run/speed-up.ts";
import { textOf } from "../stats/format.ts";
import { columns } from "./columns.ts";
import { type Command, UsageError } from "./command.ts";

const HELP = `bun perf floors [RUN.json...] [--update] [--json]

Lists the rows of finished runs that are below or near their floors, or that lack one, without measuring. The default is
the last saved run. A floor is a ratio that other processors have reached, so it is only information and fails nothing.

  --update       derive the floors from these runs, and retain the results of other rows and processors
  --floors PATH  use this file instead of perf/floors.json
  --json         print the rows as JSON`;

/** A ratio is near its floor if it is less than this many times as high. */
const NEAR = 1.15;

export const floorsCommand: Command = {
  about: "compare a run with the ratios of other processors, or update those",
  help: HELP,
  names: { max: Number.POSITIVE_INFINITY },
  options: { json: { type: "boolean" }, update: { type: "boolean" }, floors: { type: "string" } },
  async run({ names, options }) {
    const file = options.floors as string | undefined;
    const runs = names.length === 0 ? [lastSavedRun()] : names.map(readRun);
    if (options.update) writeFloors(updatedFloors(readFloors(file), runs), file);
    const floors = readFloors(file);
    const judged = runs.map(run => run.rows.map(row => withFloor(floors, row)));
    const rows = judged.flat().filter(row => row.floor !== undefined && conclusiveRatio(row) !== undefined);
    const below = rows.filter(({ ratio, floor }) => ratio!.median < floor!);
    const near = rows.filter(row => !below.includes(row) && row.ratio!.median < NEAR * row.floor!);
    const withoutFloor = judged.flatMap(rowsNeedingFloors).filter(({ floor }) => floor === undefined);
    const count = `${rows.length - below.length} of ${rows.length} floors reached`;
    if (options.json) console.log(JSON.stringify({ below, near, withoutFloor }));
    else console.log([...tableOf([...below, ...near, ...withoutFloor]), count].join("\n"));
    return 0;
  },
};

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
    String(row.floor ?? "none: add it with --update"),
  ]);
  return [...columns(["benchmark", "what", "limit or peer", "speed-up", "floor"], cells), ""];
}
