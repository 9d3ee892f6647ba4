import { randomUUID } from "node:crypto";
import { type OpenOptions, Store } from "../../src/index.ts";

/** The directory for this run's stores. `bun perf` creates it and removes it afterwards. */
export const directory = process.env.PLASMID_PERF_FOLDER ?? fail();

/** This run's directory on disk. The benchmark creates it, and `bun perf` removes it afterwards. */
export const diskDirectory = process.env.PLASMID_PERF_DISK_FOLDER ?? fail();

/** `--quick`: few repetitions, for an overview instead of reliable results. */
export const quick = process.env.PLASMID_PERF_QUICK === "1";

/** Returns a repetition count: `count`, or a tenth of it (at least `min`) in a quick run. */
export function times(count: number, min = 3): number {
  return quick ? Math.max(min, Math.ceil(count / 10)) : count;
}

/** In a quick run, each loop over `rounds` tries to stay within this time. */
const QUICK_BUDGET_MS = 4000;
const MIN_ROUNDS = 3;

/**
 * Yields the numbers of `count` rounds, after negative ones for `warmUps`. A quick run adapts both to the machine: it
 * ends the warm-up after half of its time budget, and the rounds after all of it, once there are enough for a spread.
 */
export function* rounds(count: number, warmUps: number): Generator<number, void> {
  const start = performance.now();
  const hasTime = (share: number) => !quick || performance.now() - start < share * QUICK_BUDGET_MS;
  for (let round = -warmUps; round < 0 && hasTime(0.5); round++) yield round;
  for (let round = 0; round < count && (round < MIN_ROUNDS || hasTime(1)); round++) yield round;
}

/** Creates a store for this run. */
export function newStore(options: OpenOptions): Store {
  return Store.open(`bench-${randomUUID()}`, { directory, ...options });
}

/** Opens a store created by another process of this run. */
export function openStore(name: string): Store {
  return Store.open(name, { directory, mustExist: true });
}

/** Closes and destroys a store of this run. */
export function destroyStore(store: Store): void {
  store.close();
  Store.destroy(store.name, { directory });
}

function fail(): never {
  console.error("run benchmarks with: bun perf [name]");
  process.exit(2);
}
