import type { ValueDecoder } from "../context.ts";
import { MAX_KNOWN_KEYS, plainObject } from "../jit/shape-code.ts";
import type { ReadShape, ReadShapes } from "../shapes/read-shapes.ts";
import * as tree from "../shapes/shape-tree.ts";
import { BackReferenceReader, emptied } from "../tables/back-reference-reader.ts";
import { isOrdinaryKeyAt, setProperty } from "../types/property.ts";
import { FIXSTR, STR8 } from "../wire/constants.ts";
import { cachedKey, hashKey, isKeyAt, keySizeAt, mix } from "../wire/encoded-keys.ts";

type Properties = Record<string, unknown>;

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
  /** The values of the objects that are being read, which take `height` elements. That spares each object an array. */
  protected stack: unknown[] = new Array(1).fill(null);
  protected height = 0;
  protected maxHeight = 0;

  /** @internal */
  abstract read(depth: number): unknown;
  /** @internal */
  abstract readKey(): string | null;

  /** Reads `count` properties into a plain object, or into a Map if a key is not a string. */
  protected readProperties(this: ObjectReader & ValueDecoder, count: number, depth: number): object {
    if (count === 0) return this.track({});
    if (count > MAX_KNOWN_KEYS) return this.readRest(this.track({}), tree.rootOf(0), 0, count, depth);
    // In a graph, a value may refer to the object, and a deserializer may read the properties that it has so far.
    if (this.objects !== null) return this.readPlain(tree.rootOf(count), count, 0, this.track({}), depth);
    const { bytes, p } = this;
    const guess = tree.guesses[tree.guessSlot(count, bytes[p]!, bytes[p + 1]!)]!;
    if (guess?.plain.count === count && guess.keyReader !== null) return guess.keyReader(this, depth);
    return this.readPlain(tree.rootOf(count), count, 0, null, depth);
  }

  /** @internal Continues a plain object at its property `from`, after a key reader has read the earlier `values`. */
  resume(start: number, values: readonly unknown[], from: number, depth: number): object {
    for (let i = 0; i < from; i++) this.stack[this.height + i] = values[i];
    return this.readPlain(start, values.length, from, null, depth);
  }

  private readPlain(start: number, count: number, from: number, target: Properties | null, depth: number): object {
    const node = this.followKeys(start, count, from, target, depth);
    const shape = tree.shapeAt(node);
    const { followed, stack, height } = this;
    if (followed < count)
      return this.readRest(target ?? plainObject(shape.keys, stack, height, followed), node, followed, count, depth);
    this.shapes?.add(shape.plain);
    if (target === null) shape.countUse(stack, height);
    else shape.isUsed = true;
    return target ?? shape.create(stack, height);
  }

  /**
   * Reads up to `count` properties, as long as the tree has their keys, and returns the node after those.
   * The values are on `stack` from `height`, until the next read.
   *
   * @param node the one after the first `index` keys, which have been read
   * @param target an object that gets each property at once; or `COMPOSITE`, whose keys count as strings of the message
   */
  protected followKeys(node: number, count: number, index: number, target: Properties | null, depth: number): number {
    const view = this.dataView();
    const { end, stack, height } = this;
    if (height + count > this.maxHeight) this.maxHeight = height + count;
    for (; index < count; index++) {
      const { p } = this;
      if (!isKeyAt(tree.words, node, view, p, end)) {
        const fork = tree.findFork(node, view, p, end);
        if (fork === 0) break;
        node = fork;
      }
      const keySize = tree.words[node]!;
      this.p = p + keySize;
      node = tree.nodeAfter(node, keySize);
      if (target === COMPOSITE) this.trackString(tree.shapeAt(node).keys[index]!);
      this.height = height + index;
      const value = this.readElement(depth);
      stack[height + index] = value;
      if (target !== null && target !== COMPOSITE) setProperty(target, tree.shapeAt(node).keys[index]!, value);
    }
    this.height = height;
    this.followed = index;
    return node;
  }

  /** Call at the end of a message that has used the stack. `isOutermost` is false if another is still being read. */
  protected releaseValues(isOutermost: boolean): void {
    this.stack = emptied(this.stack, this.maxHeight, null);
    this.height = this.maxHeight = 0;
    if (isOutermost) tree.sweepIfDue();
  }

  /** Reads the properties from the index `from`. `object` has the earlier ones, whose keys lead to `node`. */
  private readRest(object: Properties, node: number, from: number, count: number, depth: number): object {
    const keys = this.shapes === null ? null : tree.shapeAt(node).keys.slice(0, from);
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
    if (isSmall && tree.isFrequent(node, hash)) tree.addShape(Object.keys(object));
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
  private readMixedKeyMap(partial: Properties, count: number, depth: number): Map<unknown, unknown> {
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
    const { keys, count, code } = shape;
    if (code !== null && this.objects === null) {
      const { stack, height } = this;
      if (height + count > this.maxHeight) this.maxHeight = height + count;
      for (let at = height; at < height + count; at++) {
        this.height = at;
        stack[at] = this.readElement(depth);
      }
      this.height = height;
      code.countReference(stack, height);
      return code.create(stack, height);
    }
    if (code === null) this.countReference(shape);
    else code.countGraphReference();
    const object = this.track<Properties>({});
    for (let i = 0; i < count; i++) setProperty(object, keys[i]!, this.read(depth));
    return object;
  }
}
