import type { EncodedValue } from "../object/item.ts";
import type { ObjectRef } from "../object/ref.ts";
import type { Store } from "../store/store.ts";

/** An object on its way. `K` identifies a copied object. */
export interface Passing<K> {
  ref: ObjectRef;
  /** Its views end when the copy is made. */
  message: EncodedValue;
  /** The copies of the objects that it contains, in the order of its references. */
  contained: K[];
  /** Whether objects that come later may contain it. */
  isContained: boolean;
}

/** The part of a ref's text that is the same for ever. */
export function idOf(ref: ObjectRef | string): string {
  return ref.toString().slice("plasmid:".length, "plasmid:".length + 32);
}

/**
 * Copies objects, and before each object those that it contains. Each is copied once. An object that disappears meanwhile is left out, unless
 * another one contains it, because that one keeps it.
 */
export class ObjectCopier<K> {
  readonly #store: Store;
  readonly #copy: (object: Passing<K>) => Promise<K>;
  /** Copies that other objects may contain. */
  readonly #copies = new Map<string, K>();

  /** `store` must be one of `openMessages`. */
  constructor(store: Store, copy: (object: Passing<K>) => Promise<K>) {
    this.#store = store;
    this.#copy = copy;
  }

  /**
   * Returns the copy. `isContained`: another object may contain it. `isLeaf`: it is known to contain none, which saves a read.
   *
   * @throws FreedError, ObjectLostError, and the errors of the copy
   */
  async copy(root: ObjectRef, isContained: boolean, isLeaf = false): Promise<K> {
    const copied = this.#copies.get(idOf(root));
    if (copied !== undefined) return copied;
    // With a list of its own, because objects may be nested deeper than the stack.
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
