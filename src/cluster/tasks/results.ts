/** The results of calls that run on one node for another. */

import { type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { now, sleep, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { type GatedStore, nodeAccessOf, pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import type { NodeService } from "../node-service.ts";
import type { Receiver } from "../objects/fetching/receiver.ts";
import { RESULT_FETCH_WINDOW_MS, RESULT_HOLD_MS, RESULT_HOLD_POLL_MS } from "../timeouts.ts";
import type { SentResults } from "./task-messages.ts";

/** An argument list up to this size travels in the grant, and results up to this size together in the report. */
const INLINE_BYTES = 4096;

/** The limit for an error. A caller that hands the result on without fetching it must learn that the call has failed. */
const INLINE_ERROR_BYTES = 32_768;

const errorScratch = new Uint8Array(INLINE_ERROR_BYTES);
const scratch = errorScratch.subarray(0, INLINE_BYTES);
const LENGTH = new Int32Array(1);

/** Returns an object's encoded value if it has at most `INLINE_BYTES - usedBytes`, and neither buffers nor refs. */
export function readInline(store: GatedStore, ref: ObjectRef, usedBytes = 0, isError = false): Uint8Array | undefined {
  const length = nodeAccessOf(store).copy(ref, isError ? errorScratch : scratch, usedBytes);
  return length < 0 ? undefined : errorScratch.slice(usedBytes, usedBytes + length);
}

/** Fulfils a pending object with what `readInline` returned. Returns false if it cannot, as in a full store. */
export function writeInline(store: GatedStore, ref: ObjectRef, bytes: Uint8Array): boolean {
  LENGTH[0] = bytes.length;
  return nodeAccessOf(store).fill([ref], LENGTH, bytes)[0] === 0;
}

/** Creates a pending result with the ID that the calling node chose, and makes this node its home. */
export function promiseResult(store: Store, ref: ObjectRef): ObjectRef {
  const result = pendingOf(store).promise(weakCopyOf(ref, null, 0));
  if (refsOf(store).originOf(result)?.node !== nodeAccessOf(store).number) nodeAccessOf(store).redirect(result);
  return result;
}

/**
 * The caller's side: stores results, or records that they are on `node`. Returns false if a value that was sent cannot
 * be stored. It is then fetched on demand, like those that were too large to send.
 */
export function collectResults(
  store: Store,
  receiver: Receiver,
  results: readonly ObjectRef[],
  node: string,
  sent: SentResults,
): boolean {
  let isStored = true;
  // The first result comes last, because it signals that the task is done.
  for (let i = results.length - 1; i >= 0; i--) {
    const value = sent[i] ?? 0;
    if (typeof value !== "number" && writeInline(store, results[i]!, value)) continue;
    if (typeof value !== "number") isStored = false;
    receiver.allowOverflow([results[i]!]);
    nodeAccessOf(store).redirect(results[i]!, { node, slot: typeof value === "number" ? value : 0 });
  }
  return isStored;
}

/** The side that ran the call: keeps results alive until the calling node has registered its own references. */
export class HeldResults {
  readonly #node: NodeService;
  readonly #host: TaskHost;
  readonly #held = new Map<ObjectRef, { readonly caller: string; leftMs: number }>();
  #timer: Timeout | undefined;
  #heldAt = Number.NEGATIVE_INFINITY;

  constructor(node: NodeService, host: TaskHost) {
    this.#node = node;
    this.#host = host;
  }

  /** Takes over the refs for at most `ms`, not counting the time in which `caller` restarts or has a stuck lock. */
  hold(results: readonly ObjectRef[], caller: string, ms = RESULT_HOLD_MS): void {
    this.#heldAt = now();
    for (const result of results) this.#held.set(result, { caller, leftMs: ms });
    this.#timer ??= startTimeout(() => this.#release(), RESULT_HOLD_POLL_MS).unref();
  }

  /**
   * Waits, until `end` at the latest, for the calling nodes to reference and request recent results. Those still held
   * are pinned for the next server, because the refs to them end with this process.
   */
  async close(end: number): Promise<void> {
    const waitMs = () => (this.#held.size > 0 ? RESULT_HOLD_MS : RESULT_FETCH_WINDOW_MS);
    while (now() < Math.min(end, this.#heldAt + waitMs())) await sleep(RESULT_HOLD_POLL_MS / 4);
    this.#timer?.cancel();
    this.#node.exported.pinForNextServer([...this.#held.keys()]);
  }

  #release(): void {
    for (const [result, held] of this.#held) {
      const isPaused = this.#node.peers.stateOf(held.caller) === "restarting" || this.#node.locked.has(held.caller);
      if (!isPaused) held.leftMs -= RESULT_HOLD_POLL_MS;
      if (held.leftMs > 0 && this.#node.exported.neededBy(result).length === 0) continue;
      this.#held.delete(result);
      this.#host.release(result);
    }
    this.#timer = this.#held.size > 0 ? startTimeout(() => this.#release(), RESULT_HOLD_POLL_MS).unref() : undefined;
  }
}
