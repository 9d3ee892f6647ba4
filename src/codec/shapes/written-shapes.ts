import { getOrInsertComputed } from "../../runtime/values/maps.ts";
import type { BackReferenceWriter } from "../tables/back-reference-writer.ts";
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
  return getOrInsertComputed(classKinds, fields[firstKey - 1] as object, nextKind);
}

function nextKind(): number {
  return ++lastKind;
}

/** The encoder's table of shapes, for one message at a time. */
export class WrittenShapes {
  /** Null until the message is long enough to record a shape. */
  private cache: ShapeCache | null = null;
  /** Number of definitions so far. */
  private defined = 0;
  /** The ordinal of the message's first definition. */
  private start = 0;
  private slots: WrittenShape[] = [];
  private longReferences = 0;

  /** Whether the message records its shapes, so that most objects are written without their keys. */
  get isRecording(): boolean {
    return this.cache !== null;
  }

  /** Returns the shape for `writeReference` and `define`, or null if it is new. */
  find(keys: readonly string[], kind: number): WrittenShape | null {
    return this.cache === null || !definesShape(keys.length) ? null : this.cache.find(keys, kind);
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

  clear(): void {
    if (this.cache !== null) this.release(this.cache);
    this.defined = 0;
  }

  /** The ordinal of the oldest definition that still has a number. */
  private get oldest(): number {
    return this.start + Math.max(this.defined - c.SHAPE_NUMBERS, 0);
  }

  private record(keys: readonly string[], kind: number, found: WrittenShape | null): void {
    if (this.cache === null) {
      this.cache = borrowShapeCache();
      this.start = this.cache.nextOrdinal;
    }
    const shape = found === null || found.isEvicted ? this.cache.add(keys, kind, this.oldest) : found;
    if (shape === null) return;
    shape.ordinal = this.start + this.defined;
    shape.uses = 0;
  }

  private release(cache: ShapeCache): void {
    for (const shape of this.slots) shape.slot = -1;
    cache.nextOrdinal = this.start + this.defined;
    returnShapeCache(cache);
    this.cache = null;
    this.slots = [];
    this.longReferences = 0;
  }

  private writeLongReference(output: BackReferenceWriter, shape: WrittenShape, p: number): number {
    if (shape.ordinal < this.oldest) return -1;
    if (this.longReferences === 0 && !output.allowsFormat2(sizeOfKeys(shape.keys))) return -1;
    const slot = this.longReferences++ % c.SHAPE_SLOTS;
    if (slot < this.slots.length) this.slots[slot]!.slot = -1;
    else output.minFixint++;
    this.slots[slot] = shape;
    shape.slot = slot;
    return output.writeUint((shape.ordinal - this.start) % c.SHAPE_NUMBERS, output.writeByte(c.SHAPE, p));
  }
}
