import { availableParallelism } from "node:os";
import { checkInteger, checkOptionsStrict } from "../../base/arguments.ts";
import { type Duration, parseWholeMs } from "../../base/duration.ts";
import { OptionNames } from "../../base/option-names.ts";

export const MAX_WORKERS = 1000;

/** A number of workers that follows the load. Workers start when tasks are queued, and exit when they are idle. */
export interface WorkerRange {
  /** The number of workers that stay when the pool is idle. Default: 0. */
  min?: number;
  /** The number of tasks that may compute at once. Default: one per CPU, or `min` if that is more. */
  max?: number;
  /** A worker beyond `min` exits after this idle time: milliseconds, or a string like `"1m"`. Default: 10,000. */
  idleMs?: Duration;
}

const RANGE_NAMES = new OptionNames<WorkerRange>("workers", { min: 1, max: 1, idleMs: 1 });

/** Validates the option `workers`. @throws InvalidArgumentError */
export function workerRangeOf(
  workers: number | WorkerRange = availableParallelism(),
  store: string,
): { min: number; max: number; idleMs?: number } {
  if (typeof workers !== "object" || workers === null || Array.isArray(workers)) {
    checkInteger(workers as number, "workers", 0, MAX_WORKERS, { store });
    return { min: workers as number, max: workers as number };
  }
  checkOptionsStrict(workers, "{ min: 0, max: 8 }", RANGE_NAMES);
  const { min = 0, max = Math.max(min, availableParallelism()), idleMs } = workers;
  checkInteger(min, "workers.min", 0, MAX_WORKERS, { store });
  checkInteger(max, "workers.max", Math.max(1, min), MAX_WORKERS, { store });
  if (idleMs === undefined) return { min, max };
  return { min, max, idleMs: parseWholeMs(idleMs, "workers.idleMs", 0, Infinity, { store }) };
}
