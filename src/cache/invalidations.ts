import { arrayOver } from "../native/views.ts";
import { xxHash32, xxHash64 } from "../runtime/values/hash.ts";
import type { SharedStructure } from "../store/shared/structures.ts";
import { namesAlong, parseEntryName } from "./names.ts";

export const INVALIDATIONS_NAME = "ended";

/** Two header words precede the slots: the last sequence number, and the count of completed invalidations. */
const FIRST_SLOT = 2;
const NUMBER = 0;
const CHANGES = 1;

/** A flag in the upper half of the CHANGES word: a tag of this cache has been expired. */
const HAS_EXPIRATIONS = 2 ** 30;

/** Bounds on the table's number of slots for tags. For N of them, it has N/4 words for keys and N/4 for namespaces. */
const MIN_SLOTS = 4096;
const MAX_SLOTS = 65_536;
const WORDS_PER_TAG_SLOT = 1.5;

/** One 8-byte slot is allocated per this much cache capacity. */
const BYTES_PER_SLOT = 512;

/** Maximum linear probes when looking up a namespace's slot. */
const MAX_PROBES = 32;

const MAX_CACHED_LEVELS = 1024;

/** The filter's words: the invalidations that it has counted, a sequence number up to which it has all, and its bits. */
const Filter = { COUNT: 0, COMPLETE: 1, BITS: 2 } as const;
const MULTIPLIERS = [0x9e3779b1, 0x85ebca77, 0xc2b2ae3d, 0x27d4eb2f];

function bitsOf(filter: Uint32Array, name: string): number[] {
  const [hash, scale] = [xxHash32(name), (32 * (filter.length - Filter.BITS)) / 2 ** 32];
  return MULTIPLIERS.map(factor => 32 * Filter.BITS + Math.floor((Math.imul(hash, factor) >>> 0) * scale));
}

/** The size of the table in a cache of this capacity. */
export function invalidationBytes(capacity: number): number {
  const wanted = 2 ** Math.round(Math.log2(capacity / BYTES_PER_SLOT));
  return bytesFor(Math.min(MAX_SLOTS, Math.max(MIN_SLOTS, wanted)));
}

/** The number of slots for tags in a table of this size, or undefined if no table has that size. */
export function tagSlotsIn(bytes: number): number | undefined {
  for (let slots = MIN_SLOTS; slots <= MAX_SLOTS; slots *= 2) if (bytesFor(slots) === bytes) return slots;
  return undefined;
}

function bytesFor(slots: number): number {
  return (FIRST_SLOT + WORDS_PER_TAG_SLOT * slots) * BigInt64Array.BYTES_PER_ELEMENT;
}

/**
 * Constant-time invalidation of entries by tag or namespace, and of keys whose value is being computed. Each
 * invalidation takes the next sequence number and writes it to a slot in a shared table, which invalidates all older
 * entries that depend on the slot. Tags are hashed to slots, so a collision may invalidate extra entries, but none is
 * ever missed. Tags, keys and namespaces use separate regions, because a collision with a namespace could invalidate
 * the whole cache.
 */
export class Invalidations {
  /** The number by which native calls identify the shared memory that holds the table. */
  readonly token: number;
  #words: BigInt64Array;
  /** The number of slots for tags. */
  readonly tagSlots: number;
  /** The same words as pairs of 32-bit halves. */
  #halves: Int32Array;
  /** The results of `levelsOfName`, by the start of the name. */
  readonly #levels = new Map<string, readonly number[]>();
  /** A Bloom filter of deleted keys, which tells them from others in their slots. Absent if there was no room. */
  deleted: Uint32Array | undefined;

  constructor({ buffer, token }: SharedStructure) {
    this.token = token;
    this.#words = arrayOver(BigInt64Array, buffer);
    this.tagSlots = (this.#words.length - FIRST_SLOT) / WORDS_PER_TAG_SLOT;
    this.#halves = arrayOver(Int32Array, buffer);
  }

  close(): void {
    this.#words = new BigInt64Array(0);
    this.#halves = new Int32Array(0);
    this.deleted = undefined;
  }

  /** The current sequence number. An entry records it when its computation starts. */
  get sequence(): number {
    // Reading two halves is ten times as fast as reading a BigInt. Retry if the upper half changed in between.
    for (;;) {
      const upper = this.#halves[NUMBER + 1]!;
      const number = upper * 2 ** 32 + (this.#halves[NUMBER]! >>> 0);
      if (upper === this.#halves[NUMBER + 1]!) return number;
    }
  }

  /** A counter that changes after every invalidation. */
  get changes(): number {
    return this.#halves[CHANGES * 2]!;
  }

  /** Whether `expireByTag` has ever been called on this cache. */
  get hasExpirations(): boolean {
    return (this.#halves[CHANGES * 2 + 1]! & HAS_EXPIRATIONS) !== 0;
  }

  /** Returns the index of a table position among the slots for tags, or undefined if it is another kind of slot. */
  tagIndexOf(slot: number): number | undefined {
    return slot >= FIRST_SLOT && slot - FIRST_SLOT < this.tagSlots ? slot - FIRST_SLOT : undefined;
  }

  /** Returns the table position for a tag. `level` is the position for the tag's namespace, and identifies it. */
  slotOfTag(level: number, tag: string): number {
    return FIRST_SLOT + (xxHash32(`${level}:${tag}`) % this.tagSlots);
  }

  /** Returns the table position that records deletions of `name`, so that a running computation can detect them. */
  slotOfKey(name: string): number {
    return FIRST_SLOT + this.tagSlots + (xxHash32(name) % (this.tagSlots / 4));
  }

  /** Returns a table position, and a value that it exceeds if `name` is deleted after `since`. Hashes only if needed. */
  guardOfKey(name: string, since: number): { word: number; max: number } {
    if (since === this.sequence) return { word: NUMBER, max: since };
    const filter = this.deleted;
    // Read this before the bits, which then include every deletion up to it.
    const complete = filter === undefined ? 0 : Atomics.load(filter, Filter.COMPLETE);
    const isIntact = filter && bitsOf(filter, name).some(bit => !(Atomics.load(filter, bit >>> 5) & (1 << bit)));
    return { word: this.slotOfKey(name), max: isIntact ? Math.max(since, complete) : since };
  }

  /** Returns the table position that records a namespace's `clear`. Collisions need thousands of namespaces. */
  slotOfNamespace(prefix: string): number {
    return this.#slotOfHash(BigInt.asIntN(64, xxHash64(prefix)) || 1n);
  }

  /** Returns the table positions of the cache's root, and then of each nested namespace. */
  levelsOf(namespaces: readonly string[]): number[] {
    return namesAlong(namespaces).map(({ prefix }) => this.slotOfNamespace(prefix));
  }

  /** Like `levelsOf`, for an object's name. A hashed name hides all but the root. */
  levelsOfName(name: string): readonly number[] {
    const { key, namespaces = [] } = parseEntryName(name) ?? {};
    if (this.#levels.size >= MAX_CACHED_LEVELS) this.#levels.clear();
    const start = namespaces.length === 0 ? "" : name.slice(0, name.length - key!.length);
    return this.#levels.getOrInsertComputed(start, () => this.levelsOf(namespaces));
  }

  /** Returns this table's position for the namespace that has `slot` in another table. */
  levelFrom(other: Invalidations, slot: number): number {
    return this.#slotOfHash(other.#words[slot - 1]!);
  }

  /** Returns the table positions of all namespaces that have been used. */
  namespaceSlots(): number[] {
    const slots: number[] = [];
    for (let at = FIRST_SLOT + 1.25 * this.tagSlots; at < this.#words.length; at += 2)
      if (this.#words[at] !== 0n) slots.push(at + 1);
    return slots;
  }

  /** Allocates slots for the namespaces of `other`. Returns whether every tag now has the same slot in both tables. */
  adoptNamespaces(other: Invalidations): boolean {
    if (other.tagSlots !== this.tagSlots) return false;
    return other.namespaceSlots().every(slot => this.levelFrom(other, slot) === slot);
  }

  #slotOfHash(hash: bigint): number {
    const words = this.#words;
    const pairs = this.tagSlots / 8;
    const first = FIRST_SLOT + 1.25 * this.tagSlots;
    const home = Number(BigInt.asUintN(32, hash)) % pairs;
    // A closed cache has released its table. It still returns namespaces, whose calls throw.
    if (words.length === 0) return first;
    // Each bucket is two words: the namespace's hash, then the sequence number of its last `clear`.
    for (let probe = 0; probe < MAX_PROBES; probe++) {
      const at = first + 2 * ((home + probe) % pairs);
      const owner = Atomics.compareExchange(words, at, 0n, hash);
      if (owner === 0n || owner === hash) return at + 1;
    }
    return first + 2 * home + 1;
  }

  /** Invalidates the entries that depend on this slot and whose computation has started. For a key, pass its `name`. */
  invalidate(slot: number, name?: string): void {
    this.#raise(slot, this.#nextSequence(name));
    // Increment the change counter last, because readers revalidate their entries only when it changes.
    Atomics.add(this.#words, CHANGES, 1n);
  }

  #nextSequence(name?: string): bigint {
    const [filter, sequence] = [this.deleted, Atomics.add(this.#words, NUMBER, 1n) + 1n];
    if (filter === undefined) return sequence;
    if (name !== undefined) for (const bit of bitsOf(filter, name)) Atomics.or(filter, bit >>> 5, 1 << bit);
    // A process that dies here does not count, so COMPLETE never passes its deletion.
    const count = Atomics.add(filter, Filter.COUNT, 1) + 1;
    if (count === Number(Atomics.load(this.#words, NUMBER))) Atomics.store(filter, Filter.COMPLETE, count);
    return sequence;
  }

  /** Skips sequence numbers, so that later invalidations also affect entries that come from another cache. */
  advanceTo(sequence: number): void {
    this.#raise(NUMBER, BigInt(sequence));
  }

  #raise(at: number, number: bigint): void {
    for (let now = Atomics.load(this.#words, at); now < number;) {
      const seen = Atomics.compareExchange(this.#words, at, now, number);
      if (seen === now) break;
      now = seen;
    }
  }

  /** Takes a sequence number for an expiration, which `record` stores elsewhere. */
  expire(record: (sequence: bigint) => void): void {
    Atomics.or(this.#words, CHANGES, BigInt(HAS_EXPIRATIONS) << 32n);
    record(this.#nextSequence());
    Atomics.add(this.#words, CHANGES, 1n);
  }

  /** Whether none of the slots has been invalidated after sequence number `since`. */
  isAlive(since: number, slots: readonly number[]): boolean {
    if (since === this.sequence) return true;
    for (const slot of slots) if (Number(this.#words[slot]!) > since) return false;
    return true;
  }
}
