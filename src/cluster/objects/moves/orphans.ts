import { FreedError, NotSealedError, ObjectLostError } from "../../../base/errors.ts";
import { isPart } from "../../../codec/wire/envelope.ts";
import type { EncodedValue } from "../../../object/item.ts";
import type { ObjectRef } from "../../../object/ref.ts";
import { nextTurn, now } from "../../../runtime/time/clock.ts";
import { type GatedStore, gateOf, inspectorOf, nodeAccessOf, pendingOf, refsOf } from "../../../store/access.ts";
import type { SlotChange } from "../../../store/cluster-node/slot-changes.ts";
import { type RemoteRef, refKey, remoteRef } from "../../../store/remote/remote-refs.ts";
import type { Store } from "../../../store/store.ts";
import { MIN_SEARCH_INTERVAL_MS } from "../../timeouts.ts";
import type { Peers } from "../peers/peers.ts";
import type { MovedObjects } from "./moved-objects.ts";
import { ObjectSearch } from "./object-search.ts";

/**
 * Finds the new homes of local refs that name a drained node, such as refs parsed after it has left. A get would find
 * them too, but until then the ref would neither keep its object nor be able to free it.
 */
export class Orphans {
  readonly #store: GatedStore;
  readonly #peers: Peers;
  readonly #moved: MovedObjects;
  readonly #search: ObjectSearch;
  /** The refs to search for. */
  readonly #pending = new Map<string, RemoteRef>();
  /** Orphans that were freed here, and whose new homes must learn of that. */
  readonly #freed: RemoteRef[] = [];
  /** Set when a drained node leaves, because its hand-over misses refs that were reported to it too late. */
  #needsScan = false;
  #nextSearchAt = 0;

  constructor(store: GatedStore, peers: Peers, moved: MovedObjects) {
    this.#store = store;
    this.#peers = peers;
    this.#moved = moved;
    this.#search = new ObjectSearch(peers);
  }

  onChange({ use, remote }: SlotChange): void {
    if (use === undefined || !this.#isOrphan(remote)) return;
    if (use === "freed") this.#freed.push({ ...remote });
    else this.#pending.set(refKey(remote), { ...remote });
  }

  nodeLeft(node: string): void {
    this.#needsScan ||= this.#peers.mayHaveDrained(node);
  }

  /** Broadcasts the frees of orphans, and searches for the new homes of the others. One search runs at a time. */
  update(): void {
    for (const remote of this.#freed.splice(0)) if (this.#isOrphan(remote)) this.#moved.freeEverywhere(remote);
    if (now() < this.#nextSearchAt || (this.#pending.size === 0 && !this.#needsScan)) return;
    this.#nextSearchAt = Number.POSITIVE_INFINITY;
    // A search that fails, as in a closed store, is not repeated: a get starts its own.
    void gateOf(this.#store)
      .retry(store => this.#searchPending(store), { timeoutMs: 0 })
      .catch(() => undefined)
      .then(() => (this.#nextSearchAt = this.#pending.size === 0 ? 0 : now() + MIN_SEARCH_INTERVAL_MS));
  }

  async #scan(store: Store): Promise<void> {
    this.#needsScan = false;
    for (const batch of nodeAccessOf(store).retainedRemotes()) {
      for (const remote of batch) if (this.#isOrphan(remote)) this.#pending.set(refKey(remote), remote);
      await nextTurn();
    }
  }

  async #searchPending(store: Store): Promise<void> {
    if (this.#needsScan) await this.#scan(store);
    const orphans = [...this.#pending.values()].filter(remote => this.#isOrphan(remote));
    this.#pending.clear();
    const moves: RemoteRef[] = [];
    for (const [i, { home, silent }] of (await this.#search.findAll(orphans)).entries()) {
      const remote = orphans[i]!;
      if (home !== undefined) moves.push(remoteRef(remote, home));
      else if (silent.size > 0 && pendingOf(store).isPending(remote)) this.#pending.set(refKey(remote), remote);
    }
    await this.#moved.follow(store, moves);
  }

  #isOrphan({ node }: RemoteRef): boolean {
    return !this.#peers.isAlive(node) && this.#peers.mayHaveDrained(node);
  }
}

/**
 * Makes this node the home of the collection parts that it has copied from a node that is gone. Versions that were
 * derived here need them, and a full store would drop mere copies. `store` must have been opened with `openMessages`.
 */
export async function adoptParts(store: Store, gone: string): Promise<void> {
  if (store.closed) return;
  const access = nodeAccessOf(store);
  for (const batch of access.retainedRemotes()) {
    for (const remote of batch) {
      const ref = remote.node === gone ? refsOf(store).localRef(remote) : undefined;
      if (ref !== undefined && isUsedPart(store, ref)) access.rehome(ref);
    }
    await nextTurn();
    if (store.closed) return;
  }
}

function isUsedPart(store: Store, ref: ObjectRef): boolean {
  const info = inspectorOf(store).objectInfo(ref);
  if (info?.state !== "sealed" || info.contained === 0) return false;
  try {
    const lease = store.lease(ref);
    const result = isPart((lease.value as EncodedValue).inband);
    lease.finish();
    return result;
  } catch (error) {
    if ([NotSealedError, FreedError, ObjectLostError].some(type => error instanceof type)) return false;
    throw error;
  }
}
