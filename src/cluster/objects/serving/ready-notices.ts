import { now } from "../../../base/clock.ts";
import { refsOf } from "../../../store/access.ts";
import type { Store } from "../../../store/store.ts";
import { READY_NOTICE_TIMEOUT_MS, READY_WATCH_TIMEOUT_MS } from "../../timeouts.ts";
import { REF_WORDS } from "../messages.ts";
import type { Peers } from "../peers/peers.ts";
import { joinWords, refKey } from "../ref-key.ts";

/** Maximum unfinished objects watched for one peer. Beyond that, the peer gets no ready notices and has to poll. */
const MAX_WAITING = 10_000;

/** Notifies a peer when an object that was not ready at the time of its request becomes available. */
export class ReadyNotices {
  readonly #store: Store;
  readonly #peers: Peers;
  readonly #waiting = new Map<string, Set<string>>();
  readonly #stop = new AbortController();

  constructor(store: Store, peers: Peers) {
    this.#store = store;
    this.#peers = peers;
  }

  /** Watches objects, and notifies `node` when they are ready. Each ref is five words. */
  add(node: string, refs: readonly Uint32Array[]): void {
    const waiting = this.#waiting.getOrInsert(node, new Set());
    const added = refs.filter(words => waiting.size < MAX_WAITING && !waiting.has(refKey(words)));
    for (const words of added) waiting.add(refKey(words));
    if (added.length > 0) void this.#wait(node, added);
  }

  stop(): void {
    this.#stop.abort();
  }

  async #wait(node: string, refs: readonly Uint32Array[]): Promise<void> {
    const { signal } = this.#stop;
    const waiting = this.#waiting.get(node)!;
    const words = new Map(refs.map(ref => [refsOf(this.#store).borrowAt(ref), ref]));
    const deadline = now() + READY_WATCH_TIMEOUT_MS;
    let pending = [...words.keys()];
    try {
      while (pending.length > 0 && this.#peers.isAlive(node)) {
        const timeoutMs = Math.max(0, deadline - now());
        const found = await this.#store.wait(pending, { count: 1, timeoutMs, signal });
        if (found.ready.length === 0) break;
        pending = found.pending;
        const ready = found.ready.map(ref => words.get(ref)!);
        for (const ref of ready) waiting.delete(refKey(ref));
        const message = { refs: joinWords(ready, REF_WORDS) };
        await this.#peers.send(node, "/v1/cluster/ready", message, { timeoutMs: READY_NOTICE_TIMEOUT_MS, signal });
      }
    } catch {
      // The notice is best effort: without it, the peer requests the objects again by itself.
    }
    for (const ref of pending) waiting.delete(refKey(words.get(ref)!));
  }
}
