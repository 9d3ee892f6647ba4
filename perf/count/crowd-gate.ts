/** The rule of `bun perf gate --crowds`: a call's instructions must not grow with the things beside it. */
import { type CountChange, changeOf } from "./change.ts";
import type { Count } from "./counting.ts";

/** How many times larger the larger crowds are. */
export const CROWD_FACTOR = 10;

/** A woken waiter shares its list with a few others, so some growth remains. Visiting each member would far exceed this. */
const BOUND = 0.25;

/** Compares the counts that `both` measures. A call fails only if it exceeds the bound again in a second count. */
export async function changesWithCrowds(both: () => Promise<[small: Count[], large: Count[]]>): Promise<CountChange[]> {
  const judged = async () => {
    const [small, large] = await both();
    return large.map((count, i): CountChange => {
      const change = changeOf(small[i]!, count);
      return { ...change, verdict: change.total > BOUND ? "more" : "same" };
    });
  };
  const changes = await judged();
  if (changes.every(({ verdict }) => verdict !== "more")) return changes;
  const again = await judged();
  return changes.map((first, i) => (first.verdict === "more" ? again[i]! : first));
}
