import { currentName, withCurrentKeys } from "../run/former-names.ts";
import { readSaved, save } from "../run/saved.ts";
import type { Recording } from "./recording.ts";

/** Full and quick runs have separate files, so that a quick run never replaces a full one. */
export type RunKind = "full" | "quick";

const FILES: Readonly<Record<RunKind, string>> = { full: "run.json", quick: "quick.json" };

export function kindOf({ quick }: { quick: boolean }): RunKind {
  return quick ? "quick" : "full";
}

/** Reads the last run of a kind. @throws SavedFileError */
export function lastRun(kind: RunKind): Recording | undefined {
  return read(FILES[kind]);
}

/** Reads the run that the last one replaced. @throws SavedFileError */
export function previousRun(kind: RunKind): Recording | undefined {
  return read(`previous-${FILES[kind]}`);
}

/** Saves a run, and retains the one that it replaces for the dashboard's changes. */
export function saveRun(recording: Recording, replaced: Recording | undefined): void {
  const file = FILES[kindOf(recording)];
  if (replaced !== undefined) save(`previous-${file}`, replaced);
  save(file, recording);
}

/** Translates the former names of benchmarks in a saved run. */
export function withCurrentNames(recording: Recording): Recording {
  const { rows, failed, earlier, partial, settings } = recording;
  return {
    ...recording,
    rows: rows.map(row => ({
      ...row,
      bench: currentName(row.bench),
      // The codec's rows used to start with the name of their data set.
      what: row.bench.startsWith("codec:") ? row.what.replace(/^[\w-]+: /, "") : row.what,
    })),
    failed: failed.map(currentName),
    ...(earlier && { earlier: earlier.map(currentName) }),
    ...(partial && { partial: partial.map(currentName) }),
    ...(settings && { settings: withCurrentKeys(settings) }),
  };
}

function read(file: string): Recording | undefined {
  const recording = readSaved<Recording>(file);
  return recording && withCurrentNames(recording);
}
