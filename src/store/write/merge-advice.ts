// What to tell the application when a store is too small for the versions of a collection.

import { ADVICE } from "../../base/advice.ts";
import { StoreFullError } from "../../base/errors.ts";
import { warnOnce } from "../../base/warnings.ts";
import { Part } from "../../codec/wire/parts.ts";
import type { Segment } from "../../native/segment.ts";
import { type EncodedObject, payloadBytes } from "../../object/item.ts";
import { statsOf } from "../admin/stats.ts";
import { nameOfBytes } from "../name.ts";

/** The size of a value with its parts, or 0 if it has none. Call it before the parts are stored. */
export function versionBytes(object: EncodedObject): number {
  if (object.parts === undefined) return 0;
  return object.references.reduce((sum, ref) => sum + (ref instanceof Part ? ref.byteLength : 0), payloadBytes(object));
}

/** The added range holds two more copies, however fragmented or full the rest is. */
function adviceFor(segment: Segment, bytes: number): string {
  const { capacity, quota } = statsOf(segment);
  const plusCopies = (limit: number) => `${Math.ceil((limit + 2 * bytes) / 2 ** 20)}MiB`;
  const size = plusCopies(capacity);
  const resize = `call resize("${size}") or run \`plasmid resize ${segment.name} ${size}\``;
  return (
    "Even deleting entries needs room, because only a merged copy of a collection frees their space. " +
    "Unless other objects or old versions can be released, " +
    (segment.core.host === undefined ? resize : `open the store with the capacity "${size}"`) +
    (quota > 0 ? `, and raise the quota to ${plusCopies(quota)}.` : ".")
  );
}

export function warnPostponed(segment: Segment, object: EncodedObject): void {
  const name = object.name?.length ? JSON.stringify(nameOfBytes(object.name)) : "a collection";
  const text = () =>
    `The store ${JSON.stringify(segment.name)} has no room to merge the changes to ${name}. They will pile up until ` +
    `updates throw StoreFullError. ${adviceFor(segment, versionBytes(object))}`;
  warnOnce("PLASMID_MERGE_POSTPONED", `${segment.directory}/${segment.name} ${segment.capacityMiB}`, text);
}

/** Replaces the general advice of a StoreFullError. `bytes` is the `versionBytes` of what did not fit. */
export function withMergeAdvice(error: unknown, segment: Segment, bytes: number): unknown {
  if (bytes === 0 || !(error instanceof StoreFullError)) return error;
  const reword = (text = "") => text.replace(ADVICE.ERR_PLASMID_STORE_FULL.api, () => adviceFor(segment, bytes));
  return Object.assign(error, { stack: reword(error.stack), message: reword(error.message) });
}
