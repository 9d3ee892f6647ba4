import { timeouts } from "../../base/timeouts.ts";
import { DIRECTORY_OUTAGE_MS } from "../timeouts.ts";
import type { ClusterNode } from "./node.ts";

export const { nodeLifeMs: LIFE_MS, renewalMs: RENEWAL_MS } = timeouts;

/** Membership callbacks. */
export interface MemberEvents {
  onJoined?: ((node: ClusterNode) => void) | undefined;
  onLeft?: ((node: ClusterNode) => void) | undefined;
  /** This node has re-registered. Other nodes may have considered it dead in the meantime. */
  onReturned?: (() => void) | undefined;
}

/** Tracks the other nodes. After a directory outage, a missing node gets `LIFE_MS` to register again. */
export class Members {
  readonly #nodes = new Map<string, ClusterNode>();
  readonly #events: MemberEvents;
  #repliedAt = Number.NEGATIVE_INFINITY;
  #steadySince = 0;

  constructor(events: MemberEvents) {
    this.#events = events;
  }

  /** Monotonic time since which the directory has been continuously reachable. */
  get steadySince(): number {
    return this.#steadySince;
  }

  get all(): IterableIterator<ClusterNode> {
    return this.#nodes.values();
  }

  /** Call after the directory lost data or was unreachable, to give other nodes time to re-register. */
  interrupted(): void {
    this.#repliedAt = Number.NEGATIVE_INFINITY;
  }

  /** Call when this node has re-registered. */
  returned(): void {
    const { onReturned } = this.#events;
    if (onReturned !== undefined) queueMicrotask(onReturned);
  }

  /** Applies the node list from a reply received at `now` (monotonic milliseconds). */
  update(listed: readonly ClusterNode[], now: number): void {
    if (now - this.#repliedAt > DIRECTORY_OUTAGE_MS) this.#steadySince = now;
    this.#repliedAt = now;
    const missing = new Map(this.#nodes);
    const joined: ClusterNode[] = [];
    for (const node of listed) {
      const known = this.#nodes.get(node.id);
      this.#nodes.set(node.id, node);
      // A restarted server has a new epoch, and is reported as leaving and then joining.
      if (known?.epoch === node.epoch) missing.delete(node.id);
      else joined.push(node);
    }
    for (const node of missing.values()) {
      const isReplaced = this.#nodes.get(node.id) !== node;
      if (!isReplaced && now - this.#steadySince < LIFE_MS) continue;
      if (!isReplaced) this.#nodes.delete(node.id);
      this.#notify(this.#events.onLeft, node);
    }
    for (const node of joined) this.#notify(this.#events.onJoined, node);
  }

  /** Runs the listener in a microtask, so that an error in it does not fail the renewal. */
  #notify(listener: ((node: ClusterNode) => void) | undefined, node: ClusterNode): void {
    if (listener !== undefined) queueMicrotask(() => listener(node));
  }
}
