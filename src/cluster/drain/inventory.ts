import { TimeSlice } from "../../base/time-slice.ts";
import { ObjectRef, parsedOriginOf } from "../../object/ref.ts";
import { inspectorOf, nodeAccessOf, pendingOf, refsOf } from "../../store/access.ts";
import { REF_WORDS } from "../objects/messages.ts";
import { remoteRef } from "../objects/moves/moved-objects.ts";
import { isKeeper } from "../objects/names/name-keepers.ts";
import { refKey, wordsOfRef } from "../objects/ref-key.ts";
import { DRAIN_SLICE_MS } from "../timeouts.ts";
import type { NodeParts } from "./parts.ts";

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
  /** Whether another node still counts on this node for it. */
  isNeeded: boolean;
}

/** What a draining node has to hand over, at one point in time. */
export class Inventory {
  readonly items = new Map<string, Item>();
  /** Objects that others expect here although they are on a third node, as refs that name that node. */
  readonly forwarded: Uint32Array[] = [];
  /** Objects that others expect here, but that this node no longer has. They may have been handed over earlier. */
  readonly absent: Uint32Array[] = [];
  /** Published names of objects on other nodes. */
  readonly foreignNames: { name: string; text: string }[] = [];
  /** The nodes for which objects are pinned. */
  readonly dependents = new Set<string>();
  /** Objects that must be handed over but are still to be created. */
  readonly unsealed = new Set<string>();
  /** Objects whose only pin is that of a local name. */
  readonly named: string[] = [];
  /** The number of channels and counters. Unlike locks and limits, they hold data. */
  structureCount = 0;
  readonly #node: NodeParts;

  constructor(node: NodeParts) {
    this.#node = node;
  }

  /** Lists the objects in `needs` (five words each), the pinned objects, and those with published names. */
  static async take(node: NodeParts, needs: readonly Uint32Array[]): Promise<Inventory> {
    const { messages: store, names: published } = node;
    const inventory = new Inventory(node);
    const slice = new TimeSlice(DRAIN_SLICE_MS);
    for (const refs of needs) {
      for (let at = 0; at < refs.length; at += REF_WORDS) {
        inventory.addNeeded(refs.subarray(at, at + REF_WORDS));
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
      const dependents = node.exported.neededBy(ref);
      for (const peer of dependents) inventory.dependents.add(peer);
      if (dependents.length > 0) inventory.addNeeded(wordsOfRef(ref));
      else if (pins > Number(pinned.byName)) inventory.#addLocal(ref);
      else if (!isKeeper(name)) inventory.named.push(refKey(wordsOfRef(ref)));
    }
    return inventory;
  }

  /** Adds an object that another node needs. `words` holds its id, and a slot that may be wrong. */
  addNeeded(words: Uint32Array): void {
    const { messages: store, peers } = this.#node;
    const access = nodeAccessOf(store);
    const ref = access.refs.borrowAt(words);
    const origin = refsOf(store).originOf(ref)!;
    if (!origin.isHere && peers.isAlive(origin.node)) return void this.forwarded.push(remoteRef(words, origin));
    // The object's home is gone, so the copy here may be the last one.
    if (!origin.isHere) access.rehome(words);
    const item = this.#addLocal(ref);
    if (item !== undefined) item.isNeeded = true;
    else if (!this.unsealed.has(refKey(words))) this.absent.push(words);
  }

  // Returns undefined unless this node is the object's home and has it.
  #addLocal(given: ObjectRef): Item | undefined {
    const { messages: store } = this.#node;
    const words = wordsOfRef(given);
    const key = refKey(words);
    const { isHere, slot } = refsOf(store).originOf(given)!;
    if (!isHere || this.items.has(key)) return this.items.get(key);
    if (pendingOf(store).isPending(given)) return void this.unsealed.add(key);
    const ref = refsOf(store).borrowAt(words.with(0, slot));
    const info = inspectorOf(store).objectInfo(ref);
    if (info?.state !== "sealed" && info?.state !== "spilled") return undefined;
    const pinMs = info.pinned.forGood ? Number.POSITIVE_INFINITY : nodeAccessOf(store).exports.timeLeft(ref);
    const bytes = Math.max(info.bytes, info.extent);
    const item = { key, ref, bytes, isContainer: info.references > 0, pinMs, names: [], isNeeded: false };
    this.items.set(key, item);
    return item;
  }
}
