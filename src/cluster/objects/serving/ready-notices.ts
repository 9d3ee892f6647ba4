import type { ObjectRef } from "../../../object/ref.ts";
import { now } from "../../../runtime/time/clock.ts";
import { type GatedStore, gateOf } from "../../../store/access.ts";
import { refKey, toRefList } from "../../../store/remote/remote-refs.ts";
import { READY_NOTICE_TIMEOUT_MS, READY_WATCH_TIMEOUT_MS } from "../../timeouts.ts";
import type { Peers } from "../peers/peers.ts";

/** Maximum unfinished objects watched for one peer. Beyond that, the peer gets no ready notices and has to poll. */
const MAX_WAITING = 10_000;

/** Notifies a peer when an object that was not ready at the time of its request becomes available. */
export class ReadyNotices {
  readonly #store: GatedStore;
  readonly #peers: Peers;
  readonly #waiting = new Map<string, Set<string>>();
  readonly #stop = new AbortController();

  constructor(store: GatedStore, peers: Peers) {
    this.#store = store;
    this.#peers = peers;
  }

  /** Watches objects, and notifies `node` when they are ready. */
  add(node: string, refs: readonly ObjectRef[]): void {
    // While the lock is stuck, even sealed objects can't be described, so a notice would only cause a futile request.
    gateOf(this.#store).run(() => {
      const waiting = this.#waiting.getOrInsert(node, new Set());
      const added = refs.filter(ref => waiting.size < MAX_WAITING && !waiting.has(refKey(ref)));
      for (const ref of added) waiting.add(refKey(ref));
      if (added.length > 0) void this.#wait(node, added);
    });
  }

  stop(): void {
    this.#stop.abort();
  }

  async #wait(node: string, refs: ObjectRef[]): Promise<void> {
    const { signal } = this.#stop;
    const waiting = this.#waiting.get(node)!;
    const deadline = now() + READY_WATCH_TIMEOUT_MS;
    let pending = refs;
    try {
      while (pending.length > 0 && this.#peers.isAlive(node)) {
        const timeoutMs = Math.max(0, deadline - now());
        const found = await this.#store.wait(pending, { count: 1, timeout: timeoutMs, signal });
        if (found.ready.length === 0) break;
        pending = found.pending;
        for (const ref of found.ready) waiting.delete(refKey(ref));
        const message = { refs: toRefList(found.ready) };
        await this.#peers.send(node, "/v1/cluster/ready", message, { timeoutMs: READY_NOTICE_TIMEOUT_MS, signal });
      }
    } catch {
      // The notice is best effort: without it, the peer requests the objects again by itself.
    }
    for (const ref of pending) waiting.delete(refKey(ref));
  }
}
