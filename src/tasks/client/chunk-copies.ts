import { payloadBytes } from "../../object/item.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { Snapshot } from "../../object/snapshot.ts";
import { valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { freeArguments } from "../protocol/arguments.ts";

/** The fraction of free store space that waiting chunks may take. */
const STORE_SHARE = 1 / 8;

/** Smaller chunks are cheap to copy twice, and many of them would fill the object table. */
const MIN_STORED_BYTES = 16_384;

/** The argument list of a chunk that waits to be sent: stored already, or a snapshot. */
export interface ChunkCopy {
  readonly list: ObjectRef | Snapshot;
  readonly bytes: number;
}

/** Copies the waiting chunks of a `map`. While the store has ample space they go there, which saves a second copy. */
export class ChunkCopies {
  readonly #store: Store;
  readonly #unsent = new Set<ObjectRef>();
  #bytesLeft: number;

  constructor(store: Store, freeBytes: number) {
    this.#store = store;
    this.#bytesLeft = freeBytes * STORE_SHARE;
  }

  /** @throws EncodeError */
  add(list: readonly unknown[]): ChunkCopy {
    const { codec, writer } = valuesOf(this.#store);
    return codec.withEncoded(list, encoded => {
      const bytes = payloadBytes(encoded);
      const ref = bytes >= MIN_STORED_BYTES && bytes <= this.#bytesLeft ? writer.tryPut(encoded) : undefined;
      if (ref === undefined) return { list: new Snapshot(encoded), bytes };
      this.#bytesLeft -= bytes;
      this.#unsent.add(ref);
      return { list: ref, bytes };
    });
  }

  /** From now on, the chunk's job frees its arguments. */
  onSent({ list }: ChunkCopy): void {
    if (!(list instanceof Snapshot)) this.#unsent.delete(list);
  }

  /** Frees the stored chunks that were never sent. */
  close(): void {
    for (const ref of this.#unsent) freeArguments(this.#store, ref);
    this.#unsent.clear();
  }
}
