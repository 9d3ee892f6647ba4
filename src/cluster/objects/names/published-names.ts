import { Code } from "../../../native/code.ts";
import { idText, ObjectRef, parsedOriginOf } from "../../../object/ref.ts";
import { now } from "../../../runtime/time/clock.ts";
import { type GatedStore, gateOf, inspectorOf, nodeAccessOf, refsOf } from "../../../store/access.ts";
import type { Store } from "../../../store/store.ts";
import type { Directory } from "../../directory/directory.ts";
import { PUBLISHED_OBJECT_POLL_MS } from "../../timeouts.ts";
import { TrackedObjects } from "../references/tracked-objects.ts";
import { addKeeper, removeKeeper } from "./name-keepers.ts";

type NameDirectory = Pick<Directory, "publish" | "unpublish" | "lookUp" | "waitFor" | "holders">;

interface Publication {
  readonly replace: boolean;
  readonly keeps: boolean;
}

interface Named {
  readonly name: string;
  readonly ref: ObjectRef;
  nextCheckAt: number;
  /** Retains the object if its local name is rebound without a publication. */
  held?: ObjectRef | undefined;
}

/** The names that this node has published. The name of a local object is removed once the object is gone. */
export class PublishedNames {
  readonly #store: GatedStore;
  readonly #directory: () => NameDirectory;
  readonly #texts = new Map<string, string>();
  /** The names of local objects. */
  readonly #names = new Map<string, Named>();
  readonly tracked: TrackedObjects<Named>;

  constructor(store: GatedStore, directory: () => NameDirectory) {
    this.#store = store;
    this.tracked = new TrackedObjects(store);
    this.#directory = directory;
  }

  /** The ref string of each name. */
  get texts(): ReadonlyMap<string, string> {
    return this.#texts;
  }

  /**
   * Publishes a cluster-wide name. With `keeps`, a local object stays until the name is withdrawn or rebound.
   * Returns whether the name is new.
   *
   * @throws NameTakenError, DirectoryUnavailableError; with `keeps`, StoreFullError, FreedError, ObjectLostError
   */
  async publish(store: Store, name: string, text: string, { replace, keeps }: Publication): Promise<boolean> {
    const ref = ObjectRef.parse(text);
    // The name of an object that is gone can be reused without waiting for the next update.
    const named = this.#names.get(name);
    if (named !== undefined && hasEnded(nodeAccessOf(store).states([named.ref])[0]!)) await this.unpublish(name);
    // The keeper comes first, so that a full store leaves the name as it is.
    const hasKeeper = keeps && this.#isLocal(ref);
    if (hasKeeper) await addKeeper(store, name, refsOf(store).borrow(ref));
    let isNew: boolean;
    try {
      isNew = await this.#directory().publish(name, text, { replace });
    } catch (error) {
      if (hasKeeper && !this.#names.get(name)?.ref.equals(ref)) this.#removeKeeper(name, ref);
      throw error;
    }
    this.add(name, text);
    return isNew;
  }

  /** Removes a published name. Returns false if this node has not published it. */
  async unpublish(name: string): Promise<boolean> {
    this.delete(name);
    return await this.#directory().unpublish(name);
  }

  /** Returns the ref that any node has published under `name`. Given a signal, waits while the answer is `known`. */
  async lookUp(name: string, signal?: AbortSignal, known?: string): Promise<string | undefined> {
    if (signal === undefined) return await this.#directory().lookUp(name);
    try {
      return await this.#directory().waitFor(name, signal, known);
    } catch (error) {
      if (signal.aborted) return undefined;
      throw error;
    }
  }

  /** Records a name that the directory already lists for this node. */
  add(name: string, text: string): void {
    const ref = ObjectRef.parse(text);
    // Publishing the same object again must not remove its keeper.
    if (this.#names.get(name)?.ref.equals(ref)) return;
    this.delete(name);
    this.#texts.set(name, text);
    if (!this.#isLocal(ref)) return;
    const named = { name, ref, nextCheckAt: 0 };
    this.#names.set(name, named);
    this.tracked.track(named);
    gateOf(this.#store).run(store => this.#hold(store, named));
  }

  delete(name: string): void {
    const named = this.#names.get(name);
    if (named !== undefined) {
      this.tracked.delete(named);
      named.held?.[Symbol.dispose]();
      this.#removeKeeper(name, named.ref);
    }
    this.#texts.delete(name);
    this.#names.delete(name);
  }

  /** Unpublishes names whose objects are gone. */
  update(store: Store): void {
    for (const [named, state] of this.tracked.takeChanged(store))
      if (hasEnded(state)) this.#end(named, state).catch(() => undefined);
  }

  #isLocal(ref: ObjectRef): boolean {
    return parsedOriginOf(ref)?.node === nodeAccessOf(this.#store).number;
  }

  // A ref, unlike a keeper, is in no snapshot and ends with the server. An evictable object stays evictable.
  #hold(store: Store, named: Named): void {
    const info = inspectorOf(store).objectInfo(named.ref);
    if (this.#names.get(named.name) === named && info?.name === named.name && info.pinned.byName)
      named.held = refsOf(store).tryHold(named.ref);
  }

  #removeKeeper(name: string, ref: ObjectRef): void {
    gateOf(this.#store).run(store => removeKeeper(store, name, ref));
  }

  async #end(named: Named, code: number): Promise<void> {
    // The name of a lost object stays for as long as another node has a copy.
    if (code === Code.LOST) {
      this.tracked.recheck(named);
      if (now() < named.nextCheckAt) return;
      named.nextCheckAt = now() + PUBLISHED_OBJECT_POLL_MS;
      if ((await this.#directory().holders(idText(named.ref))).length > 0) return;
    }
    // The name may have been rebound in the meantime.
    if (this.#names.get(named.name) === named) await this.unpublish(named.name);
  }
}

function hasEnded(state: number): boolean {
  return state === Code.FREED || state === Code.LOST;
}
