import { PlasmidError } from "../../../base/errors.ts";
import { ENVELOPE_FORMAT } from "../../../codec/wire/constants.ts";
import { ObjectRef } from "../../../object/ref.ts";
import { gateOf, inspectorOf, maintenanceOf, nodeAccessOf, refsOf } from "../../../store/access.ts";
import type { Store } from "../../../store/store.ts";
import { checkObjectsRequest, checkRefsMessage, type PackedAnswers, REF_WORDS, refsHomedAt } from "../messages.ts";
import type { Traffic } from "../peers/traffic.ts";
import type { ExportedObjects } from "../references/exported-objects.ts";
import type { ObjectReader } from "./object-reader.ts";
import type { ReadyNotices } from "./ready-notices.ts";

interface ObjectParts {
  /** Opened with `openMessages`. */
  readonly store: Store;
  readonly exported: ExportedObjects;
  readonly ready: ReadyNotices;
  readonly reader: ObjectReader;
  readonly traffic: Traffic;
}

/** Handles the messages of other nodes about objects. */
export class ObjectService {
  readonly #parts: ObjectParts;

  constructor(parts: ObjectParts) {
    this.#parts = parts;
  }

  /** Describes objects to a peer and records its references to them. */
  async describe(peer: string, body: unknown): Promise<PackedAnswers> {
    const { store, exported, ready, reader, traffic } = this.#parts;
    const { refs, at, format = 1 } = checkObjectsRequest(body);
    // Record the peer's references to objects created on this node. Those are the refs with a nonzero slot.
    const own = ownRefs(refs);
    exported.add(peer, at, own);
    const answers = await reader.describe(refs, format);
    traffic.addSent(peer, answers.payload.length);
    const early: Uint32Array[] = [];
    let i = -1;
    for (const object of answers.objects) {
      i = answers.small.indexOf(-1, i + 1);
      if (object.state === "unsealed") early.push(refs.subarray(i * REF_WORDS, (i + 1) * REF_WORDS));
      if (object.state !== "sealed") continue;
      const contained = refsHomedAt(nodeAccessOf(store).number!, object.references);
      exported.add(peer, at, contained);
      if (object.format === ENVELOPE_FORMAT && object.references.length > 0) {
        exported.markVersions(refs.subarray(i * REF_WORDS, (i + 1) * REF_WORDS));
        exported.markVersions(contained);
      }
      traffic.addSent(peer, object.payload?.length ?? 0);
    }
    // While the lock is stuck, sealed objects are reported as unsealed too.
    if (early.length > 0) gateOf(store).run(() => ready.add(peer, early));
    return answers;
  }

  /** Frees local copies of objects that were freed on their home node, and evicts unused ones of ended versions. */
  free(peer: string, body: unknown): void {
    const { store } = this.#parts;
    const { refs, ended = [] } = checkRefsMessage(body);
    const access = nodeAccessOf(store);
    for (let at = 0; at < refs.length; at += REF_WORDS) {
      const words = refs.slice(at, at + REF_WORDS);
      words[0] = 0;
      if (refsOf(store).originOf(access.refs.borrowAt(words))?.node === peer) access.free(words);
    }
    for (let at = 0; at < ended.length; at += REF_WORDS) this.#evictIfUnused(access.refs.borrowAt(ended, at));
  }

  #evictIfUnused(remote: ObjectRef): void {
    const { store } = this.#parts;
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

function ownRefs(refs: Uint32Array): Uint32Array {
  const isOwn = (_: number, at: number) => refs[at - (at % REF_WORDS)] !== 0;
  return refs.every(isOwn) ? refs : refs.filter(isOwn);
}
