import { now } from "../../../runtime/time/clock.ts";
import { LOCKED_NOTICE_INTERVAL_MS, LOCKED_NOTICE_TTL_MS } from "../../timeouts.ts";
import type { Peers } from "./peers.ts";

export const LOCKED_PATH = "/v1/cluster/locked";

/** Tracks the nodes that cannot report their refs, because a stopped process holds the lock of their store. */
export class LockedNodes {
  readonly #peers: Peers;
  readonly #noticeAt = new Map<string, number>();
  #sentAt = Number.NEGATIVE_INFINITY;

  constructor(peers: Peers) {
    this.#peers = peers;
  }

  /** Tells the other nodes that this store's lock is stuck. Call it regularly for as long as it is. */
  announce(): void {
    if (now() - this.#sentAt < LOCKED_NOTICE_INTERVAL_MS) return;
    this.#sentAt = now();
    for (const node of this.#peers.ids()) this.#peers.send(node, LOCKED_PATH, null).catch(() => undefined);
  }

  add(node: string): void {
    this.#noticeAt.set(node, now());
  }

  has(node: string): boolean {
    return now() - (this.#noticeAt.get(node) ?? Number.NEGATIVE_INFINITY) < LOCKED_NOTICE_TTL_MS;
  }
}
