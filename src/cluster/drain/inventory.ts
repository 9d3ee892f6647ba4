import { TimeSlice } from "../../base/async/time-slice.ts";
import type { RefId } from "../../native/ref-id.ts";
import { ObjectRef, parsedOriginOf, weakCopyOf } from "../../object/ref.ts";
import { inspectorOf, nodeAccessOf, pendingOf, refsOf } from "../../store/access.ts";
import { type RefList, type RemoteRef, refCount, refIn, refKey, remoteRef } from "../../store/remote/remote-refs.ts";
import type { NodeService } from "../node-service.ts";
import { isKeeper } from "../objects/names/name-keepers.ts";
import { DRAIN_SLICE_MS } from "../timeouts.ts";

/** A local object that must outlive this node. */
export interface Item {
  readonly key: string;
  /** Does not retain the object. */
  readonly ref: ObjectRef;
  /** Heap space that the object needs. */
  readonly bytes: number;
  readonly isContainer: boolean;
  /** How long it must stay pinned: 0, milliseconds, or Infinity. */
  readonly pinMs: number;
  /** Its published names. */
  readonly names: string[];
  /** Whether another node still expects to fetch it from here. */
  isNeeded: boolean;
}

/** What a draining node has to hand over, at one point in time. */
export class Inventory {
  readonly items = new Map<string, Item>();
  /** Objects that others expect here, but whose home is a third node. */
  readonly forwarded: RemoteRef[] = [];
  /** Objects that others expect here, but that this node no longer has. They may have been handed over earlier. */
  readonly absent: RefId[] = [];
  /** Published names of objects on other nodes. */
  readonly foreignNames: { name: string; text: string }[] = [];
  /** Objects that must be handed over but are still to be created. */
  readonly unsealed = new Set<string>();
  /** Objects whose only pin is that of a local name. */
  readonly named: string[] = [];
  /** The number of channels and counters. Unlike locks and limits, they hold data. */
  structureCount = 0;
  readonly #node: NodeService;

  constructor(node: NodeService) {
    this.#node = node;
  }

  /** Lists the objects in `needs`, the pinned objects, and those with published names. */
  static async take(node: NodeService, needs: readonly RefList[]): Promise<Inventory> {
    const { messages: store, names: published } = node;
    const inventory = new Inventory(node);
    const slice = new TimeSlice(DRAIN_SLICE_MS);
    for (const refs of needs) {
      for (let i = 0; i < refCount(refs); i++) {
        inventory.addNeeded(refIn(refs, i));
        if (slice.isOver()) await slice.yield();
      }
    }
    for (const [name, text] of [...published.texts]) {
      const ref = ObjectRef.parse(text);
      const item = inventory.#addLocal(ref);
      if (item !== undefined) item.names.push(name);
      else if (parsedOriginOf(ref)?.node !== node.number) inventory.foreignNames.push({ name, text });
    }
    for (const { ref: text, name, pins, pinned, structure } of store.objects()) {
      if (slice.isOver()) await slice.yield();
      if (structure?.kind === "channel" || structure?.kind === "counter") inventory.structureCount++;
      if (pins === 0 || structure !== undefined) continue;
      const ref = ObjectRef.parse(text);
      if (node.exported.neededBy(ref).length > 0) inventory.addNeeded(ref);
      else if (pins > Number(pinned.byName)) inventory.#addLocal(ref);
      else if (!isKeeper(name)) inventory.named.push(refKey(ref));
    }
    return inventory;
  }

  /** Adds an object that another node needs. The slot of `ref` may be wrong. */
  addNeeded(ref: RefId): void {
    const { messages: store, peers } = this.#node;
    const origin = refsOf(store).originOf(ref)!;
    if (!origin.isHere && peers.isAlive(origin.node)) return void this.forwarded.push(remoteRef(ref, origin));
    // The object's home is gone, so the copy here may be the last one.
    if (!origin.isHere) nodeAccessOf(store).rehome(ref);
    const item = this.#addLocal(ref);
    if (item !== undefined) item.isNeeded = true;
    else if (!this.unsealed.has(refKey(ref))) this.absent.push(ref);
  }

  // Returns undefined unless this node is the object's home and has it.
  #addLocal(given: RefId): Item | undefined {
    const { messages: store } = this.#node;
    const key = refKey(given);
    const { isHere, slot } = refsOf(store).originOf(given)!;
    if (!isHere || this.items.has(key)) return this.items.get(key);
    if (pendingOf(store).isPending(given)) return void this.unsealed.add(key);
    const ref = refsOf(store).borrow(weakCopyOf(given, null, slot));
    const info = inspectorOf(store).objectInfo(ref);
    if (info?.state !== "sealed" && info?.state !== "spilled") return undefined;
    const pinMs = info.pinned.permanent ? Number.POSITIVE_INFINITY : nodeAccessOf(store).exports.timeLeft(ref);
    const bytes = Math.max(info.bytes, info.extent);
    const item = { key, ref, bytes, isContainer: info.references > 0, pinMs, names: [], isNeeded: false };
    this.items.set(key, item);
    return item;
  }
}
