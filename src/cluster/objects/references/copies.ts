import { idText, type ObjectRef } from "../../../object/ref.ts";
import type { GatedStore } from "../../../store/access.ts";
import type { Store } from "../../../store/store.ts";
import type { Directory } from "../../directory/directory.ts";
import { TrackedObjects } from "./tracked-objects.ts";

/** Only copies of at least this size are listed in the directory. */
const MIN_LISTED_BYTES = 1 << 20;

type CopyDirectory = Pick<Directory, "addCopies" | "dropCopies">;

interface Copy {
  readonly id: string;
  readonly ref: ObjectRef;
}

/** Local copies of large remote objects, which this node can serve on behalf of their home nodes. */
export class Copies {
  readonly #directory: () => CopyDirectory;
  readonly #copies = new Map<string, Copy>();
  readonly tracked: TrackedObjects<Copy>;

  constructor(store: GatedStore, directory: () => CopyDirectory) {
    this.tracked = new TrackedObjects(store);
    this.#directory = directory;
  }

  /** Lists a copy in the directory, unless it is small. */
  add(ref: ObjectRef, bytes: number): void {
    if (bytes < MIN_LISTED_BYTES) return;
    const id = idText(ref);
    const copy = { id, ref };
    this.#delete(id);
    this.#copies.set(id, copy);
    this.tracked.add(copy);
    this.#directory().addCopies([id]);
  }

  has(id: string): boolean {
    return this.#copies.has(id);
  }

  /** Removes copies from the directory once they are no longer in the store. */
  update(store: Store): void {
    const gone = this.tracked.takeChanged(store).flatMap(([{ id }, state]) => (state === 0 ? [] : [id]));
    if (gone.length === 0) return;
    for (const id of gone) this.#delete(id);
    this.#directory().dropCopies(gone);
  }

  #delete(id: string): void {
    const copy = this.#copies.get(id);
    if (copy !== undefined) this.tracked.delete(copy);
    this.#copies.delete(id);
  }
}
