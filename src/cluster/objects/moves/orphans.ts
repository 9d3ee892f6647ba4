import { nextTurn, now } from "../../../base/clock.ts";
import { FreedError, NotSealedError, ObjectLostError } from "../../../base/errors.ts";
import { isPart } from "../../../codec/wire/envelope.ts";
import { type EncodedValue } from "../../../object/item.ts";
import { type ObjectRef, refAt } from "../../../object/ref.ts";
import { gateOf, inspectorOf, nodeAccessOf, refsOf } from "../../../store/access.ts";
import type { NodeAccess } from "../../../store/cluster-node/node-access.ts";
import type { SlotChange } from "../../../store/cluster-node/slot-changes.ts";
import { formatNode } from "../../../store/remote/origins.ts";
import { type Store } from "../../../store/store.ts";
import { MIN_SEARCH_INTERVAL_MS } from "../../timeouts.ts";
import { REMOTE_WORDS } from "../messages.ts";
import type { Peers } from "../peers/peers.ts";
import { joinWords, refKey, wordsOfRef } from "../ref-key.ts";
import { type MovedObjects, remoteRef } from "./moved-objects.ts";
import { ObjectSearch } from "./object-search.ts";

/**
 * Finds the new homes of local refs that name a drained node, such as refs parsed after it has left. A get would find
 * them too, but until then the ref would neither keep its object nor be able to free it.
 */
export class Orphans {
  readonly #access: NodeAccess;
  readonly #peers: Peers;
  readonly #moved: MovedObjects;
  readonly #search: ObjectSearch;
  /** The refs to search for, seven words each. */
  readonly #pending = new Map<string, Uint32Array>();
  /** Drained nodes whose objects may have been reported to them too late for the hand-over. */
  readonly #departed = new Set<string>();
  readonly #freed: Uint32Array[] = [];
  #nextSearchAt = 0;

  constructor(access: NodeAccess, peers: Peers, moved: MovedObjects) {
    this.#access = access;
    this.#peers = peers;
    this.#moved = moved;
    this.#search = new ObjectSearch(peers);
  }

  onChange({ use, remote }: SlotChange): void {
    if (use === undefined || !this.#isOrphan(remote)) return;
    if (use === "freed") this.#freed.push(remote.slice());
    else this.#pending.set(refKey(remote), remote.slice());
  }

  nodeLeft(node: string): void {
    if (this.#peers.mayHaveDrained(node)) this.#departed.add(node);
  }

  /** Passes frees on, and starts a search for the pending refs unless one is running. */
  update(): void {
    for (const remote of this.#freed.splice(0)) if (this.#isOrphan(remote)) this.#moved.freeEverywhere(remote);
    if (now() >= this.#nextSearchAt && this.#pending.size + this.#departed.size > 0) void this.#run();
  }

  async #run(): Promise<void> {
    this.#nextSearchAt = Number.POSITIVE_INFINITY;
    try {
      if (this.#departed.size > 0) await this.#scan();
      await this.#searchPending();
    } catch {
      // The store is closed, or its lock is stuck. A get searches again.
    }
    this.#nextSearchAt = this.#pending.size === 0 ? 0 : now() + MIN_SEARCH_INTERVAL_MS;
  }

  async #scan(): Promise<void> {
    this.#departed.clear();
    for (const batch of this.#access.retainedRemotes()) {
      for (const remote of batch) if (this.#isOrphan(remote)) this.#pending.set(refKey(remote), remote);
      await nextTurn();
    }
  }

  async #searchPending(): Promise<void> {
    const orphans = [...this.#pending.values()].filter(remote => this.#isOrphan(remote));
    this.#pending.clear();
    const moves: Uint32Array[] = [];
    for (const [i, { home, silent }] of (await this.#search.findAll(orphans)).entries()) {
      const remote = orphans[i]!;
      if (home !== undefined) moves.push(remoteRef(remote, home));
      else if (silent.size > 0 && this.#access.pending.isPending(refAt(remote)))
        this.#pending.set(refKey(remote), remote);
    }
    await this.#moved.follow(joinWords(moves, REMOTE_WORDS));
  }

  #isOrphan(remote: Uint32Array): boolean {
    const home = formatNode(remote[5]!, remote[6]!);
    return !this.#peers.isAlive(home) && this.#peers.mayHaveDrained(home);
  }
}

/**
 * Makes this node the home of the parts that it has copied from a node that is gone. A version that was derived here
 * needs them, and a full store would drop mere copies. `store` must have been opened with `openMessages`.
 */
export async function adoptParts(store: Store, gone: string): Promise<void> {
  const access = nodeAccessOf(store);
  const adopt = (remote: Uint32Array) => {
    const ref = refsOf(store).localRef(access.refs.borrowAt(remote));
    if (ref !== undefined && isUsedPart(store, ref)) access.rehome(wordsOfRef(ref));
  };
  for (const batch of access.retainedRemotes()) {
    for (const remote of batch) if (formatNode(remote[5]!, remote[6]!) === gone) gateOf(store).run(() => adopt(remote));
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
