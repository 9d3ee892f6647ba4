/** Counts and limits what the task queues cost the network, Redis and the event loops. */

import { backoffDelay } from "../../../src/base/async/backoff.ts";
import type { Batch, Effect, Offer } from "../../../src/cluster/tasks/state-machine/events.ts";
import { DIALOG_BACKOFF_MS } from "../../../src/cluster/timeouts.ts";
import { check } from "../../tasks/simulator/pool.ts";
import type { Cluster } from "./cluster.ts";
import type { Server } from "./server.ts";

/** The limits for each node: for each task, and for each second. */
const LIMITS = {
  send: [12, 8],
  post: [4, 4],
  read: [4, 4],
  list: [2, 1],
  setTick: [20, 250],
} as const;

/** For each group, and for each batch. */
const MAX_OFFERS = 32;
const MAX_MESSAGES = 2048;

export class Traffic {
  readonly #cluster: Cluster;
  readonly counts = { send: 0, post: 0, read: 0, list: 0, setTick: 0 };
  /** The most offers that a node has had open at once. */
  maxOffers = 0;
  readonly #failures = new Map<Batch, { count: number; at: number }>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  add(effect: Effect, server: Server): void {
    const { type } = effect;
    if (!(type in LIMITS)) return;
    const { nodes, tasks, actors, clock } = this.#cluster;
    const count = ++this.counts[type as keyof typeof LIMITS];
    const [perTask, perSecond] = LIMITS[type as keyof typeof LIMITS];
    const calls = type === "send" ? actors.reduce((sum, { invocations }) => sum + invocations.length, 0) : 0;
    const limit = 4 * calls + nodes.length * (perTask * (1 + tasks.size) + (perSecond * clock.now) / 1000);
    check(count <= limit, () => `too many effects "${type}": ${count} for ${tasks.size} tasks`);
    if (effect.type === "send") this.#checkBatch(effect.batch, server);
    if (effect.type === "post") this.#checkOffer(effect.stream, effect.offer, server);
  }

  onFailed(batch: Batch): void {
    this.#failures.set(batch, { count: (this.#failures.get(batch)?.count ?? 0) + 1, at: this.#cluster.clock.now });
  }

  #checkBatch(batch: Batch, { node, now }: Server): void {
    const { messages } = batch;
    const isSmall = messages.length <= MAX_MESSAGES && !messages.slice(0, -1).some(({ type }) => type === "grant");
    check(isSmall, () => `too large: a batch of ${node.id}`);
    const failure = this.#failures.get(batch);
    if (failure === undefined || node.pausedUntil > failure.at) return;
    const ms = now - failure.at;
    const isOnTime = Math.abs(ms - backoffDelay(DIALOG_BACKOFF_MS, failure.count - 1)) < 2;
    check(isOnTime, () => `not backed off: ${node.id} resends ${ms} ms after failure ${failure.count}`);
  }

  #checkOffer(stream: string, { lane }: Offer, { queue }: Server): void {
    this.maxOffers = Math.max(this.maxOffers, queue.streams.posted.size + 1);
    // A reader of this stream misses further offers while it holds one that is too large for it.
    const mayShare = this.#cluster.nodes.length > MAX_OFFERS + 1;
    check(mayShare || !stream.startsWith("resource"), () => `needlessly shared: the group "${lane}"`);
  }
}
