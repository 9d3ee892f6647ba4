/**
 * Calls per second that Ray publishes for one client (m5.16xlarge, 64 cores). Source:
 * `release/perf_metrics/microbenchmark.json` in
 * https://github.com/ray-project/ray/commit/0e1bad6b2d9109f2165f8d7bda310ab8e77cbf3d.
 */
export const RAY = {
  /** Task calls: `one` is Ray's `single_client_tasks_sync` result, and `many` is `single_client_tasks_async`. */
  task: { one: 974, many: 7379 },
  /** Actor calls: `one` is Ray's `1_1_actor_calls_sync` result, and `many` is `1_1_actor_calls_async`. */
  actor: { one: 2005, many: 8766 },
} as const;
