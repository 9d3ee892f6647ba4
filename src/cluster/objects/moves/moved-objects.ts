import { Code } from "../../../native/code.ts";
import type { RefId } from "../../../native/ref-id.ts";
import { type ObjectRef, unpackRefs, weakCopyOf } from "../../../object/ref.ts";
import { type GatedStore, nodeAccessOf, refsOf } from "../../../store/access.ts";
import { type RemoteRef, refKey, toRefList } from "../../../store/remote/remote-refs.ts";
import type { Store } from "../../../store/store.ts";
import { checkRefsMessage } from "../messages.ts";
import type { Peers } from "../peers/peers.ts";
import type { HeldReferences } from "../references/held-references.ts";
import { TrackedObjects } from "../references/tracked-objects.ts";
import { type FindReply, Holding } from "./object-search.ts";

export const FREE_MOVED_PATH = "/v1/cluster/free-moved";

/** A local object that has a second home, because one of the two nodes has handed it over to the other. */
interface Twin {
  readonly ref: ObjectRef;
  readonly node: string;
  /** `#given` or `#adopted`. */
  readonly twins: Map<string, Twin>;
}

/** Keeps refs working after their objects have moved to another node. */
export class MovedObjects {
  readonly #store: GatedStore;
  readonly #peers: Peers;
  readonly #held: HeldReferences;
  /** Objects that this node has handed over, and still has. */
  readonly #given = new Map<string, Twin>();
  /** Objects that this node has adopted from a node that is still listed. */
  readonly #adopted = new Map<string, Twin>();
  /** By node, the frees that it has yet to receive. */
  readonly #frees = new Map<string, RefId[]>();
  readonly tracked: TrackedObjects<Twin>;

  constructor(store: GatedStore, peers: Peers, held: HeldReferences) {
    this.#store = store;
    this.#peers = peers;
    this.#held = held;
    this.tracked = new TrackedObjects(store);
  }

  /** Records that `node` has adopted a local object. From now on, a free on either node reaches the other. */
  addGiven(ref: RefId, node: string): void {
    this.#add(this.#given, ref, node);
  }

  /** The counterpart of `addGiven`, on the adopting node. */
  addAdopted(ref: RefId, node: string): void {
    this.#add(this.#adopted, ref, node);
  }

  isAdopted(ref: RefId): boolean {
    return this.#adopted.has(refKey(ref));
  }

  /** Answers another node's `ObjectSearch`. */
  find(store: Store, body: unknown): FindReply {
    const access = nodeAccessOf(store);
    const refs = this.#localRefs(body);
    const holdings = access.states(refs).map((state, i) => {
      if (state === Code.FREED) return Holding.FREED;
      if (state !== 0 && state !== Code.SPILLED) return Holding.NOTHING;
      const { isHere, slot } = refsOf(store).originOf(refs[i]!)!;
      return isHere ? slot : Holding.COPY;
    });
    return { holdings, isDraining: this.#peers.isDraining(access.number!) };
  }

  /**
   * Redirects local refs to the new homes of moved objects, after registering the refs there. With `canStay`, a ref
   * keeps its old home if the new one does not reply, because without the registration that could remove the object.
   */
  async follow(store: Store, moves: readonly RemoteRef[], { canStay = false } = {}): Promise<void> {
    const access = nodeAccessOf(store);
    const changed = moves.filter(move => {
      const { isHere, node } = refsOf(store).originOf(weakCopyOf(move, null, 0))!;
      return !isHere && move.node !== node && move.node !== access.number;
    });
    await this.#held.during(changed, async () => {
      for (const move of changed)
        if (!canStay || this.#held.isReported(move)) access.rehome(weakCopyOf(move, null, 0), move);
    });
  }

  /** Frees objects that were freed on their other home, or on a node that does not know their new home. */
  free(body: unknown): void {
    for (const ref of this.#localRefs(body)) nodeAccessOf(this.#store).free(ref);
  }

  /** Queues a free for all other nodes, because the object's new home is unknown. */
  freeEverywhere(ref: RefId): void {
    for (const node of this.#peers.ids()) this.#frees.getOrInsert(node, []).push(ref);
  }

  /** Reports each freed object to its other home, and sends the queued frees. */
  update(store: Store): void {
    for (const [twin, state] of this.tracked.takeChanged(store)) {
      if (state === Code.FREED) this.#frees.getOrInsert(twin.node, []).push(twin.ref);
      if (state === Code.FREED || state === Code.LOST) this.#delete(twin);
    }
    for (const [node, frees] of [...this.#frees]) {
      this.#frees.delete(node);
      if (!this.#peers.isAlive(node)) continue;
      this.#peers.send(node, FREE_MOVED_PATH, { refs: toRefList(frees) }).catch(() => {
        this.#frees.set(node, frees.concat(this.#frees.get(node) ?? []));
      });
    }
  }

  /** Call when a node is permanently gone. */
  forget(node: string): void {
    for (const twin of this.#adopted.values()) if (twin.node === node) this.#delete(twin);
  }

  #add(twins: Map<string, Twin>, ref: RefId, node: string): void {
    const earlier = twins.get(refKey(ref));
    if (earlier !== undefined) this.#delete(earlier);
    const twin = { ref: weakCopyOf(ref), node, twins };
    twins.set(refKey(ref), twin);
    this.tracked.track(twin);
  }

  #delete(twin: Twin): void {
    twin.twins.delete(refKey(twin.ref));
    this.tracked.delete(twin);
  }

  // Translates a peer's refs to local slots. Slot 0 resolves only objects received from other nodes, not local ones.
  #localRefs(body: unknown): ObjectRef[] {
    const refs = unpackRefs(checkRefsMessage(body).refs);
    for (const ref of refs) ref.slot = this.#given.get(refKey(ref))?.ref.slot ?? 0;
    return refs;
  }
}
