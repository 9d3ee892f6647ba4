import { idText } from "../../../object/ref.ts";
import type { NodeAccess } from "../../../store/cluster-node/node-access.ts";
import type { SlotChange } from "../../../store/cluster-node/slot-changes.ts";
import { type Directory } from "../../directory/directory.ts";
import { TrackedObjects } from "./tracked-objects.ts";

/** Only copies of at least this size are listed in the directory. */
const MIN_LISTED_BYTES = 1 << 20;

type CopyDirectory = Pick<Directory, "addCopies" | "dropCopies">;

interface Copy {
  readonly id: string;
  readonly words: Uint32Array;
}

/** Local copies of large remote objects, which this node can serve on behalf of their home nodes. */
export class Copies {
  readonly #directory: () => CopyDirectory;
  readonly #copies = new Map<string, Copy>();
  readonly #tracked: TrackedObjects<Copy>;

  constructor(access: NodeAccess, directory: () => CopyDirectory) {
    this.#tracked = new TrackedObjects(access);
    this.#directory = directory;
  }

  /** Lists a copy in the directory, unless it is small. `words` holds the object's local slot and its id. */
  add(words: Uint32Array, bytes: number): void {
    if (bytes < MIN_LISTED_BYTES) return;
    const id = idText({ a: words[1]!, b: words[2]!, c: words[3]!, d: words[4]! });
    const copy = { id, words };
    this.#delete(id);
    this.#copies.set(id, copy);
    this.#tracked.add(copy);
    this.#directory().addCopies([id]);
  }

  has(id: string): boolean {
    return this.#copies.has(id);
  }

  onChange({ slot }: SlotChange): void {
    this.#tracked.slotChanged(slot);
  }

  /** Removes copies from the directory once they are no longer in the store. */
  update(): void {
    const gone = this.#tracked.takeChanged().flatMap(([{ id }, state]) => (state === 0 ? [] : [id]));
    if (gone.length === 0) return;
    for (const id of gone) this.#delete(id);
    this.#directory().dropCopies(gone);
  }

  #delete(id: string): void {
    const copy = this.#copies.get(id);
    if (copy !== undefined) this.#tracked.delete(copy);
    this.#copies.delete(id);
  }
}
