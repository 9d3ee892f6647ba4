/** The rules of `bun perf gate --release`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { SavedFileError } from "../run/saved.ts";
import { type CountChange, changeOf } from "./change.ts";
import type { Count } from "./counting.ts";

/** The increases since the last release that need no explanation, in percent. */
export const RELEASE_BOUNDS = { total: 5, core: 3 } as const;

/** A deliberate increase. It replaces a probe's bounds until the next release. */
export interface Accepted {
  release: string;
  probe: string;
  total?: number;
  core?: number;
  why: string;
}

/** Reads the increases that are accepted since a release. @throws SavedFileError */
export function readAccepted(release: string, file = join(root, "perf", "accepted.json")): Accepted[] {
  try {
    const all = JSON.parse(readFileSync(file, "utf8")) as Accepted[];
    if (!Array.isArray(all) || !all.every(isAccepted))
      throw new Error('expected a list of objects with "release", "probe", "why", and a number in "total" or "core"');
    return all.filter(entry => entry.release === release);
  } catch (error) {
    throw new SavedFileError(`${file} can't be read: ${(error as Error).message}`, { cause: error });
  }
}

function isAccepted({ release, probe, why, total = 0, core = 0 }: Accepted): boolean {
  return [release, probe, why].every(text => typeof text === "string" && text) && [total, core].every(Number.isFinite);
}

/**
 * Compares the counts that `both` measures with their bounds. If one is exceeded, it counts both sides again, and the
 * probe fails only if that repeats. Either side may have been the outlier.
 */
export async function changesSinceRelease(
  both: () => Promise<[base: Count[], counts: Count[]]>,
  accepted: readonly Accepted[],
): Promise<CountChange[]> {
  const [base, counts] = await both();
  const changes = counts.map((count, i) => judge(base[i]!, count, accepted));
  const suspects = changes.filter(({ verdict }) => verdict === "more").map(({ probe }) => probe);
  if (suspects.length === 0) return changes;
  console.error(`counting again, because of ${suspects.join(", ")}`);
  const [baseAgain, again] = await both();
  return changes.map((first, i) => (first.verdict === "more" ? judge(baseAgain[i]!, again[i]!, accepted) : first));
}

function judge(base: Count, count: Count, accepted: readonly Accepted[]): CountChange {
  const change = changeOf(base, count);
  const { total, core } = { ...RELEASE_BOUNDS, ...accepted.findLast(({ probe }) => probe === count.probe) };
  if (change.total * 100 > total || change.core * 100 > core) return { ...change, verdict: "more" };
  return { ...change, verdict: change.verdict === "more" ? "allowed" : change.verdict };
}
