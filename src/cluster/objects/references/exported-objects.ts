import { ObjectLostError } from "../../../base/errors.ts";
import { Code } from "../../../native/code.ts";
import type { RefId } from "../../../native/ref-id.ts";
import { type ObjectRef, unpackRefs, weakCopyOf } from "../../../object/ref.ts";
import { type GatedStore, gateOf, nodeAccessOf, refsOf } from "../../../store/access.ts";
import { forEachRef, type RefList, refKey, toRefList } from "../../../store/remote/remote-refs.ts";
import type { Store } from "../../../store/store.ts";
import type { ReferencesRequest } from "../messages.ts";
import { TrackedObjects } from "./tracked-objects.ts";

/** Records that a peer references or caches a local object. */
interface Interest {
  readonly node: string;
  /** Sequence number of the peer's request that reported this interest. */
  readonly at: number;
  /** True if the peer needs the object. False if it only caches a copy and wants to know when the object is freed. */
  readonly keeps: boolean;
}

interface Exported {
  readonly key: string;
  readonly ref: ObjectRef;
  /** One entry per peer. This is an array because creating a Map per object would take longer than the fetch. */
  interests: readonly Interest[];
  /** Whether the store reports the object's removal. */
  isTracked: boolean;
  isPinned: boolean;
  /** Whether it was sealed when it was last seen in the store. */
  isSealed: boolean;
  /** Whether it is a container, or an object that a version of a collection contains. */
  announcesEnd?: true;
}

/** Tracks the local objects that peers know about. An object that peers need has one pin for all of them. */
export class ExportedObjects {
  readonly #store: GatedStore;
  readonly #objects = new Map<string, Exported>();
  readonly #byNode = new Map<string, Set<Exported>>();
  readonly tracked: TrackedObjects<Exported>;
  /** Objects that a previous server pinned. They stay pinned until the peers have had time to report their refs. */
  readonly #inherited = new Set<Exported>();
  readonly #retained = new Set<Exported>();
  /** Objects whose pins in the store may not match their interests yet. */
  readonly #unsynced = new Set<Exported>();
  readonly #restoring = new Set<string>();
  /** For `takeEnded`. */
  readonly #ended = new Map<string, RefId[]>();
  /** For each peer, the sequence number of its last full list of references. Older requests are obsolete. */
  readonly #fullListAt = new Map<string, number>();
  #pinned = 0;

  constructor(store: GatedStore) {
    this.#store = store;
    this.tracked = new TrackedObjects(store);
  }

  get size(): number {
    return this.#objects.size;
  }

  /** Number of objects that peers need. */
  get needed(): number {
    const unshared = [...this.#retained].filter(
      ({ isPinned, interests }) => isPinned && !interests.some(each => each.keeps),
    );
    return this.#pinned - unshared.length;
  }

  /** Returns the peers on whose behalf this object is pinned. */
  neededBy(ref: ObjectRef): string[] {
    const object = this.#objects.get(refKey(ref));
    return object?.isPinned ? object.interests.flatMap(({ node, keeps }) => (keeps ? [node] : [])) : [];
  }

  /** Number of objects that each peer references or caches. */
  counts(): Map<string, number> {
    return new Map(this.#byNode.entries().map(([node, { size }]) => [node, size]));
  }

  /** Records that a peer needs the objects in `refs` or, if `keeps` is false, only caches them. Skips lost objects. */
  add(node: string, at: number, refs: RefList, keeps = true): void {
    const alone = [{ node, at, keeps }];
    forEachRef(refs, ref => {
      const key = refKey(ref);
      const known = this.#objects.get(key);
      if (((known && interestOf(known, node))?.at ?? this.#fullListAt.get(node) ?? -1) > at) return;
      const object = known ?? this.#create(key, weakCopyOf(ref));
      object.interests = object.interests.length === 0 ? alone : [...withoutNode(object, node), ...alone];
      this.#byNode.getOrInsertComputed(node, () => new Set()).add(object);
      this.#unsynced.add(object);
    });
    this.#syncPins();
  }

  /** Applies a peer's changes. Requests can arrive out of order, so an older one must never undo a newer one. */
  apply(node: string, { at, whole, add, cache, drop, free }: ReferencesRequest): void {
    this.add(node, at, add);
    this.add(node, at, cache, false);
    if (whole && at > (this.#fullListAt.get(node) ?? -1)) {
      this.#fullListAt.set(node, at);
      // Drop the objects that are not in the list. Listed ones now have this request's number or a later one.
      for (const object of this.#byNode.get(node) ?? []) this.#drop(object, node, at - 1);
    }
    forEachRef(drop, ref => this.#drop(this.#objects.get(refKey(ref)), node, at));
    for (const ref of unpackRefs(free)) nodeAccessOf(this.#store).free(ref);
    this.#syncPins();
  }

  /** Makes `takeEnded` report this object, if it is exported. */
  announceEnd(ref: RefId): void {
    const object = this.#objects.get(refKey(ref));
    if (object !== undefined) object.announcesEnd = true;
  }

  /**
   * Returns the containers and the parts of collections that `takeFreed` found removed, grouped by the peers to notify.
   * Those should evict their copies too, because even an unused copy of a container keeps its contents pinned.
   */
  takeEnded(): Map<string, RefList> {
    const ended = packed(this.#ended);
    this.#ended.clear();
    return ended;
  }

  /** Pins local objects until the next server of this store has learned which of them the peers need. */
  pinForNextServer(refs: readonly ObjectRef[]): void {
    gateOf(this.#store).run(store => {
      for (const ref of refs) nodeAccessOf(store).track(ref, true);
    });
  }

  /** Pins a local object for lineage, until `release`. Unlike a ref, the pin passes to the next server, even after a kill. */
  retain(ref: ObjectRef): void {
    const key = refKey(ref);
    const object = this.#objects.get(key) ?? this.#create(key, weakCopyOf(ref));
    this.#retained.add(object);
    this.#unsynced.add(object);
    this.#syncPins();
  }

  release(ref: ObjectRef): void {
    const object = this.#objects.get(refKey(ref));
    if (object === undefined || !this.#retained.delete(object)) return;
    this.#unsynced.add(object);
    this.#syncPins();
  }

  /** Takes over the pin that a previous server left on an object. */
  inherit(ref: ObjectRef): void {
    const key = refKey(ref);
    if (this.#objects.has(key)) return void this.#inherited.add(this.#objects.get(key)!);
    const object = this.#create(key, ref);
    object.isTracked = true;
    this.tracked.add(object);
    this.#setPinned(object, true);
    this.#inherited.add(object);
  }

  /** Whether a peer has sent the full list of its refs to this server. */
  hasFullList(node: string): boolean {
    return this.#fullListAt.has(node);
  }

  /** Unpins the inherited objects that no peer has reported. */
  releaseInherited(): void {
    for (const object of this.#inherited) this.#unsynced.add(object);
    this.#inherited.clear();
    this.#syncPins();
  }

  /**
   * Wraps the restore of a spilled object. If its file is damaged, the object disappears despite its pin. `takeFreed`
   * must not report that as a free: readers would get the wrong error, and peers would free their intact copies.
   */
  async restoring(ref: ObjectRef, restore: () => Promise<unknown>): Promise<void> {
    const key = refKey(ref);
    this.#restoring.add(key);
    try {
      await restore();
    } catch (error) {
      const object = this.#objects.get(key);
      if (error instanceof ObjectLostError && object !== undefined) this.#remove(object);
      throw error;
    } finally {
      this.#restoring.delete(key);
    }
  }

  /** Drops all references of a peer that is gone. */
  forget(node: string): void {
    this.#fullListAt.delete(node);
    for (const object of this.#byNode.get(node) ?? []) this.#drop(object, node, Number.POSITIVE_INFINITY);
    this.#syncPins();
  }

  /** Forgets the objects that are gone. Returns the freed ones, grouped by the peers to notify. */
  takeFreed(store: Store): Map<string, RefList> {
    const freed = new Map<string, RefId[]>();
    for (const [object, state] of this.tracked.takeChanged(store)) {
      if (state === Code.LOST && this.#restoring.has(object.key)) {
        // The object is being restored from disk, and that may have failed. Decide once it is over.
        this.tracked.recheck(object);
      } else if (state === Code.FREED || state === Code.LOST) {
        // Notify peers only of a free: any other removal leaves their copies valid. The store remembers only
        // recent frees, but it never removes a pinned object, so one that is missing must have been freed. This applies
        // only to sealed objects: a pending one is lost with its producer, pinned or not.
        const wasFreed = state === Code.FREED || (object.isPinned && object.isSealed);
        const notices = wasFreed ? freed : object.announcesEnd && this.#ended;
        if (notices) for (const { node } of object.interests) notices.getOrInsert(node, []).push(object.ref);
        this.#remove(object);
      } else {
        // The object may have been lost and promised again, which gives it a new entry without a pin.
        object.isSealed = state === 0;
        this.#untrack(object);
        this.#unsynced.add(object);
      }
    }
    this.#syncPins();
    return packed(freed);
  }

  #syncPins(): void {
    gateOf(this.#store).run(store => {
      const unsealed = [...this.#unsynced].filter(({ isSealed }) => !isSealed);
      const states = nodeAccessOf(store).states(unsealed.map(({ ref }) => ref));
      for (const [i, object] of unsealed.entries()) object.isSealed = states[i] === 0;
      for (const object of this.#unsynced) {
        const isNeeded = this.#inherited.has(object) || this.#retained.has(object) || isNeededByPeer(store, object);
        if (!object.isTracked || isNeeded !== object.isPinned) this.#pin(store, object, isNeeded);
        if (object.interests.length === 0 && !isNeeded) this.#remove(object);
        this.#unsynced.delete(object);
      }
    });
  }

  #pin(store: Store, object: Exported, isNeeded: boolean): void {
    const slot = nodeAccessOf(store).track(object.ref, isNeeded);
    if (slot === undefined) return void this.tracked.recheck(object);
    this.#setPinned(object, isNeeded);
    if (object.isTracked) return;
    object.isTracked = true;
    object.ref.slot = slot;
    this.tracked.add(object);
  }

  #untrack(object: Exported): void {
    this.tracked.delete(object);
    object.isTracked = false;
  }

  #setPinned(object: Exported, isPinned: boolean): void {
    this.#pinned += Number(isPinned) - Number(object.isPinned);
    object.isPinned = isPinned;
  }

  #create(key: string, ref: ObjectRef): Exported {
    const object = { key, ref, interests: [], isTracked: false, isPinned: false, isSealed: false };
    this.#objects.set(key, object);
    return object;
  }

  #drop(object: Exported | undefined, node: string, at: number): void {
    const interest = object && interestOf(object, node);
    if (object === undefined || interest === undefined || interest.at > at) return;
    object.interests = withoutNode(object, node);
    this.#unlist(object, node);
    this.#unsynced.add(object);
  }

  #unlist(object: Exported, node: string): void {
    const objects = this.#byNode.get(node)!;
    objects.delete(object);
    if (objects.size === 0) this.#byNode.delete(node);
  }

  #remove(object: Exported): void {
    for (const { node } of object.interests) this.#unlist(object, node);
    this.#setPinned(object, false);
    this.#objects.delete(object.key);
    this.#untrack(object);
    this.#inherited.delete(object);
    this.#retained.delete(object);
    this.#unsynced.delete(object);
  }
}

// An object's home doesn't count. After a recomputation, two nodes can each regard the other as the home, and their
// pins would retain each other forever.
function isNeededByPeer(store: Store, { ref, interests }: Exported): boolean {
  if (!interests.some(({ keeps }) => keeps)) return false;
  const home = refsOf(store).originOf(ref)?.node;
  return interests.some(({ node, keeps }) => keeps && node !== home);
}

function packed(lists: ReadonlyMap<string, RefId[]>): Map<string, RefList> {
  return new Map([...lists].map(([node, list]) => [node, toRefList(list)]));
}

function interestOf({ interests }: Exported, node: string): Interest | undefined {
  return interests.find(interest => interest.node === node);
}

function withoutNode({ interests }: Exported, node: string): Interest[] {
  return interests.filter(interest => interest.node !== node);
}
