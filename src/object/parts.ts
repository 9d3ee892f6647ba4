// How the refs of an object relate to the values of its parts. `store/read/part-reader.ts` and
// `store/write/part-writer.ts` read and write the parts.

import { isRevocableView } from "../native/views.ts";
import type { EncodedValue } from "./item.ts";
import type { ObjectRef } from "./ref.ts";

/** A value is rarely put into more stores than this. */
const MAX_LOCATIONS = 4;

/** The objects in which the value of a part has been seen, latest first. These refs retain nothing. */
const locations = new WeakMap<object, ObjectRef[]>();
const revocable = new WeakSet<object>();

/** A leased object that can't be decoded until its parts have been read. */
export class Unassembled {
  readonly inband: Uint8Array;
  /** The indexes of the parts among its refs. */
  readonly parts: readonly number[];

  constructor(inband: Uint8Array, parts: readonly number[]) {
    this.inband = inband;
    this.parts = parts;
  }
}

export function locationsOf(value: object): readonly ObjectRef[] {
  return locations.get(value) ?? [];
}

/** Whether ending a lease or `retireAfter` can revoke the value of a part. */
export function isRevocable(value: object): boolean {
  // A value that was read as a member of another object has views of that object.
  return revocable.has(value) || Object.values(value).flat(2).some(isRevocableView);
}

/** Returns the last object seen with this value, unless the value is revocable. */
export function lastingLocationOf(value: object): ObjectRef | undefined {
  return revocable.has(value) ? undefined : locationsOf(value)[0];
}

/** Records that an object has this value. `location` must have no handle. */
export function addLocation(value: object, location: ObjectRef, canBeRevoked = false): void {
  if (canBeRevoked) revocable.add(value);
  const list = locations.getOrInsertComputed(value, () => []);
  if (list.unshift(location) > MAX_LOCATIONS) list.pop();
}

/** Makes a copy of a part's value count as the original, so that a store holds only one of them. */
export function shareLocations(copy: object, original: object): void {
  locations.set(
    copy,
    locations.getOrInsertComputed(original, () => []),
  );
}

/** Call once the object has been stored, or has failed. Otherwise its parts would stay until a garbage collection. */
export function releaseParts({ parts }: EncodedValue): void {
  if (parts !== undefined) for (const ref of parts) ref[Symbol.dispose]();
}
