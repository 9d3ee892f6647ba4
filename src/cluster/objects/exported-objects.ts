import { now } from "../../base/clock.ts";
import { ObjectLostError } from "../../base/errors.ts";
import { Code } from "../../native/code.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { NodeAccess } from "../../store/node/node-access.ts";
import { EXPORT_PIN_POLL_MS, EXPORT_PIN_RENEWAL_MS, EXPORT_PIN_TTL_MS } from "../timeouts.ts";
import { REF_WORDS, type ReferencesRequest } from "./messages.ts";
import { joinWords, refKey } from "./ref-key.ts";

/** Objects that one call of `update` looks at, so that the event loop is not blocked. */
const STEP = 50_000;

type PinName = readonly [number, number, number];

/** What another node has of an object. */
interface Interest {
  readonly node: string;
  /** The number of the request that said so. */
  readonly at: number;
  /** The node needs the object. Otherwise it has a copy in its cache, and wants to know when the object is freed. */
  readonly keeps: boolean;
}

interface Exported {
  readonly words: Uint32Array;
  /** One for each node. A Map for each object would cost more than its pull. */
  interests: readonly Interest[];
  /** While a node needs the object. */
  pin: PinName | undefined;
  pinnedAt: number;
}

/** The objects of this node that other nodes know. Those that a node needs have one pin each, which keeps them. */
export class ExportedObjects {
  readonly #access: NodeAccess;
  readonly #objects = new Map<string, Exported>();
  readonly #restoring = new Set<string>();
  /** The next call of `update` begins with the first object. */
  #isStart = true;
  /** When it last did, and the count of that time. */
  #startedAt = 0;
  #freedTotal = -1;
  /** The numbers of the last whole lists. A node no longer needs what only an older request says. */
  readonly #wholes = new Map<string, number>();
  /** Where the next call of `update` continues. */
  #entries = this.#objects.entries();

  constructor(access: NodeAccess) {
    this.#access = access;
  }

  get size(): number {
    return this.#objects.size;
  }

  /** How many objects other nodes need. */
  get needed(): number {
    return this.#objects.values().reduce((sum, { pin }) => sum + Number(pin !== undefined), 0);
  }

  /** The nodes that need an object, which has a pin for them. */
  neededBy(ref: ObjectRef): string[] {
    const object = this.#objects.get(refKey([ref.slot, ref.a, ref.b, ref.c, ref.d]));
    return object?.pin === undefined ? [] : object.interests.flatMap(({ node, keeps }) => (keeps ? [node] : []));
  }

  /** How many objects each node knows. */
  counts(): Map<string, number> {
    const counts = new Map<string, number>();
    for (const { interests } of this.#objects.values())
      for (const { node } of interests) counts.set(node, (counts.get(node) ?? 0) + 1);
    return counts;
  }

  /** Notes that a node needs objects, five words each, or has copies of them. Those that are lost are left out. */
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
      if ((interestOf(object, node)?.at ?? this.#wholes.get(node) ?? -1) > at) continue;
      object.interests = object.interests.length === 0 ? alone : [...withoutNode(object, node), ...alone];
      const code = this.#pinIfNeeded(object);
      if (code !== Code.LOST) this.#objects.set(key, object);
      else this.#objects.delete(key);
      // The next update tries again, or tells the node that the object was freed.
      if (code !== 0) this.#freedTotal = -1;
    }
  }

  /** Applies a node's changes. Requests may overtake each other, so an older one never undoes a newer one. */
  apply(node: string, { at, whole, add, cache, drop, free }: ReferencesRequest): void {
    this.add(node, at, add);
    this.add(node, at, cache, false);
    if (whole && at > (this.#wholes.get(node) ?? -1)) {
      this.#wholes.set(node, at);
      // Copies may be of objects that were freed while the node was away.
      this.#freedTotal = -1;
      this.#dropOthers(node, at, [add, cache]);
    }
    for (let i = 0; i < drop.length; i += REF_WORDS) this.#drop(refKey(drop, i), node, at);
    for (let i = 0; i < free.length; i += REF_WORDS) this.#access.free(free.subarray(i, i + REF_WORDS));
  }

  /**
   * Runs the restore of a spilled object. If its file is damaged, the object leaves the store in spite of its pin, which
   * `update` must not report as a free: readers would get the wrong error, and other nodes would free their intact copies.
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

  /** The node has ended: nothing is kept for it any more. */
  forget(node: string): void {
    this.#wholes.delete(node);
    for (const key of [...this.#objects.keys()]) this.#drop(key, node, Number.POSITIVE_INFINITY);
  }

  /**
   * Replaces old pins, and returns freed objects by the nodes that know them. One call looks at a part of all objects. `freedTotal`: a count
   * that grows with each freed object of the store.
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
        // The next update checks it again.
        this.#freedTotal = -1;
      } else if (states[i] === Code.FREED || states[i] === Code.LOST) {
        this.#objects.delete(key);
        // An evicted object only left this cache. Copies elsewhere are as good as before. A pinned one can only have been freed.
        const isPinned = object.pin !== undefined && now() - object.pinnedAt < EXPORT_PIN_TTL_MS;
        if (states[i] === Code.FREED || isPinned)
          for (const { node } of object.interests) push(freed, node, object.words);
      } else if (object.pin === undefined) {
        // An object that had no bytes yet, or no space for a pin.
        if (this.#pinIfNeeded(object) !== 0) this.#freedTotal = -1;
      } else if (now() - object.pinnedAt > EXPORT_PIN_RENEWAL_MS) {
        this.#renew(object);
      }
    }
    return new Map([...freed].map(([node, list]) => [node, joinWords(list, REF_WORDS)]));
  }

  // Returns 0, or why there is no pin.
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
    while (objects.length < STEP) {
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

function push<K, V>(lists: Map<K, V[]>, key: K, value: V): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}
