// The shapes that this thread reads often, as a tree of their keys. A decoder compares an object's keys with consecutive
// nodes. Where they differ, it continues with the fork that has the key. Each number of keys has a root, where all fork.
//
// All nodes are in one array, which stays in the processor's cache. An object for each would cost a miss per fork.

import { isAffordable } from "../jit/code.ts";
import { addKeyReader, USES_BEFORE_READER, type Variant, valuesReader } from "../jit/readers.ts";
import { MAX_KNOWN_KEYS, type Reader, ShapeCode } from "../jit/shape-code.ts";
import { MAX_SHAPE_KEY_LENGTH } from "../wire/constants.ts";
import { encodeKey, hashKey, isKeyAt, keySizeAt, mix, storeKey, wordsOfKey } from "../wire/encoded-keys.ts";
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
const MAX_WORDS = 1 << 18;
/** A full tree is rebuilt if this share of it is unused. */
const MIN_UNUSED_SHARE = 1 / 8;
const SLOT_BITS = 12;
const GUESS_BITS = 10;
/** Limits the time of a lookup, also for keys that were chosen to collide. */
const MAX_BUCKET_FORKS = 16;
/** With many optional keys, following more forks would take longer than it saves. Frequent shapes come first. */
const MAX_DEPTH = 6;

/** A shape replaces the guess in its slot each time that it was read this often without a reader. A power of two. */
const USES_PER_GUESS = 32;
/** Hundreds of readers take long to be optimized, so a shape with a smaller share of `slowReads` needs more uses. */
export const MIN_READER_SHARE = 1 / 32;
const USES_OF_RARE_SHAPE = 1 << 17;

/** The number of plain objects in the tree that this thread has read without a reader. */
let slowReads = 0;

export class TreeShape extends ShapeCode {
  /** The entry for a message's table of shapes, if the object is plain. */
  readonly plain: ReadShape = new ReadShape(this.keys, null, [], this);
  private followed = 0;
  private referred = 0;
  /** Reads the properties of a plain object that probably has these keys. */
  keyReader: Reader | null = null;
  /** The number of forks on its path, and its `guessSlot`. */
  depth = 0;
  slot = 0;
  /** The node with which each key is compared first. */
  path: number[] = [];
  /** The value of `slowReads` when the shape was last considered for a reader. */
  private consideredAt = slowReads;

  /** Counts a plain object that was read without `keyReader`. Its values start at the index `first`. */
  countUse(values: readonly unknown[], first: number): void {
    slowReads++;
    if ((++this.followed & (USES_PER_GUESS - 1)) !== 0) return;
    if (this.keyReader === null && this.deservesReader(this.followed))
      variants[this.slot] = addKeyReader(this, values.slice(first, first + this.keys.length), variants[this.slot]!);
    guesses[this.slot] = this.keyReader === null ? null : this;
  }

  countReference(values: readonly unknown[], first: number): void {
    slowReads++;
    if (this.deservesReader(++this.referred))
      this.reader ??= valuesReader(this.keys, values.slice(first, first + this.keys.length));
  }

  private deservesReader(uses: number): boolean {
    if (uses % USES_BEFORE_READER !== 0) return false;
    const isCommon = slowReads - this.consideredAt <= USES_BEFORE_READER / MIN_READER_SHARE;
    this.consideredAt = slowReads;
    return (isCommon || uses >= USES_OF_RARE_SHAPE) && isAffordable(uses);
  }
}

/**
 * A node is the index of a key in this array; see `storeKey`. The word before it is the number of a shape that has the
 * keys up to it, and one such word follows a shape's last key. A fork has the two words below before that.
 */
export const words = new Int32Array(MAX_WORDS);
const NEXT_IN_BUCKET = -2;
const FORKS_FROM = -3;

/** Returns the first node for objects with `count` keys. */
export function rootOf(count: number): number {
  return 2 * count + 1;
}

// A root's key is too long to match.
for (let count = 0; count <= MAX_KNOWN_KEYS; count++) words[rootOf(count)] = 2 ** 31 - 1;
const ROOT_WORDS = rootOf(MAX_KNOWN_KEYS) + 1;

const buckets = new Int32Array(1 << SLOT_BITS);
/** The shapes with a key reader that objects are tried with first, by `guessSlot`. */
export const guesses: (TreeShape | null)[] = new Array(1 << GUESS_BITS).fill(null);
/** The shapes that have the newest key reader of each guess slot. */
const variants: Variant[][] = new Array(1 << GUESS_BITS).fill([]);
const keyCopies = new Map<string, string>();
/** The first is that of the roots. */
const shapes = [new TreeShape([])];
let usedWords = ROOT_WORDS;
let weight = 0;
/** Whether a shape did not fit in this period. */
let hasRefused = false;
let isSweepDue = false;
let sightings = 0;

/** The hashes of shapes that are not in the tree, each followed by its score. */
const candidates = new Int32Array(2 << SLOT_BITS);

/** Hashes an object's number of keys, and the first two bytes of its first key. */
export function guessSlot(count: number, first: number, second: number): number {
  return Math.imul((count << 16) | (first << 8) | second, 0x9e3779b1) >>> (32 - GUESS_BITS);
}

/** Returns the node after one whose key has `size` bytes. */
export function nodeAfter(node: number, size: number): number {
  return node + wordsOfKey(size) + 1;
}

/** Returns a shape that starts with the keys before `node`. After the last key, that is the object's shape. */
export function shapeAt(node: number): TreeShape {
  return shapes[words[node - 1]!]!;
}

function bucketOf(node: number, view: DataView, p: number, size: number): number {
  return Math.imul(node ^ hashKey(view, p, size), 0x9e3779b1) >>> (32 - SLOT_BITS);
}

/** Returns the node that has the key at `p` in place of that of `node`, or 0. */
export function findFork(node: number, view: DataView, p: number, end: number): number {
  const size = keySizeAt(view, p, end);
  let fork = size === 0 ? 0 : buckets[bucketOf(node, view, p, size)]!;
  while (fork !== 0 && !(words[fork + FORKS_FROM] === node && isKeyAt(words, fork, view, p, end)))
    fork = words[fork + NEXT_IN_BUCKET]!;
  return fork;
}

/** Counts an object that has left the tree at `node`, and returns whether to add its shape. `rest` hashes its other keys. */
export function isFrequent(node: number, rest: number): boolean {
  const hash = mix(mix(0, node), rest);
  sightings = (sightings + 1) % SIGHTINGS_PER_PERIOD;
  if (sightings === 0) candidates.fill(0);
  // Every shape that is frequent enough to enter the tree has been used by the end of a period.
  if (sightings === 0 && hasRefused) isSweepDue = true;
  const at = 2 * (hash >>> (32 - SLOT_BITS));
  if (candidates[at] !== hash) {
    if (--candidates[at + 1]! > 0) return false;
    candidates[at] = hash;
    candidates[at + 1] = 0;
  }
  candidates[at + 1]! += SIGHTING_SCORE;
  // Each fork on the way to a rare shape is a cache miss, so a deeper shape must be more frequent.
  if (candidates[at + 1]! < (SIGHTINGS * SIGHTING_SCORE) << Math.max(0, shapeAt(node).depth - 1)) return false;
  candidates[at + 1] = -RETRY_SIGHTINGS * SIGHTING_SCORE;
  return true;
}

/** Returns the tree's shape with these keys, after adding it if necessary. Null if it does not fit. */
export function addShape(keys: readonly unknown[]): TreeShape | null {
  hasRefused ||= weight >= MAX_WEIGHT;
  if (hasRefused || keys.length > MAX_KNOWN_KEYS || !keys.every(isShortKey)) return null;
  return insert(keys, () => new TreeShape(keys.map(sharedCopyOf)));
}

function isShortKey(key: unknown): key is string {
  return typeof key === "string" && utf8Length(key) <= MAX_SHAPE_KEY_LENGTH && key.isWellFormed();
}

/** A key may be a slice of a longer string, which the tree must not retain. Sharing the copies spares cache misses. */
function sharedCopyOf(key: string): string {
  const copy = Buffer.from(key).toString();
  return keyCopies.getOrInsert(copy, copy);
}

function insert(keys: readonly string[], create: () => TreeShape): TreeShape | null {
  const encoded = keys.map(encodeKey);
  const path: number[] = [];
  let from = rootOf(keys.length);
  for (const key of encoded) {
    const found = isKeyAt(words, from, key, 0, key.byteLength) ? from : findFork(from, key, 0, key.byteLength);
    if (found === 0) break;
    path.push(from);
    from = nodeAfter(found, key.byteLength);
  }
  const rest = encoded.slice(path.length);
  if (rest.length === 0) return shapeAt(from);
  const bucket = bucketOf(from, rest[0]!, 0, rest[0]!.byteLength);
  let others = 0;
  for (let other = buckets[bucket]!; other !== 0; other = words[other + NEXT_IN_BUCKET]!) others++;
  const fork = usedWords - FORKS_FROM;
  hasRefused ||= rest.reduce((node, key) => nodeAfter(node, key.byteLength), fork) > MAX_WORDS;
  if (hasRefused || others >= MAX_BUCKET_FORKS || shapeAt(from).depth >= MAX_DEPTH) return null;

  const shape = create();
  const number = shapes.push(shape) - 1;
  const [first] = encoded as [DataView];
  shape.slot = guessSlot(keys.length, first.getUint8(0), first.byteLength > 1 ? first.getUint8(1) : 0);
  shape.depth = shapeAt(from).depth + 1;
  shape.path = path;
  weight += weightOf(shape);
  words.set([from, buckets[bucket]!, number], usedWords);
  buckets[bucket] = usedWords = fork;
  for (const key of rest) {
    path.push(usedWords === fork ? from : usedWords);
    storeKey(words, usedWords, key, 0, key.byteLength);
    usedWords = nodeAfter(usedWords, key.byteLength);
    words[usedWords - 1] = number;
  }
  return shape;
}

function weightOf({ keys }: TreeShape): number {
  return 4 + keys.length + (sizeOfKeys(keys) >> 5);
}

/** Drops the shapes that were not used since the last sweep. That moves the nodes, so no decoder may be following them. */
export function sweepIfDue(): void {
  if (!isSweepDue) return;
  const used = shapes.slice(1).filter(shape => shape.isUsed);
  for (const shape of used) shape.isUsed = false;
  isSweepDue = false;
  if (used.reduce((sum, shape) => sum + weightOf(shape), 0) > weight * (1 - MIN_UNUSED_SHARE)) return;
  shapes.length = 1;
  usedWords = ROOT_WORDS;
  weight = 0;
  hasRefused = false;
  buckets.fill(0);
  guesses.fill(null);
  variants.fill([]);
  keyCopies.clear();
  for (const shape of used) {
    // It may also serve a shape that is dropped.
    shape.keyReader = null;
    insert(shape.keys, () => shape);
  }
}
