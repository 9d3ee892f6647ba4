import { backoffDelay } from "../../../base/async/backoff.ts";
import { Code } from "../../../native/code.ts";
import type { RefId } from "../../../native/ref-id.ts";
import { type ObjectRef, weakCopyOf } from "../../../object/ref.ts";
import { now } from "../../../runtime/time/clock.ts";
import { type GatedStore, nodeAccessOf } from "../../../store/access.ts";
import type { RemoteUse, SlotChange } from "../../../store/cluster-node/slot-changes.ts";
import { forEachRef, type RefList, type RemoteRef, refKey, toRefList } from "../../../store/remote/remote-refs.ts";
import type { Store } from "../../../store/store.ts";
import { REFERENCE_BACKOFF_MS, REFERENCE_UPDATE_TIMEOUT_MS } from "../../timeouts.ts";
import type { ReferencesRequest } from "../messages.ts";
import type { Peers } from "../peers/peers.ts";

const NONE = new Uint32Array(0);

/** A remote object that is in the local store, or that its home node believes to be. */
interface Held {
  readonly home: Home;
  readonly key: string;
  /** The slot in this ref is the object's slot on its home node, not the local one. */
  readonly ref: ObjectRef;
  /** The object's slot in the local store and its use there, as of the last changes read. */
  slot: number;
  use: RemoteUse | undefined;
  /** The number of containers of the object that are being added to the store. */
  arriving: number;
  /** The use that the home node has recorded. "unknown" if that depends on the order in which two requests arrived. */
  reported: RemoteUse | "unknown" | undefined;
  /** Sequence number of the last fetch that involved the object. An update with a lower number must not release it. */
  at: number;
}

/** The objects of one other node, and the state of the updates to that node. */
interface Home {
  readonly node: string;
  readonly refs: Map<string, Held>;
  /** The refs whose use may differ from what was reported. */
  readonly changed: Set<Held>;
  /** The objects that were freed here, until the node has acknowledged that. */
  readonly frees: Map<string, ObjectRef>;
  /** Whether the next update must list all refs instead of only the changes. */
  needsFullList: boolean;
  /** Sequence number of the last update that may have released refs. */
  releasedAt: number;
  /** A request is in flight. */
  isBusy: boolean;
  /** The earliest time of the next attempt after a failure. */
  retryAt: number;
  /** Consecutive failed updates. */
  failures: number;
}

/** Reports to other nodes which of their objects this node needs, and which it only caches. */
export class HeldReferences {
  readonly #store: GatedStore;
  readonly #peers: Peers;
  readonly #node: string | undefined;
  readonly #homes = new Map<string, Home>();
  readonly #bySlot = new Map<number, Held>();
  #requests: number;

  constructor(store: GatedStore, peers: Peers) {
    const access = nodeAccessOf(store);
    this.#store = store;
    this.#peers = peers;
    this.#node = access.number;
    // Start at the uptime in µs, which exceeds the sequence numbers that any previous server of this store used.
    this.#requests = Math.round(access.uptimeMs() * 1000);
  }

  /** Returns the next request sequence number, which lets peers order this node's requests. */
  next(): number {
    return ++this.#requests;
  }

  /** Records that request number `at` has reported `refs` to their home node. */
  markReported(node: string, at: number, refs: RefList): void {
    const home = this.#homeOf(node);
    forEachRef(refs, ref => {
      const held = this.#heldOf(home, ref);
      held.reported = at > home.releasedAt ? "kept" : "unknown";
      held.at = Math.max(held.at, at);
      home.changed.add(held);
    });
  }

  /**
   * Runs `work`, which adds `remotes` to the store. Their home nodes are notified first. An unreachable node is
   * notified later; until then, the object that contains the refs keeps them alive.
   */
  async during<R>(remotes: readonly RemoteRef[], work: () => Promise<R>): Promise<R> {
    if (remotes.length === 0) return await work();
    const arriving = remotes
      .filter(({ node }) => node !== this.#node)
      .map(ref => this.#heldOf(this.#homeOf(ref.node), ref));
    for (const held of arriving) held.arriving++;
    try {
      await this.#announce(arriving.filter(({ reported }) => reported !== "kept"));
      return await work();
    } finally {
      const at = this.next();
      for (const held of arriving) {
        held.arriving--;
        held.at = at;
        held.home.changed.add(held);
      }
    }
  }

  /** Tells the homes of remote objects at once that this node needs them. An unreachable home is told later. */
  reportNeeded(store: Store, refs: readonly ObjectRef[]): Promise<void> {
    return this.during(nodeAccessOf(store).remoteRefsOf(refs), async () => undefined);
  }

  /** Whether an object's home has recorded that this node needs it. */
  isReported(remote: RemoteRef): boolean {
    return this.#homes.get(remote.node)?.refs.get(refKey(remote))?.reported === "kept";
  }

  /** Makes the next update to `node` list all references, because it may have lost its state or missed a request. */
  reset(node: string): void {
    this.#homeOf(node).needsFullList = true;
  }

  /** Forgets which refs were reported to a node. Call it when that node is permanently gone. */
  forget(node: string): void {
    const home = this.#homes.get(node);
    if (home === undefined) return;
    home.needsFullList = true;
    for (const held of home.refs.values()) {
      held.reported = undefined;
      this.#forgetIfUnused(held);
    }
  }

  onChange({ slot, use, remote }: SlotChange): void {
    const before = this.#bySlot.get(slot);
    const isForeign = use !== undefined && remote.node !== this.#node;
    const held = isForeign ? this.#heldOf(this.#homeOf(remote.node), remote) : undefined;
    // The slot's previous object is gone, unless it has already been seen in another slot.
    if (before !== undefined && before !== held && before.slot === slot) {
      before.use = undefined;
      before.home.changed.add(before);
      this.#forgetIfUnused(before);
    }
    if (held === undefined) return void this.#bySlot.delete(slot);
    this.#bySlot.set(slot, held);
    held.slot = slot;
    if (use === "freed" && held.use !== use) held.home.frees.set(held.key, held.ref);
    held.use = use;
    if (held.ref.slot !== remote.slot) {
      // The home node has created the object again, and knows nothing of refs to the earlier one.
      held.ref.slot = remote.slot;
      held.reported &&= "unknown";
    }
    if (use !== held.reported) held.home.changed.add(held);
  }

  /**
   * Tells each node which refs to its objects were added or dropped here. Does not wait for the replies. `at` is a
   * sequence number that was taken before the store's changes were read.
   */
  update(store: Store, at: number): void {
    for (const home of this.#homes.values()) {
      if (home.isBusy || (home.changed.size + home.frees.size === 0 && !home.needsFullList) || now() < home.retryAt)
        continue;
      if (this.#peers.isAlive(home.node)) this.#updateHome(store, home, at);
      else if (home.frees.size > 0 && this.#peers.isGone(home.node, 0)) this.#endFrees(home, [...home.frees]);
      // This is safe, because a node that joins again gets a full list.
      else if (home.refs.size + home.frees.size === 0) this.#homes.delete(home.node);
    }
  }

  #updateHome(store: Store, home: Home, at: number): void {
    const whole = home.needsFullList;
    const lists: Record<RemoteUse | "dropped", Held[]> = { kept: [], cached: [], freed: [], dropped: [] };
    const gone: Held[] = [];
    for (const held of whole ? home.refs.values() : home.changed) {
      const use = held.arriving > 0 || held.at > at ? "kept" : held.use;
      if (use === undefined) gone.push(held);
      else if (whole || use !== held.reported) lists[use].push(held);
    }
    // A freed object leaves its slot once no ref to it remains, so look up which of these were freed.
    const states = nodeAccessOf(store).states(gone.map(({ ref }) => ref));
    for (const [i, held] of gone.entries())
      if (held.reported !== "freed") lists[states[i] === Code.FREED ? "freed" : "dropped"].push(held);
    // Record releases before sending, so that no code relies on a reference that the peer is about to release.
    for (const use of ["cached", "freed"] as const) for (const held of lists[use]) held.reported = use;
    for (const { key, ref } of lists.freed) home.frees.set(key, ref);
    for (const { key } of gone) home.refs.delete(key);
    for (const held of home.changed) if (held.at < at) home.changed.delete(held);
    home.needsFullList = false;
    const releases = whole || lists.cached.length + home.frees.size + lists.dropped.length > 0;
    if (releases) home.releasedAt = at;
    if (releases || lists.kept.length > 0) void this.#sendUpdate(home, at, whole, lists);
  }

  async #sendUpdate(
    home: Home,
    at: number,
    whole: boolean,
    { kept, cached, dropped }: Record<RemoteUse | "dropped", Held[]>,
  ): Promise<void> {
    home.isBusy = true;
    try {
      const frees = [...home.frees];
      const free = toRefList(frees.map(([, ref]) => ref));
      await this.#send(home.node, at, { whole, add: listOf(kept), cache: listOf(cached), free, drop: listOf(dropped) });
      this.#endFrees(home, frees);
      for (const { ref } of kept) {
        const held = this.#heldOf(home, ref);
        held.reported = "kept";
        if (held.use !== "kept") home.changed.add(held);
      }
      home.failures = 0;
    } catch {
      // The request may not have arrived, so send a full list next.
      home.needsFullList = true;
      home.retryAt = now() + backoffDelay(REFERENCE_BACKOFF_MS, home.failures++);
    } finally {
      home.isBusy = false;
    }
  }

  #endFrees(home: Home, frees: readonly [key: string, ref: ObjectRef][]): void {
    for (const [key, ref] of frees) {
      home.frees.delete(key);
      if (!this.#store.closed) nodeAccessOf(this.#store).confirmFree(ref);
    }
  }

  async #announce(added: readonly Held[]): Promise<void> {
    const requests = [...Map.groupBy(added, ({ home }) => home.node)].map(async ([node, list]) => {
      const refs = listOf(list);
      const at = this.next();
      try {
        await this.#send(node, at, { add: refs });
        this.markReported(node, at, refs);
      } catch {
        this.reset(node);
      }
    });
    await Promise.all(requests);
  }

  async #send(node: string, at: number, changes: Partial<ReferencesRequest>): Promise<void> {
    const request: ReferencesRequest = { at, whole: false, add: NONE, cache: NONE, drop: NONE, free: NONE, ...changes };
    await this.#peers.send(node, "/v1/cluster/references", request, { timeoutMs: REFERENCE_UPDATE_TIMEOUT_MS });
  }

  // Records are normally removed when an update is sent to their home. A node that is gone or never existed gets no
  // updates, so its records would leak.
  #forgetIfUnused(held: Held): void {
    const { home } = held;
    if (held.use !== undefined || held.reported !== undefined || held.arriving > 0) return;
    if (this.#peers.isAlive(home.node)) return;
    home.refs.delete(held.key);
    home.changed.delete(held);
  }

  #heldOf(home: Home, ref: RefId): Held {
    return home.refs.getOrInsertComputed(refKey(ref), key => {
      return { home, key, ref: weakCopyOf(ref), slot: 0, use: undefined, arriving: 0, reported: undefined, at: 0 };
    });
  }

  #homeOf(node: string): Home {
    // A previous server of this store may have reported other refs, so start with a full list.
    return this.#homes.getOrInsertComputed(node, () => ({
      node,
      refs: new Map(),
      changed: new Set(),
      frees: new Map(),
      needsFullList: true,
      releasedAt: 0,
      isBusy: false,
      retryAt: 0,
      failures: 0,
    }));
  }
}

function listOf(helds: readonly Held[]): RefList {
  return toRefList(helds.map(({ ref }) => ref));
}
