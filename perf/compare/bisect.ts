/** The result of testing one revision during a bisection. "bad" means that it has the new speed. */
export type Answer = "good" | "bad" | "can't be measured";

/** Classifies a revision by its relative change in time. `whole` is that of the bad revision, in either direction. */
export function classify(change: number, whole: number): Answer {
  return Math.log1p(change) / Math.log1p(whole) > 0.5 ? "bad" : "good";
}

/** A revision that was measured. */
export interface Step {
  revision: string;
  answer: Answer;
}

/** The result of a bisection. */
export interface Bisection {
  /** The last revision that is known to be good. */
  before: string;
  /** The candidates for the first bad revision, oldest first. The last of them is known to be bad. */
  among: string[];
  /** The measured revisions, in order. */
  steps: Step[];
  /** Whether the search was aborted. */
  brokenOff: boolean;
}

/**
 * Bisects for the first bad revision. `revisions` is oldest first; the first is known to be good and the last bad. If a
 * revision can't be measured, its nearest neighbour is tested instead.
 */
export async function bisect(
  revisions: readonly string[],
  test: (revision: string) => Promise<Answer>,
  signal?: AbortSignal,
): Promise<Bisection> {
  let [good, bad] = [0, revisions.length - 1];
  const skipped = new Set<number>();
  const steps: Step[] = [];
  const found = (brokenOff: boolean): Bisection => ({
    before: revisions[good]!,
    among: revisions.slice(good + 1, bad + 1),
    steps,
    brokenOff,
  });
  for (;;) {
    const next = nearest((good + bad) >> 1, good, bad, skipped);
    if (next === undefined) return found(false);
    if (signal?.aborted) return found(true);
    const revision = revisions[next]!;
    const answer = await test(revision);
    if (signal?.aborted) return found(true);
    steps.push({ revision, answer });
    if (answer === "good") good = next;
    else if (answer === "bad") bad = next;
    else skipped.add(next);
  }
}

/** Finds the index nearest to the middle that is between `good` and `bad`, and not skipped. */
function nearest(middle: number, good: number, bad: number, skipped: ReadonlySet<number>): number | undefined {
  for (let offset = 0; offset < bad - good; offset++) {
    for (const at of [middle - offset, middle + offset]) {
      if (at > good && at < bad && !skipped.has(at)) return at;
    }
  }
  return undefined;
}
