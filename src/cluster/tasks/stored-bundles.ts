import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { BUNDLE_SPACE_TIMEOUT_MS } from "../timeouts.ts";
import type { ModuleTexts } from "./module-texts.ts";

/** Stores module bundles as objects for peers to fetch. All unfinished calls of a module share one object. */
export class StoredBundles {
  readonly #store: Store;
  readonly #texts: ModuleTexts;
  readonly #bundles = new Map<string, Promise<ObjectRef> | WeakRef<ObjectRef>>();

  constructor(store: Store, texts: ModuleTexts) {
    this.#store = store;
    this.#texts = texts;
  }

  /** Returns a ref to a module's bundle. @throws (rejects) if it cannot be bundled, or the store stays full */
  refOf(module: string, version: string): Promise<ObjectRef> {
    const key = `${version} ${module}`;
    const known = this.#bundles.get(key);
    const found = known instanceof WeakRef ? known.deref() : known;
    if (found !== undefined) return Promise.resolve(found);
    const stored = this.#texts
      .bundleOf(module, version)
      .then(text => this.#store.putAsync(text, { timeoutMs: BUNDLE_SPACE_TIMEOUT_MS }));
    this.#bundles.set(key, stored);
    stored.then(
      ref => this.#bundles.set(key, new WeakRef(ref)),
      () => this.#bundles.delete(key),
    );
    return stored;
  }
}
