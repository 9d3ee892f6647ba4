import type { NodeAccess } from "../../../store/cluster-node/node-access.ts";
import { REF_WORDS } from "../messages.ts";
import { joinWords } from "../ref-key.ts";

/** Records of local objects by slot, so that only those whose slots have changed need to be checked. */
export class TrackedObjects<T extends { readonly words: Uint32Array }> {
  readonly #access: NodeAccess;
  /** A slot has several records if they are of the same object, or if the removal of one is not known yet. */
  readonly #bySlot = new Map<number, T | Set<T>>();
  readonly #changed = new Set<T>();
  /** Records that wait for the store's lock. */
  readonly #untracked = new Set<T>();

  constructor(access: NodeAccess) {
    this.#access = access;
  }

  /** Like `add`, for an object whose removal the store does not report yet. Its slot in `record.words` may be 0. */
  track(record: T): void {
    this.#untracked.add(record);
    this.#access.lock.run(() => {
      if (!this.#untracked.has(record)) return;
      const slot = this.#access.track(record.words);
      this.#untracked.delete(record);
      if (slot === undefined) return this.recheck(record);
      record.words[0] = slot;
      this.add(record);
    });
  }

  /** `record.words` holds the object's slot in this store and its id. */
  add(record: T): void {
    const slot = record.words[0]!;
    const others = this.#bySlot.get(slot);
    if (others instanceof Set) others.add(record);
    else this.#bySlot.set(slot, others === undefined ? record : new Set([others, record]));
  }

  delete(record: T): void {
    const slot = record.words[0]!;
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

  /** Returns the records whose objects may have changed, with their states. @throws LockTimeoutError */
  takeChanged(): [record: T, state: number][] {
    const records = [...this.#changed];
    const refs = records.map(({ words }) => words);
    const states = this.#access.states(new Int32Array(joinWords(refs, REF_WORDS)));
    this.#changed.clear();
    return records.map((record, i) => [record, states[i]!]);
  }
}
