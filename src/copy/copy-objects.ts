import { FreedError, NotSealedError, ObjectLostError, SpillError, TimedOutError } from "../base/errors.ts";
import { envelopeOf, isPart } from "../codec/wire/envelope.ts";
import type { EncodedValue } from "../object/item.ts";
import { idText, type ObjectRef } from "../object/ref.ts";
import { attachmentOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { applied, type Flattened, flattenMessage } from "./flatten.ts";
import { type Base, Pruner } from "./prune.ts";
import { partRefsOf } from "./stored-parts.ts";

/** An object being copied. `K` is the type of the key that identifies a finished copy. */
export interface CopiedObject<K> {
  ref: ObjectRef;
  /** The encoded value. Its views are valid only until the copy completes. */
  message: EncodedValue;
  /** The copies of the objects that it contains, in the order of its references. */
  contained: K[];
  containers: Containers;
  /** Set if a live ref in the original, at any depth, became a dead ref in the copy: the error that caused it. */
  loss: Error | undefined;
}

/** How many of the objects that are copied later may contain an object. */
export type Containers = "none" | "one" | "many";

export interface CopyTarget<K> {
  /** Called with each stored message before its contents are copied. It may throw an error for which `isUnreadable` holds. */
  check?(message: EncodedValue): void;
  copy(object: CopiedObject<K>): Promise<K>;
  /** Returns what a container gets in place of an object that cannot be read. */
  dead(ref: ObjectRef, containers: Containers, cause: Error): K | Promise<K>;
  /** Whether several objects may contain this one. If not, its copy isn't cached, and would be repeated if needed. */
  isShared(ref: ObjectRef): boolean;
}

interface Copy<K> {
  readonly key: K;
  readonly loss: Error | undefined;
}

/** The form in which objects are copied. Neither has the deleted or replaced entries of collections. */
export type CopyForm =
  /** Parts are merged into the values. */
  | { sharesParts: false }
  /** Bases are objects of their own. `pause` is called between the steps of rewriting one. */
  | { sharesParts: true; pause(): Promise<void> | undefined };

/** An object whose contents are being copied. */
interface OpenObject<K> {
  readonly ref: ObjectRef;
  readonly containers: Containers;
  /** The copies of the references that have been processed so far. */
  readonly contained: K[];
  /** Set on the first read, after merging any parts, because that changes the references. */
  references?: readonly ObjectRef[];
  flattened?: Flattened;
  /** Its parts, by their indexes among the references. */
  bases?: ReadonlyMap<number, Base>;
  /** Set if it is such a part. */
  readonly base?: Base | undefined;
  /** Whether other objects may contain its contents, even those that it alone contains in the store. */
  sharesContents: boolean;
  loss?: Error | undefined;
}

/** Copies each object once, after the objects that it contains. A ref whose object cannot be read becomes a dead one. */
export class ObjectCopier<K> {
  readonly #store: Store;
  readonly #pruner: Pruner | undefined;
  readonly #target: CopyTarget<K>;
  /** Copies that several objects may contain. */
  readonly #copies = new Map<string | Base, Copy<K>>();

  /** `store` must come from `openMessages`. From now on, it reads spilled objects from disk without restoring them. */
  constructor(store: Store, form: CopyForm, target: CopyTarget<K>) {
    this.#store = store;
    this.#pruner = form.sharesParts ? new Pruner(store, form.pause) : undefined;
    this.#target = target;
    attachmentOf(store).spilled.readsFromDisk = true;
  }

  /**
   * Copies `root`. Set `isContained` if another object may contain it.
   *
   * @throws an error for which `isUnreadable` holds, if the root or one of its parts is gone; the errors of the target
   */
  async copy(root: ObjectRef, isContained: boolean, copyRoot = this.#target.copy): Promise<Copy<K>> {
    let copy = isContained ? this.#copies.get(idText(root)) : undefined;
    if (copy !== undefined) return copy;
    // Iterative, because deeply nested objects would overflow the call stack.
    const open = [openObject<K>(root, isContained ? this.#containersOf(root) : "none")];
    for (let top = open.at(-1); top !== undefined; top = open.at(-1)) {
      if (copy !== undefined) top.contained.push(copy.key);
      top.loss ??= copy?.loss;
      const ref = top.references?.[top.contained.length];
      if (ref === undefined) {
        copy = await this.#advance(open, open.length === 1 ? copyRoot : this.#target.copy);
        continue;
      }
      const base = top.bases?.get(top.contained.length);
      copy = this.#copies.get(base ?? idText(ref));
      if (copy === undefined) open.push(openObject(ref, top.sharesContents ? "many" : this.#containersOf(ref), base));
    }
    return copy!;
  }

  /** Reads the last open object, and copies it unless its contents must come first. */
  async #advance(open: OpenObject<K>[], copy: CopyTarget<K>["copy"]): Promise<Copy<K> | undefined> {
    const top = open.at(-1)!;
    const { ref, base, contained, containers, loss } = top;
    const advance = async (message: EncodedValue) => {
      top.references ??= message.references;
      if (contained.length < top.references.length) return undefined;
      const done = { key: await copy({ ref, message, contained, containers, loss }), loss };
      if (containers === "many") this.#copies.set(base ?? idText(ref), done);
      if (base !== undefined) base.message = undefined;
      open.pop();
      return done;
    };
    try {
      if (base?.message !== undefined) return await advance(applied(this.#store, undefined, base.message));
      return await this.#store.lease(ref).useInternally(async leased => {
        const stored = leased as EncodedValue;
        if (top.references === undefined) await this.#open(top, stored);
        return await advance(top.flattened === undefined ? stored : applied(this.#store, stored, top.flattened));
      });
    } catch (error) {
      if (!isUnreadable(this.#store, error)) throw error;
      let failed = open.pop()!.ref;
      // A value cannot be decoded without one of its parts.
      if (open.at(-1)?.bases?.has(open.at(-1)!.contained.length)) failed = open.pop()!.ref;
      if (open.length === 0) throw error;
      const key = await this.#target.dead(failed, open.at(-1)!.containers === "many" ? "many" : "one", error);
      return { key, loss: isLoss(this.#store, failed, error) ? error : undefined };
    }
  }

  #containersOf(ref: ObjectRef): Containers {
    return this.#target.isShared(ref) ? "many" : "one";
  }

  async #open(object: OpenObject<K>, stored: EncodedValue): Promise<void> {
    this.#target.check?.(stored);
    // Python may write the layers of a version in place, so an object without parts can have them too.
    if (envelopeOf(stored.inband) === undefined || isPart(stored.inband)) return;
    if (this.#pruner === undefined) {
      object.flattened = await flattenMessage(this.#store, stored);
      return;
    }
    // The entries of one part may end up in several objects.
    object.sharesContents ||= partRefsOf(stored)
      .values()
      .some(part => this.#target.isShared(part));
    const pruned = await this.#pruner.prune(stored, object.sharesContents);
    if (pruned !== undefined) [object.flattened, object.bases] = [pruned.message, pruned.bases];
  }
}

function openObject<K>(ref: ObjectRef, containers: Containers, base?: Base): OpenObject<K> {
  // Objects inside a shared object count as shared too: a loader that stores it again also needs them again.
  return { ref, containers, base, contained: [], sharesContents: containers === "many" };
}

/**
 * Whether an error means that an object can't be read now. NotSealedError occurs for a task's pending result and for an
 * object on another node, and TimedOutError when fetching a part from another node. A SpillError counts only if a restart
 * has taken overflow files away, because it would otherwise make every later save fail.
 */
export function isUnreadable(store: Store, error: unknown): error is Error {
  if (error instanceof SpillError) return attachmentOf(store).reclaimer.overflow.hasLostFiles();
  return [FreedError, ObjectLostError, NotSealedError, TimedOutError].some(Class => error instanceof Class);
}

/** Whether a contained object could not be copied although nobody has freed it. A ref with slot 0 was dead before. */
function isLoss(store: Store, ref: ObjectRef, error: Error): boolean {
  return ref.slot !== 0 && (!(error instanceof FreedError) || store.contains(ref));
}
