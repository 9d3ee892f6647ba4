import { PlasmidError } from "../../../base/errors.ts";
import { ENVELOPE_FORMAT } from "../../../codec/wire/constants.ts";
import type { RefId } from "../../../native/ref-id.ts";
import { type ObjectRef, unpackRefs } from "../../../object/ref.ts";
import { inspectorOf, maintenanceOf, nodeAccessOf, refsOf } from "../../../store/access.ts";
import { forEachRef, refIn, refsHomedAt, withKnownSlots } from "../../../store/remote/remote-refs.ts";
import type { Store } from "../../../store/store.ts";
import { checkObjectsRequest, checkRefsMessage, type PackedAnswers } from "../messages.ts";
import type { MovedObjects } from "../moves/moved-objects.ts";
import type { Traffic } from "../peers/traffic.ts";
import type { ExportedObjects } from "../references/exported-objects.ts";
import type { ObjectReader } from "./object-reader.ts";
import type { ReadyNotices } from "./ready-notices.ts";

interface ObjectDeps {
  /** Opened with `openMessages`. */
  readonly store: Store;
  readonly exported: ExportedObjects;
  readonly moved: MovedObjects;
  readonly ready: ReadyNotices;
  readonly reader: ObjectReader;
  readonly traffic: Traffic;
}

/** Answers the peers that ask for objects, or report freed ones. */
export class ObjectService {
  readonly #deps: ObjectDeps;

  constructor(deps: ObjectDeps) {
    this.#deps = deps;
  }

  /** Describes objects to a peer and records its references to them. */
  async describe(peer: string, body: unknown): Promise<PackedAnswers> {
    const { store, exported, moved, ready, reader, traffic } = this.#deps;
    const { refs, at } = checkObjectsRequest(body);
    // Record the peer's references to objects created on this node. Those are the refs with a nonzero slot.
    exported.add(peer, at, withKnownSlots(refs));
    const answers = await reader.describe(refs);
    traffic.addSent(peer, answers.payload.length);
    const early: ObjectRef[] = [];
    let i = -1;
    for (const object of answers.objects) {
      i = answers.small.indexOf(-1, i + 1);
      if (object.state === "unsealed") early.push(refsOf(store).borrow(refIn(refs, i)));
      if (object.state !== "sealed") continue;
      if (nodeAccessOf(store).wasPromised(refIn(refs, i)) && !moved.isAdopted(refIn(refs, i)))
        Object.assign(object, { isResult: true });
      const contained = refsHomedAt(nodeAccessOf(store).number!, object.references);
      exported.add(peer, at, contained);
      if (object.references.length > 0) exported.announceEnd(refIn(refs, i));
      if (object.format === ENVELOPE_FORMAT) forEachRef(contained, ref => exported.announceEnd(ref));
      traffic.addSent(peer, object.payload?.length ?? 0);
    }
    if (early.length > 0) ready.add(peer, early);
    return answers;
  }

  /** Frees local copies of objects that were freed on their home node, and evicts unused copies of those that have ended. */
  free(peer: string, body: unknown): void {
    const { store } = this.#deps;
    const { refs, ended = [] } = checkRefsMessage(body);
    for (const ref of unpackRefs(refs)) {
      ref.slot = 0;
      if (refsOf(store).originOf(ref)?.node === peer) nodeAccessOf(store).free(ref);
    }
    for (const ref of unpackRefs(ended)) this.#evictIfUnused(ref);
  }

  #evictIfUnused(remote: RefId): void {
    const { store } = this.#deps;
    const ref = refsOf(store).localRef(remote);
    const info = ref && inspectorOf(store).objectInfo(ref);
    if (info?.state !== "sealed" || info.pins + info.contained + info.leases + info.handles > 0) return;
    try {
      if (!refsOf(store).originOf(ref!)?.isHere) maintenanceOf(store).evict(ref!);
    } catch (error) {
      // It has been evicted meanwhile, or will be when its space is needed.
      if (!(error instanceof PlasmidError)) throw error;
    }
  }
}
