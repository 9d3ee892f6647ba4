import { timeouts } from "../../../base/timeouts.ts";
import { now, startTimeout } from "../../../runtime/time/clock.ts";
import type { Peers } from "./peers.ts";

/** Decides when to drop the refs of another node: once it is both unlisted and silent. */
export class Departures {
  readonly #peers: Peers;
  readonly #onGone: (node: string) => void;
  /** When the last message from each node arrived. */
  readonly #lastMessageAt = new Map<string, number>();
  #isStopped = false;

  constructor(peers: Peers, onGone: (node: string) => void) {
    this.#peers = peers;
    this.#onGone = onGone;
  }

  recordMessage(node: string): void {
    this.#lastMessageAt.set(node, now());
  }

  /** Call when the directory no longer lists a node. */
  nodeLeft(node: string): void {
    const since = now();
    const check = () => {
      if (this.#isStopped || this.#peers.isAlive(node)) return;
      // A node that still sends messages has only lost its directory connection, and is likely to return.
      if ((this.#lastMessageAt.get(node) ?? 0) > since) this.nodeLeft(node);
      else this.#forget(node);
    };
    startTimeout(check, timeouts.nodeGoneMs);
  }

  /** Forgets the nodes that sent a message after they were unlisted. The directory reports a departure only once. */
  update(): void {
    for (const [node, messageAt] of this.#lastMessageAt)
      if (now() - messageAt >= timeouts.nodeGoneMs && this.#peers.isGone(node, messageAt)) this.#forget(node);
  }

  stop(): void {
    this.#isStopped = true;
  }

  #forget(node: string): void {
    this.#lastMessageAt.delete(node);
    this.#onGone(node);
  }
}
