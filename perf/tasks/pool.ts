import { randomUUID } from "node:crypto";
import { Pool, type PoolOptions } from "../../src/tasks/index.ts";
import { directory } from "../run/bench.ts";

/** Opens a two-worker pool in this run's directory. */
export function openPool(options: PoolOptions): Promise<Pool> {
  return Pool.open(`bench-${randomUUID()}`, { workers: 2, directory, lifetime: "last-close", ...options });
}
