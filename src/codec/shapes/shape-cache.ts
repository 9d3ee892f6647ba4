import { random } from "../../runtime/values/random.ts";
import { isAffordable } from "../jit/code.ts";
import { compileRecordWriter, type RecordWriter, Site } from "../jit/record-writer.ts";
import { areSameKeys, hashKeys, isReferable, sizeOfKeys } from "./keys.ts";

const BUCKET_BITS = 10;
/** Maximum number of shapes in a bucket, and thus of comparisons per lookup. */
const MAX_CHAIN = 12;
const RECENT_SHAPES = 512;
/** A cache that has taken in more key characters than this drops the shapes without code after its message. */
const MAX_RETAINED_UNITS = 1 << 19;
/** `guess` skips at most this many unknown shapes between two samples. */
const MAX_SKIPPED = 15;
/**
 * A shape gets generated code only if at least 1 in this many objects has it. For rarer shapes one shared loop is
 * faster, because it is always optimized and stays in the processor's cache.
 */
const MAX_SPREAD = 32;
/** A message counts as at most this many objects, so that 128 of a shape suffice in a large document. */
const MAX_COUNTED_OBJECTS = 4096;
/** Objects of a shape to write before generated code pays for its compilation. */
export const COMPILED_USES = 512;
/** A cache generates code for this many keys in total. Then it starts over. */
export const MAX_COMPILED_KEYS = 8192;

/** The keys of some objects, with what the encoder has learned about them and their state in the current message. */
export class WrittenShape {
  /** Number of its objects that were written without a `writer`, since the cache had counted `since` objects. */
  uses = 0;
  since = 0;
  writer: RecordWriter | null = null;
  /** The position of its latest definition among all the definitions that its cache has seen. */
  ordinal = -1;
  /** The slot that holds it, or -1. */
  slot = -1;
  isEvicted = false;
  /** By key, for `writeMember`. Each long reference resets them, so they don't depend on earlier messages. */
  readonly credits: number[] = [];

  /** @param kind distinguishes plain objects, objects without a prototype and the instances of each class */
  constructor(
    readonly keys: readonly string[],
    readonly kind: number,
    readonly hash: number,
    public next: WrittenShape | null,
  ) {}

  matches(keys: readonly string[], kind: number): boolean {
    return this.kind === kind && !this.isEvicted && areSameKeys(this.keys, keys);
  }
}

/**
 * A hash table of shapes that outlives its messages, because an application sends the same shapes again and again.
 * Only shapes that the current message can't refer to are evicted, so its bytes don't depend on earlier messages.
 */
export class ShapeCache {
  /** The ordinal of the next message's first definition. */
  nextOrdinal = 0;
  /** The sites of a message's value, and of all lists that are not in a record with generated code. */
  readonly rootSite = new Site();
  readonly listSite = new Site();
  private readonly buckets: (WrittenShape | null)[] = new Array(1 << BUCKET_BITS).fill(null);
  /** The shapes that were found last, by a hash that is cheaper than that of `buckets`. */
  private readonly recent: (WrittenShape | null)[] = new Array(RECENT_SHAPES).fill(null);
  /** By the same index: the hash of the shape that `guess` has sampled last. */
  private readonly sampled = new Int32Array(RECENT_SHAPES);
  private units = 0;
  private skip = 0;
  /** The objects of all earlier messages, as counted by `endMessage`. */
  private objects = 0;
  private compiledKeys = 0;

  /** @param requiredUses the number of objects of a shape after which it may get generated code */
  constructor(private readonly requiredUses = COMPILED_USES) {}

  find(keys: readonly string[], kind: number): WrittenShape | null {
    const at = recentIndexOf(keys);
    const guess = this.recent[at] as WrittenShape | null;
    return guess?.matches(keys, kind) === true ? guess : this.findAndRemember(keys, kind, at);
  }

  /**
   * Like `find`, for a message that can't refer to any shape yet, so that a miss only forgoes generated code. Hashing
   * each miss would slow short messages down, so it takes random samples, and adds a shape that it samples twice in a row.
   */
  guess(keys: readonly string[], kind: number): WrittenShape | null {
    const at = recentIndexOf(keys);
    const guess = this.recent[at] as WrittenShape | null;
    if (guess?.matches(keys, kind) === true) return guess;
    if (this.skip-- > 0) return null;
    this.skip = Math.floor(random() * (MAX_SKIPPED + 1));
    const hash = hashKeys(keys);
    if (this.sampled[at] !== hash) {
      this.sampled[at] = hash;
      return null;
    }
    this.recent[at] = this.add(keys, kind, this.nextOrdinal);
    return this.recent[at];
  }

  /** Counts an object whose shape has no writer. Returns the writer if it is generated now. */
  countUse(shape: WrittenShape): RecordWriter | null {
    if (shape.uses++ === 0) shape.since = this.objects;
    if (shape.uses < this.requiredUses || !isAffordable(shape.uses)) return null;
    const isFrequent = this.objects - shape.since <= shape.uses * MAX_SPREAD;
    shape.uses = 0;
    if (!isFrequent || this.compiledKeys >= MAX_COMPILED_KEYS) return null;
    shape.writer = compileRecordWriter(shape);
    if (shape.writer !== null) this.compiledKeys += shape.keys.length;
    return shape.writer;
  }

  /** Counts the `objects` of a message, and enforces the limits on retained keys and code. */
  endMessage(objects: number): void {
    this.objects += Math.min(objects, MAX_COUNTED_OBJECTS);
    if (this.units > MAX_RETAINED_UNITS || this.compiledKeys >= MAX_COMPILED_KEYS) this.evictAll();
  }

  private evictAll(): void {
    const keepsCode = this.compiledKeys < MAX_COMPILED_KEYS;
    for (let bucket = 0; bucket < this.buckets.length; bucket++)
      this.evict(bucket, shape => shape.writer === null || !keepsCode);
    this.recent.fill(null);
    this.units = 0;
    if (keepsCode) return;
    this.rootSite.miss();
    this.listSite.miss();
    this.compiledKeys = 0;
  }

  private findAndRemember(keys: readonly string[], kind: number, at: number): WrittenShape | null {
    const shape = this.lookUp(keys, kind, hashKeys(keys));
    if (shape !== null) this.recent[at] = shape;
    return shape;
  }

  /** Finds or adds a shape. Returns null if it isn't referable, or its bucket is full of shapes still in use. */
  add(keys: readonly string[], kind: number, oldest: number): WrittenShape | null {
    const hash = hashKeys(keys);
    const known = this.lookUp(keys, kind, hash);
    const bucket = hash >>> (32 - BUCKET_BITS);
    if (known !== null || !isReferable(keys) || !this.makeRoom(bucket, oldest)) return known;
    this.units += sizeOfKeys(keys);
    const shape = new WrittenShape(keys, kind, hash, this.buckets[bucket] ?? null);
    this.buckets[bucket] = shape;
    return shape;
  }

  private lookUp(keys: readonly string[], kind: number, hash: number): WrittenShape | null {
    for (let shape = this.buckets[hash >>> (32 - BUCKET_BITS)] ?? null; shape !== null; shape = shape.next) {
      if (shape.hash === hash && shape.matches(keys, kind)) return shape;
    }
    return null;
  }

  /**
   * If a bucket is full, evicts its shapes that the message can't refer to; those with code only as a last resort.
   * Returns whether it has room.
   */
  private makeRoom(bucket: number, oldest: number): boolean {
    let length = 0;
    for (let shape = this.buckets[bucket] ?? null; shape !== null; shape = shape.next) length++;
    if (length < MAX_CHAIN) return true;
    const isUnused = (shape: WrittenShape) => shape.ordinal < oldest && shape.slot < 0;
    return this.evict(bucket, shape => shape.writer === null && isUnused(shape)) || this.evict(bucket, isUnused);
  }

  /** Returns whether it has evicted any shape. */
  private evict(bucket: number, isDue: (shape: WrittenShape) => boolean): boolean {
    let kept: WrittenShape | null = null;
    let hasEvicted = false;
    for (let shape = this.buckets[bucket] ?? null; shape !== null;) {
      const { next } = shape;
      shape.isEvicted = isDue(shape);
      shape.next = shape.isEvicted ? null : kept;
      if (shape.isEvicted) hasEvicted = true;
      else kept = shape;
      shape = next;
    }
    this.buckets[bucket] = kept;
    return hasEvicted;
  }
}

function recentIndexOf(keys: readonly string[]): number {
  const { length } = keys;
  return (
    (length + keys[0]!.length * 5 + keys[length >> 1]!.length * 17 + keys[length - 1]!.length * 59) % RECENT_SHAPES
  );
}

/** The caches that no encoder is using. The second one serves calls from getters and serializers. */
let spare: ShapeCache | null = null;
let secondSpare: ShapeCache | null = null;

export function borrowShapeCache(): ShapeCache {
  const cache = spare ?? new ShapeCache();
  spare = secondSpare;
  secondSpare = null;
  return cache;
}

export function returnShapeCache(cache: ShapeCache): void {
  secondSpare = spare;
  spare = cache;
}
