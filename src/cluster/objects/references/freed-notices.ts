import type { RefList } from "../../../store/remote/remote-refs.ts";
import { FREED_NOTICE_TIMEOUT_MS } from "../../timeouts.ts";
import type { Peers } from "../peers/peers.ts";

/** `refs` lists freed objects, and `ended` those whose unused copies should be evicted. */
type Notice = Record<"refs" | "ended", RefList[]>;

/** Notifies peers that objects they know about are gone here, retrying until the notice is delivered. */
export class FreedNotices {
  readonly #peers: Peers;
  readonly #waiting = new Map<string, Notice>();
  readonly #busy = new Set<string>();

  constructor(peers: Peers) {
    this.#peers = peers;
  }

  add(node: string, refs: RefList, list: keyof Notice = "refs"): void {
    this.#waiting.getOrInsert(node, { refs: [], ended: [] })[list].push(refs);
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

  async #send(node: string, lists: Notice): Promise<void> {
    this.#busy.add(node);
    this.#waiting.delete(node);
    const refs = new Uint32Array(Bun.concatArrayBuffers(lists.refs));
    const ended = new Uint32Array(Bun.concatArrayBuffers(lists.ended));
    try {
      await this.#peers.send(node, "/v1/cluster/freed", { refs, ended }, { timeoutMs: FREED_NOTICE_TIMEOUT_MS });
    } catch {
      this.add(node, refs);
      this.add(node, ended, "ended");
    } finally {
      this.#busy.delete(node);
    }
  }
}
