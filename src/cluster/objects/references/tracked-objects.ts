import type { ObjectRef } from "../../../object/ref.ts";
import { type GatedStore, gateOf, nodeAccessOf } from "../../../store/access.ts";
import type { Store } from "../../../store/store.ts";

/** Records of local objects by slot, so that only those whose slots have changed need to be checked. */
export class TrackedObjects<T extends { readonly ref: ObjectRef }> {
  readonly #store: GatedStore;
  /** A slot has several records if they are of the same object, or if it was reused before a removal was noticed. */
  readonly #bySlot = new Map<number, T | Set<T>>();
  readonly #changed = new Set<T>();
  /** Records whose `track` call is still waiting for the store's lock. */
  readonly #untracked = new Set<T>();

  constructor(store: GatedStore) {
    this.#store = store;
  }

  /** Like `add`, but first makes the store report the object's removal, and corrects the slot of `record.ref`. */
  track(record: T): void {
    this.#untracked.add(record);
    gateOf(this.#store).run(store => {
      if (!this.#untracked.has(record)) return;
      const slot = nodeAccessOf(store).track(record.ref);
      this.#untracked.delete(record);
      if (slot === undefined) return this.recheck(record);
      record.ref.slot = slot;
      this.add(record);
    });
  }

  /** `record.ref` must have the object's slot in this store. */
  add(record: T): void {
    const slot = record.ref.slot;
    const others = this.#bySlot.get(slot);
    if (others instanceof Set) others.add(record);
    else this.#bySlot.set(slot, others === undefined ? record : new Set([others, record]));
  }

  delete(record: T): void {
    const slot = record.ref.slot;
    const records = this.#bySlot.get(slot);
    if (records === record || (records instanceof Set && records.delete(record) && records.size === 0))
      this.#bySlot.delete(slot);
    this.#changed.delete(record);
    this.#untracked.delete(record);
  }

  slotChanged(slot: number): void {
    const records = this.#bySlot.get(slot);
    if (records instanceof Set) for (const record of records) this.#changed.add(record);
    else if (records !== undefined) this.#changed.add(records);
  }

  /** Includes a record in the next `takeChanged`. */
  recheck(record: T): void {
    this.#changed.add(record);
  }

  /** Returns the records whose objects may have changed, with their states. */
  takeChanged(store: Store): [record: T, state: number][] {
    const records = [...this.#changed];
    const states = nodeAccessOf(store).states(records.map(({ ref }) => ref));
    this.#changed.clear();
    return records.map((record, i) => [record, states[i]!]);
  }
}
