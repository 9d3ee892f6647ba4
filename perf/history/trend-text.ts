/** Describes the history in the same words for `bun perf trend` and the dashboard. */
import { revisionText } from "./recording.ts";
import { isRevision, type Shift, type Trend, unjudgedOf } from "./trend.ts";
import { countText } from "./verdict.ts";

/** Formats a shift, such as "+14.5% in 0123456789..9876543210 (103 commits)". */
export function shiftText(shift: Shift): string {
  const { change, since, revision, commits } = shift;
  const percent = `${change < 0 ? "-" : "+"}${Math.abs(change * 100).toFixed(1)}%`;
  if (since === revision) return `${percent} between two measurements of ${short(revision)}`;
  return `${percent} in ${rangeOf(shift)}${commits === undefined ? "" : ` (${countText(commits, "commit")})`}`;
}

/** Describes the newest records if they differ from those before. */
export function unjudgedText(trend: Trend): string | undefined {
  const { newest, level } = unjudgedOf(trend) ?? {};
  if (newest === undefined) return undefined;
  const ratios = `${newest.map(({ ratio }) => ratio.toFixed(2)).join(", ")} after a median of ${level!.toFixed(2)}`;
  return newest.length === 1
    ? `The newest record differs (${ratios}), but one is too few to judge.`
    : `The newest ${newest.length} records differ (${ratios}), but are too few to judge.`;
}

/** The command that narrows a shift down to a commit. Undefined if its range has none. */
export function searchCommand({ probe, anchor }: Trend, shift: Shift): string | undefined {
  const { since, revision, commits } = shift;
  if (since === revision || commits === 0) return undefined;
  // Only probes run in other revisions, so the row of a benchmark cannot be bisected.
  if (!isRevision(anchor)) return `git log --oneline ${rangeOf(shift)}`;
  return `bun perf bisect ${probe} --good ${short(since)} --bad ${short(revision)}`;
}

/** Formats the end of a trend, such as "ends at 0123456789, 12 commits before this checkout". */
export function endText({ lines, commitsAfter }: Trend): string {
  const distance = commitsAfter ? `, ${countText(commitsAfter, "commit")} before this checkout` : "";
  return `ends at ${revisionText(lines.at(-1)!)}${distance}`;
}

function rangeOf({ since, revision }: Shift): string {
  return `${short(since)}..${short(revision)}`;
}

function short(revision: string): string {
  return revision.slice(0, 10);
}
