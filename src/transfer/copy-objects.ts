import { formatOf } from "../codec/wire/header.ts";
import type { EncodedValue } from "../object/item.ts";
import type { ObjectRef } from "../object/ref.ts";
import type { Store } from "../store/store.ts";
import { PART_FETCH_TIMEOUT_MS } from "../store/timeouts.ts";
import { applied, type Converted, convertMessage } from "./convert.ts";
import { partRefsOf } from "./stored-parts.ts";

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

/** What the copies may use. */
export interface CopyForm {
  /** The latest message format. */
  format: number;
  /** Whether parts are copied as objects of their own, rather than merged into the values. Needs format 3. */
  sharesParts: boolean;
}

/** An object whose contents are being copied. */
interface OpenObject {
  readonly ref: ObjectRef;
  readonly references: readonly ObjectRef[];
  /** A conversion can change the references, so it comes first. */
  readonly converted?: Converted | undefined;
  next: number;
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
  readonly #form: CopyForm;
  readonly #copy: (object: CopiedObject<K>) => Promise<K>;
  /** Copies that other objects may contain. */
  readonly #copies = new Map<string, K>();

  /** `store` must have been opened with `openMessages`. */
  constructor(store: Store, form: CopyForm, copy: (object: CopiedObject<K>) => Promise<K>) {
    this.#store = store;
    this.#form = form;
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
    const open: OpenObject[] = [isLeaf ? { ref: root, references: [], next: 0 } : await this.#open(root)];
    for (;;) {
      const top = open.at(-1)!;
      const child = top.references[top.next];
      if (child !== undefined) {
        top.next++;
        if (!this.#copies.has(idOf(child))) open.push(await this.#open(child));
        continue;
      }
      open.pop();
      const isChild = open.length > 0 || isContained;
      const contained = top.references.map(ref => this.#copies.get(idOf(ref))!);
      const copy = await this.#store.lease(top.ref).use(async leased => {
        const stored = leased as EncodedValue;
        const converted = top.converted ?? (await this.#convert(stored));
        const message = converted === undefined ? stored : applied(this.#store, stored, converted);
        return await this.#copy({ ref: top.ref, message, contained, isContained: isChild });
      });
      if (isChild) this.#copies.set(idOf(top.ref), copy);
      if (open.length === 0) return copy;
    }
  }

  #open(ref: ObjectRef): Promise<OpenObject> {
    return this.#store.lease(ref).use(async leased => {
      const stored = leased as EncodedValue;
      const converted = await this.#convert(stored);
      if (converted !== undefined)
        return { ref, references: applied(this.#store, stored, converted).references, converted, next: 0 };
      // Parts may be on another node.
      const parts = [...partRefsOf(stored).values()];
      if (parts.length > 0) await this.#store.wait(parts, { timeoutMs: PART_FETCH_TIMEOUT_MS });
      return { ref, references: stored.references, next: 0 };
    });
  }

  #convert(message: EncodedValue): Promise<Converted> | undefined {
    const { format, sharesParts } = this.#form;
    const fits = formatOf(message.inband) <= format && (sharesParts || partRefsOf(message).size === 0);
    return fits ? undefined : convertMessage(this.#store, message, format);
  }
}
