import { timeouts } from "../../base/timeouts.ts";
import { DIRECTORY_OUTAGE_MS } from "../timeouts.ts";
import type { ClusterNode } from "./node.ts";

export const { nodeLifeMs: LIFE_MS, renewalMs: RENEWAL_MS } = timeouts;

/** Calls for the nodes that come and go. */
export interface MemberEvents {
  onJoined?: ((node: ClusterNode) => void) | undefined;
  onLeft?: ((node: ClusterNode) => void) | undefined;
  /** This node is registered again. The others may have taken it for dead meanwhile. */
  onReturned?: (() => void) | undefined;
}

/** The other nodes of the cluster. A node only leaves while the directory answers without a gap. */
export class Members {
  readonly #nodes = new Map<string, ClusterNode>();
  readonly #events: MemberEvents;
  #answered = Number.NEGATIVE_INFINITY;
  /** Since when the directory has answered without a gap. */
  #steady = 0;

  constructor(events: MemberEvents) {
    this.#events = events;
  }

  /** Since when the directory has answered without a gap, by the monotonic clock. */
  get steadySince(): number {
    return this.#steady;
  }

  get all(): IterableIterator<ClusterNode> {
    return this.#nodes.values();
  }

  /** The directory has lost entries, or was out of reach: the others need time to renew theirs. */
  interrupted(): void {
    this.#answered = Number.NEGATIVE_INFINITY;
  }

  /** This node is registered again. */
  returned(): void {
    const { onReturned } = this.#events;
    if (onReturned !== undefined) queueMicrotask(onReturned);
  }

  /** Takes the list of a reply that came at `now` (monotonic, in milliseconds). */
  update(listed: readonly ClusterNode[], now: number): void {
    if (now - this.#answered > DIRECTORY_OUTAGE_MS) this.#steady = now;
    this.#answered = now;
    const missing = new Map(this.#nodes);
    const joined: ClusterNode[] = [];
    for (const node of listed) {
      const known = this.#nodes.get(node.id);
      this.#nodes.set(node.id, node);
      // A server that has started again is another one to those that knew it.
      if (known?.epoch === node.epoch) missing.delete(node.id);
      else joined.push(node);
    }
    for (const node of missing.values()) {
      const isReplaced = this.#nodes.get(node.id) !== node;
      if (!isReplaced && now - this.#steady < LIFE_MS) continue;
      if (!isReplaced) this.#nodes.delete(node.id);
      this.#tell(this.#events.onLeft, node);
    }
    for (const node of joined) this.#tell(this.#events.onJoined, node);
  }

  /** An error of the listener belongs to the program, not to the renewal that calls it. */
  #tell(listener: ((node: ClusterNode) => void) | undefined, node: ClusterNode): void {
    if (listener !== undefined) queueMicrotask(() => listener(node));
  }
}
