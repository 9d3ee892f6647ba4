import { readSaved, save } from "../run/saved.ts";
import { mergeRuns, newer, type Recording } from "./recording.ts";

/** Full and quick runs have separate files, so that a quick run never replaces a full one. */
export type RunKind = "full" | "quick";

const FILES: Readonly<Record<RunKind, string>> = { full: "run.json", quick: "quick.json" };

/** The latest run of any benchmarks, whether or not its rows were saved. */
const LATEST = "latest.json";

export function kindOf({ quick }: { quick: boolean }): RunKind {
  return quick ? "quick" : "full";
}

/** Reads the last run of a kind. @throws SavedFileError */
export function lastRun(kind: RunKind): Recording | undefined {
  return readSaved<Recording>(FILES[kind]);
}

/** Reads the run that the last one replaced. @throws SavedFileError */
function previousRun(kind: RunKind): Recording | undefined {
  return readSaved<Recording>(`previous-${FILES[kind]}`);
}

/** Saves a run, and retains the one that it replaces for the dashboard's changes. */
export function saveRun(recording: Recording, replaced: Recording | undefined): void {
  const file = FILES[kindOf(recording)];
  if (replaced !== undefined) save(`previous-${file}`, replaced);
  save(file, recording);
}

export function saveLatest(recording: Recording): void {
  save(LATEST, recording);
}

/** Reads the latest run, completed with the saved rows of other benchmarks, and the run before it. @throws SavedFileError */
export function currentRuns(): { recording: Recording | undefined; previous: Recording | undefined } {
  const [saved, latest] = [newer(lastRun("full"), lastRun("quick")), readSaved<Recording>(LATEST)];
  if (latest !== undefined && newer(saved, latest) === latest)
    return { recording: mergeRuns(saved, latest), previous: lastRun(kindOf(latest)) };
  return { recording: saved, previous: saved && previousRun(kindOf(saved)) };
}
