import { readNoise } from "../compare/noise.ts";
import { COMPARISON, type SavedComparison } from "../history/comparison-file.ts";
import { HISTORY, readHistory } from "../history/line.ts";
import { MARKS, readMarks } from "../history/marks.ts";
import { newer } from "../history/recording.ts";
import { kindOf, lastRun, previousRun } from "../history/saved-runs.ts";
import { trendsOf } from "../history/trend.ts";
import { readSaved } from "../run/saved.ts";
import type { DashboardData } from "./data.ts";

/** Reads the saved results of earlier commands, and the history. */
export function collect(history = HISTORY, marks = MARKS): DashboardData {
  const recording = newer(lastRun("full"), lastRun("quick"));
  return {
    madeAt: new Date().toISOString(),
    recording,
    previous: recording && previousRun(kindOf(recording)),
    comparison: readSaved<SavedComparison>(COMPARISON),
    trends: trendsOf(readHistory(history), readMarks(marks)),
    noise: readNoise(),
  };
}
