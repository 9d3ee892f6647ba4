import { Code } from "../../../native/code.ts";
import { idText, type ObjectRef, type Origin } from "../../../object/ref.ts";
import { nodeAccessOf, refsOf } from "../../../store/access.ts";
import type { SlotChange } from "../../../store/cluster-node/slot-changes.ts";
import { formatNode } from "../../../store/remote/origins.ts";
import type { Store } from "../../../store/store.ts";
import { checkRefsMessage, REF_WORDS, REMOTE_WORDS } from "../messages.ts";
import type { Peers } from "../peers/peers.ts";
import { joinWords, refKey } from "../ref-key.ts";
import type { HeldReferences } from "../references/held-references.ts";
import { TrackedObjects } from "../references/tracked-objects.ts";
import { type FindReply, Holding, isOlderRelease } from "./object-search.ts";

export const FREE_MOVED_PATH = "/v1/cluster/free-moved";

/** A local object that has a second home, because one of the two nodes has handed it over to the other. */
interface Twin {
  readonly words: Uint32Array;
  readonly node: string;
  /** The map that it is in. */
  readonly twins: Map<string, Twin>;
}

/** Returns a ref as it is sent between nodes: the slot on `home`, the id from `words`, and the node's number. */
export function remoteRef(words: ArrayLike<number>, { node, slot }: Origin): Uint32Array {
  const [high, low] = [Number.parseInt(node.slice(0, 8), 16), Number.parseInt(node.slice(8), 16)];
  return Uint32Array.of(slot, words[1]!, words[2]!, words[3]!, words[4]!, low, high);
}

/** Keeps refs working after their objects have moved to another node. */
export class MovedObjects {
  readonly #store: Store;
  readonly #peers: Peers;
  readonly #held: HeldReferences;
  /** Objects that this node has handed over, and still has. */
  readonly #given = new Map<string, Twin>();
  /** Objects that this node has adopted from a node that is still listed. */
  readonly #adopted = new Map<string, Twin>();
  /** Frees that have yet to reach a node. */
  readonly #frees = new Map<string, Uint32Array[]>();
  readonly #tracked: TrackedObjects<Twin>;

  constructor(store: Store, peers: Peers, held: HeldReferences) {
    this.#store = store;
    this.#peers = peers;
    this.#held = held;
    this.#tracked = new TrackedObjects(nodeAccessOf(store));
  }

  /** Records that `node` has adopted a local object. From now on, a free on either node reaches the other. */
  addGiven(words: Uint32Array, node: string): void {
    this.#add(this.#given, words, node);
  }

  /** The counterpart of `addGiven`, on the adopting node. */
  addAdopted(words: Uint32Array, node: string): void {
    this.#add(this.#adopted, words, node);
  }

  /** Answers another node's `ObjectSearch`. */
  find(body: unknown): FindReply {
    const access = nodeAccessOf(this.#store);
    const local = this.#localRefs(checkRefsMessage(body).refs);
    const holdings = access.states(new Int32Array(local)).map((state, i) => {
      if (state === Code.FREED) return Holding.FREED;
      if (state !== 0 && state !== Code.SPILLED) return Holding.NOTHING;
      const { isHere, slot } = this.#originOf(local, i * REF_WORDS);
      return isHere ? slot : Holding.COPY;
    });
    return { holdings, isDraining: this.#peers.isDraining(access.number!) };
  }

  /** Returns a ref that retains another node's object (seven words). @throws FreedError, TableFullError */
  retain(remote: Uint32Array): ObjectRef {
    const { node, slot } = homeOf(remote);
    return this.#store.parse(`plasmid:${idText(refsOf(this.#store).borrowAt(remote))}@${slot}/${node}`);
  }

  /**
   * Points the local refs to these objects (seven words each) at their new homes, which first learn of the refs. With
   * `canStay`, a ref stays with its old home unless the new one has replied, which would otherwise evict the object.
   */
  async follow(moves: Uint32Array, { canStay = false } = {}): Promise<void> {
    const access = nodeAccessOf(this.#store);
    const changed: Uint32Array[] = [];
    for (let at = 0; at < moves.length; at += REMOTE_WORDS) {
      const move = moves.subarray(at, at + REMOTE_WORDS);
      const { isHere, node } = this.#originOf(withoutSlot(move), 0);
      if (!isHere && ![node, access.number].includes(homeOf(move).node)) changed.push(move);
    }
    await this.#held.during(joinWords(changed, REMOTE_WORDS), async () => {
      for (const move of changed)
        if (!canStay || this.#held.isReported(move)) access.rehome(withoutSlot(move), homeOf(move));
    });
  }

  /** Frees objects that were freed on their other home, or on a node that does not know their new home. */
  free(body: unknown): void {
    const local = this.#localRefs(checkRefsMessage(body).refs);
    for (let at = 0; at < local.length; at += REF_WORDS) nodeAccessOf(this.#store).free(local.subarray(at));
  }

  /** Passes on the free of an object whose new home is unknown. */
  freeEverywhere(words: Uint32Array): void {
    for (const node of this.#peers.ids()) this.#frees.getOrInsert(node, []).push(words);
  }

  onChange({ slot }: SlotChange): void {
    this.#tracked.slotChanged(slot);
  }

  /** Passes on the frees of objects with two homes. */
  update(): void {
    for (const [twin, state] of this.#tracked.takeChanged()) {
      if (state === Code.FREED) this.#frees.getOrInsert(twin.node, []).push(twin.words);
      if (state === Code.FREED || state === Code.LOST) this.#delete(twin);
    }
    for (const [node, frees] of [...this.#frees]) {
      this.#frees.delete(node);
      if (!this.#peers.isAlive(node)) continue;
      this.#peers.send(node, FREE_MOVED_PATH, { refs: joinWords(frees, REF_WORDS) }).catch(error => {
        if (!isOlderRelease(error)) this.#frees.set(node, frees.concat(this.#frees.get(node) ?? []));
      });
    }
  }

  /** Call when a node is permanently gone. */
  forget(node: string): void {
    for (const twin of this.#adopted.values()) if (twin.node === node) this.#delete(twin);
  }

  #add(twins: Map<string, Twin>, words: Uint32Array, node: string): void {
    const earlier = twins.get(refKey(words));
    if (earlier !== undefined) this.#delete(earlier);
    const twin = { words: words.slice(), node, twins };
    twins.set(refKey(words), twin);
    this.#tracked.track(twin);
  }

  #delete(twin: Twin): void {
    twin.twins.delete(refKey(twin.words));
    this.#tracked.delete(twin);
  }

  // Replaces the slots of another node's refs. Slot 0 finds any object that has arrived here, but none created here.
  #localRefs(refs: Uint32Array): Uint32Array {
    const local = refs.slice();
    for (let at = 0; at < refs.length; at += REF_WORDS) local[at] = this.#given.get(refKey(refs, at))?.words[0] ?? 0;
    return local;
  }

  #originOf(words: Uint32Array, at: number): Origin {
    return refsOf(this.#store).originOf(refsOf(this.#store).borrowAt(words, at))!;
  }
}

function homeOf(move: Uint32Array): Origin {
  return { node: formatNode(move[5]!, move[6]!), slot: move[0]! };
}

function withoutSlot(words: Uint32Array): Uint32Array {
  return words.with(0, 0);
}
