import { idText } from "../../object/ref.ts";
import type { NodeAccess } from "../../store/node/node-access.ts";
import { REF_WORDS } from "./messages.ts";
import { joinWords } from "./ref-key.ts";

/** Only copies of at least this size are listed in the directory. */
const MIN_LISTED_BYTES = 1 << 20;

/** The part of the directory that lists copies. */
export interface CopyList {
  addCopies(ids: Iterable<string>): void;
  dropCopies(ids: Iterable<string>): void;
}

/** Local copies of large remote objects, which this node can serve on behalf of their home nodes. */
export class Copies {
  readonly #access: NodeAccess;
  readonly #list: CopyList;
  readonly #copies = new Map<string, Uint32Array>();

  constructor(access: NodeAccess, list: CopyList) {
    this.#access = access;
    this.#list = list;
  }

  /** Lists a copy in the directory, unless it is small. `words` holds the object's local slot and its id. */
  add(words: Uint32Array, bytes: number): void {
    if (bytes < MIN_LISTED_BYTES) return;
    const id = idText({ a: words[1]!, b: words[2]!, c: words[3]!, d: words[4]! });
    this.#copies.set(id, words);
    this.#list.addCopies([id]);
  }

  has(id: string): boolean {
    return this.#copies.has(id);
  }

  /** Removes copies from the directory once they are no longer in the store. */
  update(): void {
    if (this.#copies.size === 0) return;
    const ids = [...this.#copies.keys()];
    const states = this.#access.states(new Int32Array(joinWords([...this.#copies.values()], REF_WORDS)));
    const gone = ids.filter((_, i) => states[i] !== 0);
    if (gone.length === 0) return;
    for (const id of gone) this.#copies.delete(id);
    this.#list.dropCopies(gone);
  }
}
