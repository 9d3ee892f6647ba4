import { structuresOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { StructureKind } from "../store/structure-name.ts";
import { COUNTER_LAYOUT } from "../sync/counter.ts";
import { counterValueOf } from "../sync/counter-value.ts";
import type { StructureRecord } from "../transfer/structures.ts";
import { namesOfKind } from "./find-structures.ts";
import type { CounterRecord } from "./records.ts";

/** Indexes of the journal's words. `STEP` is twice the number of the last added record, or one less while it is being added. */
const STEP = 0;
const BEFORE = 1;

export function* counterRecords(store: Store, save: number): Generator<StructureRecord | undefined, void> {
  for (const name of namesOfKind(store, "counter")) {
    const value = name && counterValueOf(store, name)?.toString();
    yield value ? { fields: { type: "counter", name, save, value } satisfies CounterRecord } : undefined;
  }
}

/** Adds the saved value, unless the journal shows that record `number` has been added. Returns whether it did. */
export function addCounter(store: Store, record: CounterRecord, number: number, journal: BigInt64Array): boolean {
  const value = BigInt(record.value);
  const done = 2n * BigInt(number);
  if (Atomics.load(journal, STEP) >= done) return false;
  const structures = structuresOf(store);
  const { buffer } = structures.open(StructureKind.counter, record.name, COUNTER_LAYOUT)!;
  const cell = new BigInt64Array(buffer, 0, 1);
  const wasAdded = Atomics.load(journal, STEP) === done - 1n && seemsAdded(cell, journal[BEFORE]!, value);
  if (!wasAdded) {
    Atomics.store(journal, BEFORE, Atomics.load(cell, 0));
    Atomics.store(journal, STEP, done - 1n);
    Atomics.add(cell, 0, value);
  }
  Atomics.store(journal, STEP, done);
  structures.segment.detachAndRelease(buffer);
  return true;
}

/**
 * Decides for a loader that died right before or after its addition. Counters take no lock and have no room for a mark,
 * so only the value can tell. That is certain unless others have changed it by half of `added` since.
 */
function seemsAdded(cell: BigInt64Array, before: bigint, added: bigint): boolean {
  const value = Atomics.load(cell, 0);
  const distanceTo = (other: bigint) => BigInt.asIntN(64, value - other) ** 2n;
  return distanceTo(before + added) <= distanceTo(before);
}

/** Creates the counter with its saved value. Returns false if it exists. */
export function createCounter(store: Store, { name, value }: CounterRecord): boolean {
  if (counterValueOf(store, name) !== undefined) return false;
  const structures = structuresOf(store);
  const initial = new Uint8Array(BigInt64Array.of(BigInt(value)).buffer);
  structures.segment.detachAndRelease(
    structures.open(StructureKind.counter, name, { ...COUNTER_LAYOUT, initial })!.buffer,
  );
  return true;
}
