import { root } from "../../scripts/paths.ts";
import type { Trend } from "./trend.ts";

/** Adds the number of commits in the range of each shift, and after the end of each trend. */
export function withCommitCounts(trends: readonly Trend[]): Trend[] {
  const counts = new Map<string, number | undefined>();
  const count = (range: string) => {
    if (!counts.has(range)) counts.set(range, countCommits(range));
    return counts.get(range);
  };
  return trends.map(trend => ({
    ...trend,
    shifts: trend.shifts.map(shift => ({ ...shift, commits: count(`${shift.since}..${shift.revision}`) })),
    commitsAfter: count(`${trend.lines.at(-1)!.revision}..HEAD`),
  }));
}

/** Counts the commits that `bun perf bisect` would search. A shallow clone may lack them. */
function countCommits(range: string): number | undefined {
  const command = ["git", "rev-list", "--first-parent", "--count", "--end-of-options", range];
  const { success, stdout } = Bun.spawnSync(command, { cwd: root });
  return success ? Number(stdout.toString()) : undefined;
}
