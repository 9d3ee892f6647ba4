/** The sort of the benchmarks, with tasks that wait for permits, so that a spec controls how far the job has come. */

import { existsSync, mkdirSync, readdirSync, unlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as sort from "../../perf/cluster/sort.ts";
import type { ObjectRef } from "../../src/index.ts";
import { type PoolClient, task } from "../../src/tasks/index.ts";

export const TASK_COUNT = 3 * sort.PARTITIONS;

/** Each file in a directory lets one run of a task finish. */
export class Permits {
  readonly directory: string;
  #granted = 0;

  constructor(directory: string) {
    this.directory = directory;
    mkdirSync(directory);
  }

  get unused(): number {
    return readdirSync(this.directory).length;
  }

  /** Grants permits for all nodes, or for the one that has `node` in its variable `TEST_NODE`. */
  grant(count: number, node = "all"): void {
    for (let i = 0; i < count; i++) writeFileSync(join(this.directory, `${this.#granted++}.${node}`), "");
  }

  /** Lets tasks finish without a permit. */
  waive(node = "all"): void {
    writeFileSync(`${this.directory}.${node}`, "");
  }
}

function takePermit(directory: string): void {
  const nodes = ["all", process.env.TEST_NODE];
  const isWaived = () => nodes.some(node => existsSync(`${directory}.${node}`));
  for (; !isWaived(); Bun.sleepSync(20)) {
    for (const name of readdirSync(directory)) {
      if (!nodes.includes(name.split(".")[1])) continue;
      try {
        unlinkSync(join(directory, name));
        return;
      } catch {
        // Another task was faster.
      }
    }
  }
}

function paced<Args extends unknown[], Result>(run: (...args: Args) => Result) {
  return (permits: string, ...args: Args): Result => {
    takePermit(permits);
    return run(...args);
  };
}

const idempotent = { idempotent: true };
export const partition = task(import.meta, "partition", paced(sort.partition.run), {
  ...idempotent,
  returns: sort.PARTITIONS,
});
export const merge = task(import.meta, "merge", paced(sort.merge.run), idempotent);
export const summarize = task(import.meta, "summarize", paced(sort.summarize.run), idempotent);

/** Submits the whole job. Returns the summaries of the sorted partitions, and releases all other results. */
export function submitPacedSort(
  pool: PoolClient,
  { directory }: Permits,
  { bytes, skew = 1, seed = 0 }: sort.SortOptions,
): ObjectRef<sort.Summary>[] {
  using intermediate = new DisposableStack();
  const maps = Array.from({ length: sort.PARTITIONS }, (_, i) => {
    const parts = partition.with({ pool }).submit(directory, seed * sort.PARTITIONS + i, sort.countPerMap(bytes), skew);
    return (parts as ObjectRef<Uint32Array>[]).map(part => intermediate.use(part));
  });
  return maps
    .map((_, i) => intermediate.use(merge.with({ pool }).submit(directory, ...maps.map(parts => parts[i]!))))
    .map(sorted => summarize.with({ pool }).submit(directory, sorted));
}
