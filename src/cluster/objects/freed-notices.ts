import { FREED_NOTICE_TIMEOUT_MS } from "../timeouts.ts";
import type { Peers } from "./peers.ts";

/** Notifies peers that objects they know about were freed here, retrying until the notice is delivered. */
export class FreedNotices {
  readonly #peers: Peers;
  readonly #waiting = new Map<string, Uint32Array[]>();
  readonly #busy = new Set<string>();

  constructor(peers: Peers) {
    this.#peers = peers;
  }

  /** Queues a notice for `node` that these objects were freed. `refs` has five words per object. */
  add(node: string, refs: Uint32Array): void {
    this.#waiting.getOrInsert(node, []).push(refs);
  }

  /** Starts sending the queued notices, without waiting for replies. */
  send(): void {
    for (const [node, lists] of this.#waiting) {
      if (!this.#busy.has(node) && this.#peers.isAlive(node)) void this.#send(node, lists);
    }
  }

  /** Drops the notices for a peer that is permanently gone. */
  forget(node: string): void {
    this.#waiting.delete(node);
  }

  async #send(node: string, lists: Uint32Array[]): Promise<void> {
    this.#busy.add(node);
    this.#waiting.delete(node);
    const refs = new Uint32Array(Bun.concatArrayBuffers(lists));
    try {
      await this.#peers.send(node, "/v1/cluster/freed", { refs }, { timeoutMs: FREED_NOTICE_TIMEOUT_MS });
    } catch {
      this.add(node, refs);
    } finally {
      this.#busy.delete(node);
    }
  }
}
