/** Counts what the task queues cost the network, Redis and the event loops. */

import type { Effect } from "../../../src/cluster/tasks/core/events.ts";
import { check } from "../../tasks/simulator/pool.ts";
import type { Cluster } from "./cluster.ts";

/** The limits for each node: for each task, and for each second. */
const LIMITS = {
  send: [12, 8],
  post: [4, 4],
  read: [4, 4],
  list: [2, 1],
  setTick: [20, 250],
} as const;

export class Traffic {
  readonly #cluster: Cluster;
  readonly counts = { send: 0, post: 0, read: 0, list: 0, setTick: 0 };

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  add({ type }: Effect): void {
    if (!(type in LIMITS)) return;
    const { nodes, tasks, clock } = this.#cluster;
    const count = ++this.counts[type as keyof typeof LIMITS];
    const [perTask, perSecond] = LIMITS[type as keyof typeof LIMITS];
    const limit = nodes.length * (perTask * (1 + tasks.size) + (perSecond * clock.now) / 1000);
    check(count <= limit, () => `too many effects "${type}": ${count} for ${tasks.size} tasks`);
  }
}
