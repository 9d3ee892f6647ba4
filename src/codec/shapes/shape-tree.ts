// The shapes that this thread reads often, as a tree. A decoder compares an object's keys with those of one shape. Where
// they differ, it continues with the child that forks off at that key. The root has no keys, so every object forks there.

import { addKeyReader, USES_BEFORE_KEY_READER, type Variant } from "../jit/key-reader.ts";
import { MAX_KNOWN_KEYS, type Reader, ShapeCode } from "../jit/shape-code.ts";
import { MAX_SHAPE_KEY_LENGTH } from "../wire/constants.ts";
import { encodeKey, hashKey, isKeyAt, keySizeAt, mix, storeKey } from "../wire/encoded-keys.ts";
import { utf8Length } from "../wire/text.ts";
import { sizeOfKeys } from "./keys.ts";
import { ReadShape } from "./read-shapes.ts";

/** A shape enters the tree once it was seen about this often, which dictionaries with ever new keys never are. */
export const SIGHTINGS = 4;
/** Further sightings before a shape that is still not found is offered again. */
const RETRY_SIGHTINGS = 56;
/** What a sighting adds to a shape's score. One of another shape in the same slot subtracts 1. */
const SIGHTING_SCORE = 4;
/** Scores restart after this many sightings. If shapes recur less often, the tree would hold too few of them to pay. */
export const SIGHTINGS_PER_PERIOD = 1 << 14;
/** Limit on the total weight of the shapes. A key weighs about 1, and takes about 200 bytes with its code. */
export const MAX_WEIGHT = 1 << 16;
const SLOT_BITS = 12;
const GUESS_BITS = 10;
/** Limits the time of a lookup, also for keys that were chosen to collide. */
const MAX_BUCKET_SHAPES = 16;
/** With many optional keys, following more forks would take longer than it saves. Frequent shapes come first. */
const MAX_DEPTH = 6;

/** A shape becomes the first guess each time that it was read this often without a reader. A power of two. */
const USES_PER_GUESS = 32;

export class TreeShape extends ShapeCode {
  /** The next shape in its bucket. */
  next: TreeShape | null = null;
  isDropped = false;
  /** Reads the properties of a plain object that probably has these keys. */
  keyReader: Reader | null = null;
  readonly depth: number;
  /** The number of keys, which spares lookups a cache miss. */
  readonly count: number = this.keys.length;
  private followed = 0;
  /** The entry for a message's table of shapes, if the object is plain. */
  readonly plain: ReadShape = new ReadShape(this.keys, null, [], this);

  /**
   * @param words the encoded keys; see `storeKey`
   * @param forkAt the index of the first key that differs from the parent's
   * @param slot its `guessSlot`
   */
  constructor(
    keys: readonly string[],
    readonly words: Int32Array,
    readonly hash: number,
    readonly parent: TreeShape | null,
    readonly forkAt: number,
    private readonly slot: number,
  ) {
    super(keys);
    this.depth = parent === null ? 0 : parent.depth + 1;
  }

  /** Counts a plain object that was read without `keyReader`. */
  countUse(values: readonly unknown[]): void {
    if ((++this.followed & (USES_PER_GUESS - 1)) !== 0 || this.isDropped) return;
    guesses[this.slot] = this;
    if (this.followed < USES_BEFORE_KEY_READER) return;
    this.followed = 0;
    if (this.keyReader === null) variants[this.slot] = addKeyReader(this, values, variants[this.slot]!);
  }
}

/** Its words match no key. */
export const ROOT = new TreeShape([], Int32Array.of(1, -1), 0, null, -1, 0);

const buckets: (TreeShape | null)[] = new Array(1 << SLOT_BITS).fill(null);
/** The shape with which to start an object, by `guessSlot`. It is only a shortcut from the root. */
export const guesses: TreeShape[] = new Array(1 << GUESS_BITS).fill(ROOT);
/** The shapes that have the newest key reader of each guess slot. */
const variants: Variant[][] = new Array(1 << GUESS_BITS).fill([]);
const keyCopies = new Map<string, string>();
let shapes: TreeShape[] = [];
let weight = 0;
/** Whether a shape did not fit in this period. */
let hasRefused = false;
let sightings = 0;

/** The hashes of shapes that are not in the tree, each followed by its score. */
const candidates = new Int32Array(2 << SLOT_BITS);

function slotOf(hash: number): number {
  return hash >>> (32 - SLOT_BITS);
}

/** Hashes an object's number of keys, and the first two bytes of its first key. */
export function guessSlot(count: number, first: number, second: number): number {
  return Math.imul((count << 16) | (first << 8) | second, 0x9e3779b1) >>> (32 - GUESS_BITS);
}

/** Returns the highest shape that starts with the first `length` keys of `shape`. All others descend from it. */
function ownerOf(shape: TreeShape, length: number): TreeShape {
  let owner = shape;
  while (owner.forkAt >= length) owner = owner.parent!;
  return owner;
}

/** Hashes the fork from `parent` at the key `index`, for objects with `count` keys. */
function hashFork(parent: TreeShape, index: number, count: number, keyHash: number): number {
  return mix(mix(parent.hash, (index << 16) | count), keyHash);
}

/** Returns a shape of `count` keys that starts like `shape`, but has the key at `p` as key `index`, at `words[w]`. */
export function findFork(
  shape: TreeShape,
  index: number,
  count: number,
  w: number,
  view: DataView,
  p: number,
  end: number,
): TreeShape | null {
  const owner = ownerOf(shape, index);
  if (owner !== shape && isKeyAt(owner.words, w, view, p, end)) return owner;
  const size = keySizeAt(view, p, end);
  if (size === 0) return null;
  const hash = hashFork(owner, index, count, hashKey(view, p, size));
  for (let fork = buckets[slotOf(hash)] as TreeShape | null; fork !== null; fork = fork.next) {
    if (fork.hash !== hash || fork.parent !== owner || fork.forkAt !== index || fork.count !== count) continue;
    if (isKeyAt(fork.words, w, view, p, end)) return fork;
  }
  return null;
}

/**
 * Counts an object whose shape is not in the tree, and returns whether to add that. Its first `length` keys are those of
 * `shape`, and `rest` is a hash of the others.
 */
export function isFrequent(shape: TreeShape, length: number, rest: number): boolean {
  const parent = ownerOf(shape, length);
  const hash = mix(mix(parent.hash, length), rest);
  sightings = (sightings + 1) % SIGHTINGS_PER_PERIOD;
  if (sightings === 0) candidates.fill(0);
  // Every shape that is frequent enough to enter the tree has been used by the end of a period.
  if (sightings === 0 && hasRefused) sweep();
  const at = 2 * slotOf(hash);
  if (candidates[at] !== hash) {
    if (--candidates[at + 1]! > 0) return false;
    candidates[at] = hash;
    candidates[at + 1] = 0;
  }
  candidates[at + 1]! += SIGHTING_SCORE;
  // Each fork on the way to a rare shape is a cache miss, so a deeper shape must be more frequent.
  if (candidates[at + 1]! < (SIGHTINGS * SIGHTING_SCORE) << Math.max(0, parent.depth - 1)) return false;
  candidates[at + 1] = -RETRY_SIGHTINGS * SIGHTING_SCORE;
  return true;
}

/** Returns the tree's shape with these keys, after adding it if necessary. Null if it does not fit. */
export function addShape(keys: readonly unknown[]): TreeShape | null {
  hasRefused = weight >= MAX_WEIGHT;
  return !hasRefused && keys.length <= MAX_KNOWN_KEYS && keys.every(isShortKey) ? insert(keys) : null;
}

function isShortKey(key: unknown): key is string {
  return typeof key === "string" && utf8Length(key) <= MAX_SHAPE_KEY_LENGTH && key.isWellFormed();
}

function insert(keys: readonly string[]): TreeShape | null {
  const encoded = keys.map(encodeKey);
  const words: number[] = [];
  let [parent, forkAt] = [ROOT, -1];
  for (const [index, key] of encoded.entries()) {
    const [w, size] = [words.length, key.byteLength];
    storeKey(words, w, key, 0, size);
    if (forkAt >= 0 || isKeyAt(parent.words, w, key, 0, size)) continue;
    const fork = findFork(parent, index, keys.length, w, key, 0, size);
    if (fork === null) forkAt = index;
    else parent = fork;
  }
  if (forkAt < 0) return parent;
  const [first, forking] = [encoded[0]!, encoded[forkAt]!];
  const hash = hashFork(parent, forkAt, keys.length, hashKey(forking, 0, forking.byteLength));
  let others = 0;
  for (let other = buckets[slotOf(hash)] as TreeShape | null; other !== null; other = other.next) others++;
  if (others >= MAX_BUCKET_SHAPES || parent.depth >= MAX_DEPTH) return null;
  const slot = guessSlot(keys.length, first.getUint8(0), first.byteLength > 1 ? first.getUint8(1) : 0);
  return link(new TreeShape(keys.map(sharedCopyOf), new Int32Array(words), hash, parent, forkAt, slot));
}

/** A key may be a slice of a longer string, which the tree must not retain. Sharing the copies spares cache misses. */
function sharedCopyOf(key: string): string {
  const copy = Buffer.from(key).toString();
  return keyCopies.getOrInsert(copy, copy);
}

function link(shape: TreeShape): TreeShape {
  shape.next = buckets[slotOf(shape.hash)]!;
  buckets[slotOf(shape.hash)] = shape;
  shapes.push(shape);
  weight += 4 + shape.keys.length + (sizeOfKeys(shape.keys) >> 5);
  return shape;
}

/** Drops the shapes that neither were used since the last sweep nor lead to one that was. */
function sweep(): void {
  const old = shapes;
  for (const shape of old.toReversed()) if (shape.isUsed) shape.parent!.isUsed = true;
  shapes = [];
  weight = 0;
  hasRefused = false;
  buckets.fill(null);
  variants.fill([]);
  keyCopies.clear();
  for (const shape of old) {
    // A decoder may still be following a dropped shape, which stays correct.
    shape.isDropped = !shape.isUsed;
    shape.isUsed = false;
    shape.next = null;
    // A reader retains its variants, which must not retain older readers in turn.
    if (shape.isDropped) shape.keyReader = null;
    else link(shape);
  }
  for (const [slot, guess] of guesses.entries()) if (guess.isDropped) guesses[slot] = ROOT;
}
