import { InvalidArgumentError } from "../../base/errors.ts";
import { ObjectRef } from "../../object/ref.ts";
import { inspectorOf, maintenanceOf, refsOf } from "../../store/access.ts";
import type { ObjectInfo } from "../../store/admin/object-info.ts";
import type { Store } from "../../store/store.ts";
import { parseTarget } from "../../store/target.ts";
import { HttpError } from "../http/http-error.ts";
import type { Eviction } from "./housekeeping-messages.ts";
import { partsOf } from "./parts.ts";

const REFUSALS = {
  spill: "nothing holds the object now, so evicting it would remove it permanently",
  remove: "something holds the object now, so evicting it would not remove it",
};

function evictionOf({ pins, contained, leases, handles }: ObjectInfo): Eviction {
  return pins + contained + leases + handles > 0 ? "spill" : "remove";
}

/** Evicts an object with its parts. @throws HttpError if that would have another effect than `expected` */
export function evictObject(store: Store, text: string, expected: Eviction | undefined): void {
  const [inspector, maintenance] = [inspectorOf(store), maintenanceOf(store)];
  // A ref that the store parses would hold the object.
  const target = parseTarget(ObjectRef, text);
  maintenance.reap();
  const found = typeof target === "string" ? refsOf(store).lookUp(target) : target;
  // A ref from another node has another slot.
  const isSame = ({ ref }: ObjectInfo) => ObjectRef.parse(ref).equals(found!);
  const info = found && (inspector.objectInfo(found) ?? inspector.objects({}).find(isSame));
  if (info === undefined) {
    // The core reports why the object is missing.
    maintenance.evict(target);
    return;
  }
  const ref = ObjectRef.parse(info.ref);
  if (expected !== undefined && expected !== evictionOf(info))
    throw new HttpError(412, "ERR_PLASMID_MATCH", `${REFUSALS[expected]}. Nothing was changed: check it again`);
  const parts = partsOf(store, info, Infinity);
  // Without a spill directory, the core would remove an object that has only weak pins.
  using _ = expected === "spill" ? refsOf(store).tryHold(ref) : undefined;
  const evict = (each: ObjectRef, mayStay: boolean) => {
    try {
      maintenance.evict(each);
    } catch (error) {
      if (!(mayStay && error instanceof InvalidArgumentError)) throw error;
    }
  };
  // A version with few changes can be too small to spill by itself.
  evict(ref, parts.length > 0 && info.leases === 0 && inspector.spillSettings() !== undefined);
  const isRemoved = inspector.objectInfo(ref) === undefined;
  for (const part of parts.map(({ ref }) => ObjectRef.parse(ref))) {
    const left = inspector.objectInfo(part);
    // Another version may hold it, or have views of it.
    if (left?.state === "sealed" && !(isRemoved && evictionOf(left) === "spill")) evict(part, true);
  }
}
