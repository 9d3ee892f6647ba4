/** The parts of updated collections: unnamed objects that their versions share. */

import { attempt } from "../../base/attempt.ts";
import { partRefsOf } from "../../copy/stored-parts.ts";
import { ObjectRow } from "../../native/layout.ts";
import type { EncodedValue } from "../../object/item.ts";
import { ObjectRef } from "../../object/ref.ts";
import { inspectorOf } from "../../store/access.ts";
import type { ObjectInfo } from "../../store/admin/object-info.ts";
import type { Store } from "../../store/store.ts";
import { limitDiskReads } from "../preview/preview.ts";

/** Like `Inspector.partsOf`, but also for a small object on disk, which stays there. */
export function partsOf(store: Store, info: ObjectInfo, maxRefs?: number): ObjectInfo[] {
  const inspector = inspectorOf(store);
  if (info.state !== "spilled" || info.references === 0) return inspector.partsOf(info, maxRefs);
  using ref = ObjectRef.parse(info.ref);
  if (limitDiskReads(store, false)(ref)) return [];
  using lease = attempt(() => store.lease(ref));
  const parts = lease === undefined ? [] : [...partRefsOf(lease.value as EncodedValue).values()];
  return parts.flatMap(part => inspector.objectInfo(part) ?? []);
}

/** Only of pinned collections: finding the parts touches the object, and a report must not affect eviction order. */
export function listedPartsOf(store: Store, info: ObjectInfo): ObjectInfo[] {
  return info.name !== undefined && info.pins > 0 ? partsOf(store, info) : [];
}

/** Maps the ref of each of the `listedPartsOf` to the name of one collection that has it. */
export function* partOwnerSteps(store: Store): Generator<void, Map<string, string>> {
  const owners = new Map<string, string>();
  for (const rows of inspectorOf(store).pages()) {
    for (let row = 0; row < rows.count; row++) {
      if (rows.word(row, ObjectRow.references) === 0 || rows.word(row, ObjectRow.pins) === 0) continue;
      const info = rows.info(row);
      for (const { ref } of listedPartsOf(store, info)) owners.set(ref, info.name!);
    }
    yield;
  }
  return owners;
}
