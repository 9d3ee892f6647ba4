import { REF_WORDS, writeRef } from "../../native/ref-id.ts";
import { arrayOver } from "../../native/views.ts";
import { type ObjectRef, refAt } from "../../object/ref.ts";
import { refsOf, structuresOf } from "../../store/access.ts";
import { type SharedStructure, StructureKind } from "../../store/shared/structures.ts";
import type { Store } from "../../store/store.ts";

/** Records the ids of a file's shared objects in the store, in case the loader dies. Doesn't retain the objects. */
export class SharedRefs implements Disposable {
  readonly #store: Store;
  readonly #indexes: ReadonlyMap<number, number>;
  readonly #structure: SharedStructure | undefined;
  #words: Int32Array;

  /** `indexes` is `PinnedRecords.shared`. If the store has no room for the journal, it stays empty. */
  constructor(store: Store, digest: string, indexes: ReadonlyMap<number, number>) {
    const layout = { bytes: 4 * REF_WORDS * (indexes.size + 1), isPersistent: true, isPassive: true, isOptional: true };
    this.#store = store;
    this.#indexes = indexes;
    this.#structure = structuresOf(store).open(StructureKind.snapshot, `${digest} refs`, layout);
    this.#words = arrayOver(Int32Array, this.#structure?.buffer ?? new ArrayBuffer(0));
  }

  /** Returns a ref that retains the object, unless it has not been stored or is gone. */
  get(number: number): ObjectRef | undefined {
    const at = this.#offsetOf(number);
    return this.#words[at] ? refsOf(this.#store).tryHold(refAt(this.#words, at)) : undefined;
  }

  set(number: number, ref: ObjectRef): void {
    const at = this.#offsetOf(number);
    if (at < this.#words.length) writeRef(this.#words, at, ref);
  }

  /** Call it once the load is complete. */
  free(): void {
    this.#words = new Int32Array(0);
    if (this.#structure !== undefined) structuresOf(this.#store).free(this.#structure);
  }

  [Symbol.dispose](): void {
    if (this.#words.length > 0) structuresOf(this.#store).close(this.#structure);
  }

  // Word 0 is the structure's format version.
  #offsetOf(number: number): number {
    return REF_WORDS * (1 + (this.#indexes.get(number) ?? this.#indexes.size));
  }
}
