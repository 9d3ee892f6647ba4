import { structuresOf } from "../store/access.ts";
import { StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";

/** Returns a counter's value without creating the counter, or undefined if it does not exist. @throws BadNameError */
export function counterValueOf(store: Store, name: string): bigint | undefined {
  const structures = structuresOf(store);
  const structure = structures.open(StructureKind.counter, name, { bytes: 0, isPersistent: false, isPassive: true });
  if (structure === undefined) return undefined;
  const value = Atomics.load(new BigInt64Array(structure.buffer, 0, 1), 0);
  structures.segment.detachAndRelease(structure.buffer);
  return value;
}
