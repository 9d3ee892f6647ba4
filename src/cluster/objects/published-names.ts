import { now } from "../../base/clock.ts";
import { Code } from "../../native/code.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { PUBLISHED_OBJECT_POLL_MS } from "../timeouts.ts";

/** The directory operations that PublishedNames uses. */
export interface NameList {
  unpublish(name: string): Promise<boolean>;
  /** Whether another node has a copy of the object. */
  hasCopy(id: string): Promise<boolean>;
}

interface Named {
  readonly ref: ObjectRef;
  nextCheckAt: number;
}

/** Names published for this node's objects. A name is removed once its object is gone. */
export class PublishedNames {
  readonly #store: Store;
  readonly #list: NameList;
  readonly #names = new Map<string, Named>();
  #endedTotal = -1;

  constructor(store: Store, list: NameList) {
    this.#store = store;
    this.#list = list;
  }

  add(name: string, ref: ObjectRef): void {
    this.#endedTotal = -1;
    this.#names.set(name, { ref, nextCheckAt: 0 });
  }

  delete(name: string): void {
    this.#names.delete(name);
  }

  /** Unpublishes `name` if its object is gone, so that it can be reused without waiting for the next update. */
  async beforePublish(name: string): Promise<void> {
    const named = this.#names.get(name);
    if (named !== undefined && this.#ended([named])[0] !== undefined) await this.#list.unpublish(name);
  }

  /** Unpublishes names whose objects are gone. `endedTotal` is the store's count of freed and evicted objects. */
  update(endedTotal: number): void {
    if (this.#names.size === 0 || endedTotal === this.#endedTotal) return;
    this.#endedTotal = endedTotal;
    const names = [...this.#names];
    for (const [i, code] of this.#ended(names.map(([, named]) => named)).entries())
      if (code !== undefined) this.#end(...names[i]!, code).catch(() => undefined);
  }

  async #end(name: string, named: Named, code: number): Promise<void> {
    if (code === Code.LOST) {
      this.#endedTotal = -1;
      if (now() < named.nextCheckAt) return;
      named.nextCheckAt = now() + PUBLISHED_OBJECT_POLL_MS;
      if (await this.#list.hasCopy(idText(named.ref))) return;
    }
    // The name may have been rebound in the meantime.
    if (this.#names.get(name) === named) await this.#list.unpublish(name);
  }

  // Returns FREED or LOST for each object that is gone, and undefined for the others.
  #ended(named: readonly Named[]): (number | undefined)[] {
    const words = named.flatMap(({ ref: { slot, a, b, c, d } }) => [slot, a, b, c, d]);
    const states = this.#store.internals.node.states(Int32Array.from(words));
    return Array.from(states, state => (state === Code.FREED || state === Code.LOST ? state : undefined));
  }
}
