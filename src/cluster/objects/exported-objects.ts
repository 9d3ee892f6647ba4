import { now } from "../../base/clock.ts";
import { ObjectLostError } from "../../base/errors.ts";
import { Code } from "../../native/code.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { NodeAccess } from "../../store/node/node-access.ts";
import { EXPORT_PIN_POLL_MS, EXPORT_PIN_RENEWAL_MS, EXPORT_PIN_TTL_MS } from "../timeouts.ts";
import { REF_WORDS, type ReferencesRequest } from "./messages.ts";
import { joinWords, refKey } from "./ref-key.ts";

/** Objects scanned per `update` call, to avoid blocking the event loop. */
const SCAN_BATCH = 50_000;

type PinName = readonly [number, number, number];

/** Records that a peer references or caches a local object. */
interface Interest {
  readonly node: string;
  /** Sequence number of the peer's request that reported this interest. */
  readonly at: number;
  /** True if the peer needs the object. False if it only caches a copy and wants to know when the object is freed. */
  readonly keeps: boolean;
}

interface Exported {
  readonly words: Uint32Array;
  /** One entry per peer. This is an array because creating a Map per object would take longer than the fetch. */
  interests: readonly Interest[];
  /** The pin that keeps the object alive. Set only while some peer needs the object. */
  pin: PinName | undefined;
  pinnedAt: number;
}

/** Tracks the local objects that peers know about. An object that peers need has one pin for all of them. */
export class ExportedObjects {
  readonly #access: NodeAccess;
  readonly #objects = new Map<string, Exported>();
  readonly #restoring = new Set<string>();
  /** Whether the next `update` starts a new scan for freed objects, instead of continuing the current one. */
  #isStart = true;
  /** When the last scan started, and the store's count of freed objects at that time. */
  #startedAt = 0;
  #freedTotal = -1;
  /** For each peer, the sequence number of its last full list of references. Older requests are obsolete. */
  readonly #fullListAt = new Map<string, number>();
  /** Iterator over `#objects` that tracks how far the current scan for freed objects has got. */
  #entries = this.#objects.entries();

  constructor(access: NodeAccess) {
    this.#access = access;
  }

  get size(): number {
    return this.#objects.size;
  }

  /** Number of objects that peers need. */
  get needed(): number {
    return this.#objects.values().reduce((sum, { pin }) => sum + Number(pin !== undefined), 0);
  }

  /** Returns the peers on whose behalf this object is pinned. */
  neededBy(ref: ObjectRef): string[] {
    const object = this.#objects.get(refKey([ref.slot, ref.a, ref.b, ref.c, ref.d]));
    return object?.pin === undefined ? [] : object.interests.flatMap(({ node, keeps }) => (keeps ? [node] : []));
  }

  /** Number of objects that each peer references or caches. */
  counts(): Map<string, number> {
    const counts = new Map<string, number>();
    for (const { interests } of this.#objects.values())
      for (const { node } of interests) counts.set(node, (counts.get(node) ?? 0) + 1);
    return counts;
  }

  /** Records that a peer needs the objects in `refs` or, if `keeps` is false, only caches them. Skips lost objects. */
  add(node: string, at: number, refs: Uint32Array, keeps = true): void {
    const alone = [{ node, at, keeps }];
    for (let i = 0; i < refs.length; i += REF_WORDS) {
      const key = refKey(refs, i);
      const object = this.#objects.get(key) ?? {
        words: refs.slice(i, i + REF_WORDS),
        interests: [],
        pin: undefined,
        pinnedAt: 0,
      };
      if ((interestOf(object, node)?.at ?? this.#fullListAt.get(node) ?? -1) > at) continue;
      object.interests = object.interests.length === 0 ? alone : [...withoutNode(object, node), ...alone];
      const code = this.#pinIfNeeded(object);
      if (code !== Code.LOST) this.#objects.set(key, object);
      else this.#objects.delete(key);
      // Pinning failed. Force a scan, which retries the pin or notifies the peer that the object was freed.
      if (code !== 0) this.#freedTotal = -1;
    }
  }

  /** Applies a peer's changes. Requests can arrive out of order, so an older one must never undo a newer one. */
  apply(node: string, { at, whole, add, cache, drop, free }: ReferencesRequest): void {
    this.add(node, at, add);
    this.add(node, at, cache, false);
    if (whole && at > (this.#fullListAt.get(node) ?? -1)) {
      this.#fullListAt.set(node, at);
      // Force a scan for freed objects: the peer may have missed notices for its cached copies while it was away.
      this.#freedTotal = -1;
      this.#dropOthers(node, at, [add, cache]);
    }
    for (let i = 0; i < drop.length; i += REF_WORDS) this.#drop(refKey(drop, i), node, at);
    for (let i = 0; i < free.length; i += REF_WORDS) this.#access.free(free.subarray(i, i + REF_WORDS));
  }

  /**
   * Wraps the restore of a spilled object. If its file is damaged, the object disappears despite its pin. `update` must
   * not report that as a free: readers would get the wrong error, and peers would free their intact copies.
   */
  async restoring(ref: ObjectRef, restore: () => Promise<unknown>): Promise<void> {
    const key = refKey([ref.slot, ref.a, ref.b, ref.c, ref.d]);
    this.#restoring.add(key);
    try {
      await restore();
    } catch (error) {
      if (error instanceof ObjectLostError) this.#objects.delete(key);
      throw error;
    } finally {
      this.#restoring.delete(key);
    }
  }

  /** Drops all references of a peer that is gone. */
  forget(node: string): void {
    this.#fullListAt.delete(node);
    for (const key of [...this.#objects.keys()]) this.#drop(key, node, Number.POSITIVE_INFINITY);
  }

  /**
   * Scans the next batch of objects, renewing old pins. Returns the freed objects, grouped by the peers to notify.
   * `freedTotal` is the store's count of freed objects.
   */
  update(freedTotal: number): Map<string, Uint32Array> {
    if (this.#isStart) {
      const time = now();
      if (freedTotal === this.#freedTotal && time - this.#startedAt < EXPORT_PIN_POLL_MS) return new Map();
      this.#freedTotal = freedTotal;
      this.#startedAt = time;
    }
    const objects = this.#nextObjects();
    const words = objects.map(([, { words }]) => words);
    const states = this.#access.states(new Int32Array(joinWords(words, REF_WORDS)));
    const freed = new Map<string, Uint32Array[]>();
    for (const [i, [key, object]] of objects.entries()) {
      if (this.#objects.get(key) !== object) continue;
      if (states[i] === Code.LOST && this.#restoring.has(key)) {
        // The object is being restored from disk, and that may have failed. Decide in a later scan, once it is over.
        this.#freedTotal = -1;
      } else if (states[i] === Code.FREED || states[i] === Code.LOST) {
        this.#objects.delete(key);
        // Notify peers of a free, but not of an eviction, which leaves their copies valid. Pinned objects are never
        // evicted, so a pinned object that is gone was freed.
        const isPinned = object.pin !== undefined && now() - object.pinnedAt < EXPORT_PIN_TTL_MS;
        if (states[i] === Code.FREED || isPinned)
          for (const { node } of object.interests) freed.getOrInsert(node, []).push(object.words);
      } else if (object.pin === undefined) {
        // Pinning failed earlier, because the object was not sealed yet or there was no room for a pin.
        if (this.#pinIfNeeded(object) !== 0) this.#freedTotal = -1;
      } else if (now() - object.pinnedAt > EXPORT_PIN_RENEWAL_MS) {
        this.#renew(object);
      }
    }
    return new Map([...freed].map(([node, list]) => [node, joinWords(list, REF_WORDS)]));
  }

  // Pins or unpins an object, depending on whether any peer needs it. Returns 0, or the error code of a failed pin.
  #pinIfNeeded(object: Exported): number {
    const isNeeded = object.interests.some(({ keeps }) => keeps);
    if (isNeeded && object.pin === undefined) return this.#renew(object);
    if (!isNeeded && object.pin !== undefined) {
      this.#access.unpin(object.words, object.pin);
      object.pin = undefined;
    }
    return 0;
  }

  #renew(object: Exported): number {
    const pin = this.#access.pin(object.words, EXPORT_PIN_TTL_MS);
    if (typeof pin === "number") return pin;
    if (object.pin !== undefined) this.#access.unpin(object.words, object.pin);
    object.pin = pin;
    object.pinnedAt = now();
    return 0;
  }

  #drop(key: string, node: string, at: number): void {
    const object = this.#objects.get(key);
    const interest = object && interestOf(object, node);
    if (object === undefined || interest === undefined || interest.at > at) return;
    object.interests = withoutNode(object, node);
    this.#pinIfNeeded(object);
    if (object.interests.length === 0) this.#objects.delete(key);
  }

  #dropOthers(node: string, at: number, known: readonly Uint32Array[]): void {
    const keys = new Set<string>();
    for (const refs of known) for (let i = 0; i < refs.length; i += REF_WORDS) keys.add(refKey(refs, i));
    for (const key of [...this.#objects.keys()]) if (!keys.has(key)) this.#drop(key, node, at);
  }

  #nextObjects(): [string, Exported][] {
    const objects: [string, Exported][] = [];
    this.#isStart = false;
    while (objects.length < SCAN_BATCH) {
      const { value, done } = this.#entries.next();
      if (done) {
        this.#isStart = true;
        this.#entries = this.#objects.entries();
        break;
      }
      objects.push(value);
    }
    return objects;
  }
}

function interestOf({ interests }: Exported, node: string): Interest | undefined {
  return interests.find(interest => interest.node === node);
}

function withoutNode({ interests }: Exported, node: string): Interest[] {
  return interests.filter(interest => interest.node !== node);
}
