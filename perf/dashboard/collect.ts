import { readNoise } from "../compare/noise.ts";
import { withCommitCounts } from "../history/commit-counts.ts";
import { COMPARISON, type SavedComparison } from "../history/comparison-file.ts";
import { HISTORY, readHistory } from "../history/line.ts";
import { MARKS, readMarks } from "../history/marks.ts";
import { publishedRun } from "../history/published.ts";
import { currentRuns } from "../history/saved-runs.ts";
import { trendsOf } from "../history/trend.ts";
import { readSaved } from "../run/saved.ts";
import type { DashboardData } from "./data.ts";

/** Reads the saved results of earlier commands, and the history. */
export function collect(history = HISTORY, marks = MARKS): DashboardData {
  const { recording, previous } = currentRuns();
  return {
    madeAt: new Date().toISOString(),
    recording: recording ?? publishedRun(),
    isPublished: recording === undefined,
    previous,
    comparison: readSaved<SavedComparison>(COMPARISON),
    trends: withCommitCounts(trendsOf(readHistory(history), readMarks(marks))),
    noise: readNoise(),
  };
}
