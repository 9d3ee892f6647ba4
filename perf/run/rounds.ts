import { randomFrom, shuffle } from "../stats/random.ts";
import { quick } from "./bench.ts";
import { type Batch, slice } from "./slice.ts";

/** The target duration of a batch, long enough to make clock and loop overhead negligible. */
const BATCH_NS = 5e6;
const ROUNDS = 200;
/**
 * Warm-up ends when the code has stopped getting faster for STEADY_NS, or at the latest after MAX_WARM_UP_NS. A batch
 * counts as faster if it takes less than FASTER times the best time so far.
 */
const STEADY_NS = 120e6;
const FASTER = 0.97;
const MAX_WARM_UP_NS = quick ? 350e6 : 600e6;
/** The minimum number of rounds for a meaningful spread. */
const MIN_ROUNDS = 8;

/**
 * Times short operations in rounds. Each round runs one timed batch of each operation in random order, so that
 * background load and leftover state affect them all equally. Returns the ns per repetition for each round.
 */
export async function inRounds<Name extends string>(
  batches: Record<Name, Batch>,
  rounds = ROUNDS,
): Promise<Record<Name, number[]>> {
  const entries = Object.entries(batches) as [Name, Batch][];
  const counts = new Map<Name, number>();
  for (const [name, batch] of entries) counts.set(name, await calibrate(batch));
  const times = Object.fromEntries(entries.map(([name]) => [name, [] as number[]])) as Record<Name, number[]>;
  const random = randomFrom(1);
  for (let round = 0; round < (quick ? Math.max(MIN_ROUNDS, rounds / 10) : rounds); round++) {
    for (const [name, batch] of shuffle([...entries], random)) times[name].push(await slice(batch, counts.get(name)!));
  }
  return times;
}

/**
 * Warms up, and returns the repetitions per batch. The warm-up lasts until batches stop getting faster, because the JIT
 * compiles in tiers, which can make code several times faster over its first 0.2 s.
 */
async function calibrate(batch: Batch): Promise<number> {
  let count = 1;
  for (;;) {
    const ns = (await slice(batch, count)) * count;
    if (ns >= BATCH_NS) break;
    count = Math.max(count + 1, Math.ceil(count * Math.min(10, (1.2 * BATCH_NS) / Math.max(ns, 1000))));
  }
  let fastest = Number.POSITIVE_INFINITY;
  for (let spent = 0, since = 0; since < STEADY_NS && spent < MAX_WARM_UP_NS;) {
    const ns = await slice(batch, count);
    spent += ns * count;
    since = ns < FASTER * fastest ? 0 : since + ns * count;
    fastest = Math.min(fastest, ns);
    count = Math.max(1, Math.ceil(BATCH_NS / ns));
  }
  return Math.max(1, Math.ceil(BATCH_NS / fastest));
}

/** Converts nanoseconds per repetition into repetitions per second. */
export function perSecond(ns: readonly number[]): number[] {
  return ns.map(value => 1e9 / value);
}
