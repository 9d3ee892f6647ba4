import { MAX_KEYS } from "../jit/code.ts";
import type { RecordWriter, Site } from "../jit/record-writer.ts";
import type { BackReferenceWriter } from "../tables/back-reference-writer.ts";
import { MEMBER_MISSES } from "../tables/string-table.ts";
import * as c from "../wire/constants.ts";
import { definesShape, sizeOfKeys } from "./keys.ts";
import { borrowShapeCache, returnShapeCache, type ShapeCache, type WrittenShape } from "./shape-cache.ts";

/** The kinds of shape. Each class gets a higher number, so that the cache does not keep it alive. */
export const PLAIN = 0;
const WITHOUT_PROTOTYPE = 1;
const classKinds = new WeakMap<object, number>();
let lastKind = WITHOUT_PROTOTYPE;

/** Returns the kind of a composite whose keys start at the index `firstKey`, after its class if it has one. */
export function kindAmong(fields: readonly unknown[], firstKey: number): number {
  if (firstKey === 0) return WITHOUT_PROTOTYPE;
  return classKinds.getOrInsertComputed(fields[firstKey - 1] as object, nextKind);
}

function nextKind(): number {
  return ++lastKind;
}

/** The encoder's table of shapes, for one message at a time. */
export class WrittenShapes {
  /** Null until the message has an object. */
  private cache: ShapeCache | null = null;
  /** Whether the message is long enough to have recorded a shape. */
  private isRecording = false;
  /** Number of definitions so far. */
  private defined = 0;
  /** The ordinal of the message's first definition. */
  private start = 0;
  private slots: WrittenShape[] = [];
  private longReferences = 0;

  get rootSite(): Site {
    return (this.cache ?? this.borrow()).rootSite;
  }

  get listSite(): Site {
    return (this.cache ?? this.borrow()).listSite;
  }

  /** Returns the shape for `writeReference` and `define`, or null if it is new. */
  find(keys: readonly string[], kind: number): WrittenShape | null {
    if (!definesShape(keys.length)) return null;
    const cache = this.cache ?? this.borrow();
    if (this.isRecording) return cache.find(keys, kind);
    return kind === PLAIN && keys.length <= MAX_KEYS ? cache.guess(keys, kind) : null;
  }

  /** See `ShapeCache.countUse`. */
  countUse(shape: WrittenShape): RecordWriter | null {
    return this.cache!.countUse(shape);
  }

  /** Writes a reference to a shape. Returns -1 if the object must be written with its keys instead. */
  writeReference(output: BackReferenceWriter, shape: WrittenShape | null, p: number): number {
    if (shape === null) return -1;
    return shape.slot >= 0 ? output.writeByte(c.FIRST_SLOT + shape.slot, p) : this.writeLongReference(output, shape, p);
  }

  /** Call at the `end` of each object that was written with its keys. `found` is what `find` returned, if known. */
  define(
    output: BackReferenceWriter,
    keys: readonly string[],
    kind: number,
    end: number,
    found: WrittenShape | null,
  ): void {
    if (!definesShape(keys.length)) return;
    if (end >= output.shortUntil) this.record(keys, kind, found);
    this.defined++;
  }

  /** Ends a message that had this many `objects`. */
  clear(objects: number): void {
    if (this.cache !== null) this.release(this.cache, objects);
    this.defined = 0;
  }

  /** The ordinal of the oldest definition that still has a number. */
  private get oldest(): number {
    return this.start + Math.max(this.defined - c.SHAPE_NUMBERS, 0);
  }

  private borrow(): ShapeCache {
    this.cache = borrowShapeCache();
    this.start = this.cache.nextOrdinal;
    return this.cache;
  }

  private record(keys: readonly string[], kind: number, found: WrittenShape | null): void {
    const cache = this.cache ?? this.borrow();
    this.isRecording = true;
    const shape = found === null || found.isEvicted ? cache.add(keys, kind, this.oldest) : found;
    if (shape !== null) shape.ordinal = this.start + this.defined;
  }

  private release(cache: ShapeCache, objects: number): void {
    if (this.isRecording) {
      for (const shape of this.slots) shape.slot = -1;
      cache.nextOrdinal = this.start + this.defined;
      this.isRecording = false;
      this.slots = [];
      this.longReferences = 0;
    }
    cache.endMessage(objects);
    returnShapeCache(cache);
    this.cache = null;
  }

  private writeLongReference(output: BackReferenceWriter, shape: WrittenShape, p: number): number {
    if (shape.ordinal < this.oldest) return -1;
    if (this.longReferences === 0 && !output.allowsFormat2(sizeOfKeys(shape.keys))) return -1;
    const slot = this.longReferences++ % c.SHAPE_SLOTS;
    if (slot < this.slots.length) this.slots[slot]!.slot = -1;
    else output.minFixint++;
    this.slots[slot] = shape;
    shape.slot = slot;
    for (let k = 0; k < shape.keys.length; k++) shape.credits[k] = MEMBER_MISSES;
    return output.writeUint((shape.ordinal - this.start) % c.SHAPE_NUMBERS, output.writeByte(c.SHAPE, p));
  }
}
