import type { EncodedValue } from "../object/item.ts";
import type { ObjectRef } from "../object/ref.ts";
import type { Store } from "../store/store.ts";

/** An object being copied. `K` is the type of the key that identifies a finished copy. */
export interface CopiedObject<K> {
  ref: ObjectRef;
  /** The encoded value. Its views are valid only until the copy completes. */
  message: EncodedValue;
  /** The copies of the objects that it contains, in the order of its references. */
  contained: K[];
  /** Whether objects copied later may contain this one. */
  isContained: boolean;
}

/** Returns the object id in a ref string, without the slot and node, which can change. */
export function idOf(ref: ObjectRef | string): string {
  return ref.toString().slice("plasmid:".length, "plasmid:".length + 32);
}

/**
 * Copies each object once, after the objects that it contains. An object that disappears during the copy is skipped.
 * Contained objects can't be evicted, because their container keeps them alive.
 */
export class ObjectCopier<K> {
  readonly #store: Store;
  readonly #copy: (object: CopiedObject<K>) => Promise<K>;
  /** Copies that other objects may contain. */
  readonly #copies = new Map<string, K>();

  /** `store` must have been opened with `openMessages`. */
  constructor(store: Store, copy: (object: CopiedObject<K>) => Promise<K>) {
    this.#store = store;
    this.#copy = copy;
  }

  /**
   * Copies `root` and returns the copy's key. Set `isContained` if another object may contain it, and `isLeaf` if it is
   * known to contain no refs, which saves a read.
   *
   * @throws FreedError, ObjectLostError, and the errors of the copy
   */
  async copy(root: ObjectRef, isContained: boolean, isLeaf = false): Promise<K> {
    const copied = this.#copies.get(idOf(root));
    if (copied !== undefined) return copied;
    // Iterative, because deeply nested objects would overflow the call stack.
    const open = [{ ref: root, references: isLeaf ? [] : this.#referencesOf(root), next: 0 }];
    for (;;) {
      const top = open.at(-1)!;
      const child = top.references[top.next];
      if (child !== undefined) {
        top.next++;
        if (!this.#copies.has(idOf(child))) open.push({ ref: child, references: this.#referencesOf(child), next: 0 });
        continue;
      }
      open.pop();
      const isChild = open.length > 0 || isContained;
      const contained = top.references.map(ref => this.#copies.get(idOf(ref))!);
      const copy = await this.#store
        .lease(top.ref)
        .use(message =>
          this.#copy({ ref: top.ref, message: message as EncodedValue, contained, isContained: isChild }),
        );
      if (isChild) this.#copies.set(idOf(top.ref), copy);
      if (open.length === 0) return copy;
    }
  }

  #referencesOf(ref: ObjectRef): readonly ObjectRef[] {
    return this.#store.lease(ref).use(message => (message as EncodedValue).references);
  }
}
