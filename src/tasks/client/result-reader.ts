import { BUFFER_THRESHOLD } from "../../object/object-codec.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";

/** The fraction of free store space that zero-copy results may hold. */
const VIEW_SHARE = 0.25;

/** Reads results that the caller holds all at once. Past a budget it copies them, as views would fill the store. */
export class ResultReader {
  readonly #store: Store;
  #viewBytesLeft: number;

  constructor(store: Store, freeBytes: number) {
    this.#store = store;
    this.#viewBytesLeft = freeBytes * VIEW_SHARE;
  }

  /** Reads a result and disposes its ref. @throws (rejects) the errors of `Store.get` */
  async read(ref: ObjectRef): Promise<unknown> {
    using result = ref;
    const store = this.#store;
    if (!store.contains(result)) await store.wait([result]);
    const bytes = store.internals.server.objectInfo(result)?.bytes ?? 0;
    if (bytes >= BUFFER_THRESHOLD) this.#viewBytesLeft -= bytes;
    return bytes >= BUFFER_THRESHOLD && this.#viewBytesLeft < 0
      ? store.internals.copyOf(result)
      : await store.get(result);
  }
}
