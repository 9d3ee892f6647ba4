import { now } from "../../../base/clock.ts";
import { Code } from "../../../native/code.ts";
import { idText, ObjectRef, parsedOriginOf } from "../../../object/ref.ts";
import { nodeAccessOf, refsOf } from "../../../store/access.ts";
import type { NodeAccess } from "../../../store/cluster-node/node-access.ts";
import type { SlotChange } from "../../../store/cluster-node/slot-changes.ts";
import type { Store } from "../../../store/store.ts";
import { PUBLISHED_OBJECT_POLL_MS } from "../../timeouts.ts";
import { TrackedObjects } from "../references/tracked-objects.ts";
import { addKeeper, removeKeeper } from "./name-keepers.ts";

/** The directory operations that PublishedNames uses. */
export interface NameList {
  unpublish(name: string): Promise<boolean>;
  /** Whether another node has a copy of the object. */
  hasCopy(id: string): Promise<boolean>;
}

interface Named {
  readonly name: string;
  readonly ref: ObjectRef;
  readonly words: Uint32Array;
  nextCheckAt: number;
}

/** The names that this node has published. The name of a local object is removed once the object is gone. */
export class PublishedNames {
  readonly #store: Store;
  readonly #access: NodeAccess;
  readonly #list: NameList;
  readonly #texts = new Map<string, string>();
  /** The names of local objects. */
  readonly #names = new Map<string, Named>();
  readonly #tracked: TrackedObjects<Named>;

  constructor(store: Store, list: NameList) {
    this.#store = store;
    this.#access = nodeAccessOf(store);
    this.#tracked = new TrackedObjects(this.#access);
    this.#list = list;
  }

  /** The ref string of each name. */
  get texts(): ReadonlyMap<string, string> {
    return this.#texts;
  }

  add(name: string, text: string): void {
    const ref = ObjectRef.parse(text);
    // Publishing the same object again must not end its keeper.
    if (this.#names.get(name)?.ref.equals(ref)) return;
    this.delete(name);
    this.#texts.set(name, text);
    if (parsedOriginOf(ref)?.node !== this.#access.number) return;
    const named = { name, ref, words: Uint32Array.of(ref.slot, ref.a, ref.b, ref.c, ref.d), nextCheckAt: 0 };
    this.#names.set(name, named);
    this.#tracked.track(named);
  }

  /** Keeps a name's local object alive until the name ends. @throws (rejects) StoreFullError */
  async keep(name: string): Promise<void> {
    const named = this.#names.get(name);
    if (named === undefined) return;
    await addKeeper(this.#store, name, refsOf(this.#store).parse(String(named.ref)));
    if (!this.#names.get(name)?.ref.equals(named.ref)) removeKeeper(this.#store, name, named.ref);
  }

  delete(name: string): void {
    const named = this.#names.get(name);
    if (named !== undefined) {
      this.#tracked.delete(named);
      this.#access.lock.run(() => removeKeeper(this.#store, name, named.ref));
    }
    this.#texts.delete(name);
    this.#names.delete(name);
  }

  /** Unpublishes `name` if its object is gone, so that it can be reused without waiting for the next update. */
  async beforePublish(name: string): Promise<void> {
    const named = this.#names.get(name);
    if (named !== undefined && hasEnded(this.#access.states(Int32Array.from(named.words))[0]!))
      await this.#list.unpublish(name);
  }

  onChange({ slot }: SlotChange): void {
    this.#tracked.slotChanged(slot);
  }

  /** Unpublishes names whose objects are gone. */
  update(): void {
    for (const [named, state] of this.#tracked.takeChanged())
      if (hasEnded(state)) this.#end(named, state).catch(() => undefined);
  }

  async #end(named: Named, code: number): Promise<void> {
    if (code === Code.LOST) {
      this.#tracked.recheck(named);
      if (now() < named.nextCheckAt) return;
      named.nextCheckAt = now() + PUBLISHED_OBJECT_POLL_MS;
      if (await this.#list.hasCopy(idText(named.ref))) return;
    }
    // The name may have been rebound in the meantime.
    if (this.#names.get(named.name) === named) await this.#list.unpublish(named.name);
  }
}

function hasEnded(state: number): boolean {
  return state === Code.FREED || state === Code.LOST;
}
