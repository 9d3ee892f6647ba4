import type { ValueDecoder } from "../context.ts";
import { MAX_KEYS } from "../jit/code.ts";
import { MAX_KNOWN_KEYS, plainObject } from "../jit/shape-code.ts";
import type { ReadShape, ReadShapes } from "../shapes/read-shapes.ts";
import * as tree from "../shapes/shape-tree.ts";
import { BackReferenceReader } from "../tables/back-reference-reader.ts";
import { isOrdinaryKeyAt, setProperty } from "../types/property.ts";
import { FIXSTR, STR8 } from "../wire/constants.ts";
import { cachedKey, hashKey, isKeyAt, keySizeAt, mix, wordsOfKey } from "../wire/encoded-keys.ts";

/** A `target` of `followKeys`. */
export const COMPOSITE = {};
/** References to a shape in one message that pay for adding it to the tree. */
const REFERENCES_BEFORE_TREE = 16;

/** Reads the properties of objects, along the tree of shapes as far as it has their keys. */
export abstract class ObjectReader extends BackReferenceReader {
  /** @internal Null in format 1. */
  shapes: ReadShapes | null = null;
  /** The `hashKey` of the last key of `readCachedKey`. */
  protected keyHash = 0;
  /** The number of properties that `followKeys` has just read. */
  protected followed = 0;

  /** @internal */
  abstract read(depth: number): unknown;
  /** @internal */
  abstract readKey(): string | null;

  /** Reads `count` properties into a plain object, or into a Map if a key is not a string. */
  protected readProperties(this: ObjectReader & ValueDecoder, count: number, depth: number): object {
    if (count === 0) return this.track({});
    if (count > MAX_KNOWN_KEYS) return this.readRest(this.track({}), tree.ROOT, 0, count, depth);
    const { bytes, p } = this;
    let guess = tree.guesses[tree.guessSlot(count, bytes[p]!, bytes[p + 1]!)]!;
    if (guess.count !== count) guess = tree.ROOT;
    if (this.objects !== null) return this.readGraphObject(guess, count, depth);
    return guess.keyReader === null ? this.resume(guess, new Array(count), 0, 0, depth) : guess.keyReader(this, depth);
  }

  /** @internal Continues a plain object at its property `from`. The arguments are those of `followKeys`. */
  resume(start: tree.TreeShape, values: unknown[], from: number, firstWord: number, depth: number): object {
    const count = values.length;
    const shape = this.followKeys(start, values, from, firstWord, null, depth);
    const { followed } = this;
    if (followed < count)
      return this.readRest(plainObject(shape.keys, values, followed), shape, followed, count, depth);
    this.shapes?.add(shape.plain);
    shape.countUse(values);
    return shape.create(values);
  }

  /** In a graph, a value may refer to the object, and a deserializer may read the properties that it has so far. */
  private readGraphObject(guess: tree.TreeShape, count: number, depth: number): object {
    const object = this.track<Record<string, unknown>>({});
    const shape = this.followKeys(guess, new Array(count), 0, 0, object, depth);
    if (this.followed < count) return this.readRest(object, shape, this.followed, count, depth);
    this.shapes?.add(shape.plain);
    shape.isUsed = true;
    return object;
  }

  /**
   * Reads properties into `values`, as long as the tree has their keys. Returns a shape that starts with those.
   *
   * @param start a shape with as many keys, whose first `from` have been read and take `firstWord` words; or the root
   * @param target an object that gets each property at once; or `COMPOSITE`, whose keys count as strings of the message
   */
  protected followKeys(
    start: tree.TreeShape,
    values: unknown[],
    from: number,
    firstWord: number,
    target: Record<string, unknown> | null,
    depth: number,
  ): tree.TreeShape {
    const view = this.dataView();
    const { end } = this;
    const count = values.length;
    let shape = start;
    let { words } = shape;
    let i = from;
    for (let w = firstWord; i < count; i++) {
      const { p } = this;
      if (!isKeyAt(words, w, view, p, end)) {
        const fork = tree.findFork(shape, i, count, w, view, p, end);
        if (fork === null) break;
        shape = fork;
        words = fork.words;
      }
      const size = words[w]!;
      this.p = p + size;
      w += wordsOfKey(size);
      if (target === COMPOSITE) this.trackString(shape.keys[i]!);
      const value = this.readElement(depth);
      if (target === null || target === COMPOSITE) values[i] = value;
      else setProperty(target, shape.keys[i]!, value);
    }
    this.followed = i;
    return shape;
  }

  /** Reads the properties from the index `from`. `object` has the earlier ones, whose keys are those of `shape`. */
  private readRest(
    object: Record<string, unknown>,
    shape: tree.TreeShape,
    from: number,
    count: number,
    depth: number,
  ): object {
    const keys = this.shapes === null ? null : shape.keys.slice(0, from);
    // The keys of a large dictionary would evict each other from the cache.
    const isSmall = count <= MAX_KNOWN_KEYS;
    let hash = count;
    for (let i = from; i < count; i++) {
      const isOrdinary = isOrdinaryKeyAt(this.bytes, this.p);
      const key = (isSmall ? this.readCachedKey() : null) ?? this.readKey();
      if (key === null) return this.readMixedKeyMap(object, count - i, depth);
      hash = mix(hash, this.keyHash);
      keys?.push(key);
      if (isOrdinary) object[key] = this.readElement(depth);
      else setProperty(object, key, this.read(depth));
    }
    if (isSmall && tree.isFrequent(shape, from, hash)) tree.addShape(Object.keys(object));
    if (keys !== null) this.shapes!.define(keys);
    return object;
  }

  /** Sets `keyHash`, and reads a key through the cache. Returns null and consumes nothing if that can't hold it. */
  protected readCachedKey(): string | null {
    const { p } = this;
    const view = this.dataView();
    const size = keySizeAt(view, p, this.end);
    const hash = size === 0 ? 0 : hashKey(view, p, size);
    this.keyHash = hash;
    if (size < 2 || view.getUint8(p) === STR8) return null;
    const key = cachedKey(this.bytes, view, p, size, hash);
    if (key !== null) this.p = p + size;
    return key;
  }

  /** Reads the rest of a map that has a non-string key, as other MessagePack libraries may write, into a Map. */
  private readMixedKeyMap(partial: Record<string, unknown>, count: number, depth: number): Map<unknown, unknown> {
    const map = new Map<unknown, unknown>(Object.entries(partial));
    for (let i = 0; i < count; i++) map.set(this.read(depth), this.read(depth));
    return map;
  }

  /** Like `read`, but small enough to be inlined into loops, with a shortcut for strings of up to 255 bytes. */
  protected readElement(depth: number): unknown {
    const { bytes, p } = this;
    const isStr8 = bytes[p] === STR8;
    const start = isStr8 ? p + 2 : p + 1;
    const size = isStr8 ? bytes[p + 1]! : bytes[p]! ^ FIXSTR;
    if (!((isStr8 || size < 32) && start + size <= this.end)) return this.read(depth);
    this.p = start + size;
    return this.trackString(this.stringAt(start, size));
  }

  protected readMany(count: number, depth: number): unknown[] {
    const values: unknown[] = new Array(count);
    for (let i = 0; i < count; i++) values[i] = this.read(depth);
    return values;
  }

  /** Counts a reference to a shape that has no code. */
  protected countReference(shape: ReadShape): void {
    if (++shape.references !== REFERENCES_BEFORE_TREE) return;
    shape.code = tree.addShape(shape.keys);
    if (shape.code !== null) shape.code.isUsed = true;
  }

  /** Reads the values of a plain object that refers to a shape without a reader. */
  protected readValues(shape: ReadShape, depth: number): object {
    const { keys, code } = shape;
    if (code === null) this.countReference(shape);
    else code.countReference(this.objects !== null);
    // A shape that is too wide for a reader still gets a constructor.
    if (code !== null && this.objects === null && keys.length > MAX_KEYS)
      return code.create(this.readMany(keys.length, depth));
    const object = this.track<Record<string, unknown>>({});
    for (let i = 0; i < keys.length; i++) setProperty(object, keys[i]!, this.read(depth));
    return object;
  }
}
