import type { ValuesWriter } from "../jit/object-writer.ts";
import { areSameKeys, hashKeys, isReferable, sizeOfKeys } from "./keys.ts";

const BUCKET_BITS = 10;
/** Maximum number of shapes in a bucket, and thus of comparisons per lookup. */
const MAX_CHAIN = 12;
const RECENT_SHAPES = 512;
/** A cache that has taken in more key characters than this is dropped after its message. */
const MAX_RETAINED_UNITS = 1 << 19;

/** The keys of some objects, with what the encoder has learned about them and their state in the current message. */
export class WrittenShape {
  /** Number of plain objects that have referred to its latest definition, until it has a `writer`. */
  uses = 0;
  /** How many definitions of this shape were used at least `PAGES.uses` times; see graph/value-writer.ts. */
  pages = 0;
  writer: ValuesWriter | null = null;
  /** The position of its latest definition among all the definitions that its cache has seen. */
  ordinal = -1;
  /** The slot that holds it, or -1. */
  slot = -1;
  isEvicted = false;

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
  private readonly buckets: (WrittenShape | null)[] = new Array(1 << BUCKET_BITS).fill(null);
  /** The shapes that were found last, by a hash that is cheaper than that of `buckets`. */
  private readonly recent: (WrittenShape | null)[] = new Array(RECENT_SHAPES).fill(null);
  private units = 0;

  get isOversized(): boolean {
    return this.units > MAX_RETAINED_UNITS;
  }

  find(keys: readonly string[], kind: number): WrittenShape | null {
    const at = recentIndexOf(keys);
    const guess = this.recent[at] as WrittenShape | null;
    return guess?.matches(keys, kind) === true ? guess : this.findAndRemember(keys, kind, at);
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

  /** If a bucket is full, evicts all its shapes that the message can't refer to. Returns whether it has room. */
  private makeRoom(bucket: number, oldest: number): boolean {
    const chain: WrittenShape[] = [];
    for (let shape = this.buckets[bucket] ?? null; shape !== null; shape = shape.next) chain.push(shape);
    if (chain.length < MAX_CHAIN) return true;
    let kept: WrittenShape | null = null;
    for (const shape of chain) {
      shape.isEvicted = shape.ordinal < oldest && shape.slot < 0;
      shape.next = shape.isEvicted ? null : kept;
      if (!shape.isEvicted) kept = shape;
    }
    this.buckets[bucket] = kept;
    return chain.some(shape => shape.isEvicted);
  }
}

function recentIndexOf(keys: readonly string[]): number {
  const { length } = keys;
  return (
    (length + keys[0]!.length * 5 + keys[length >> 1]!.length * 17 + keys[length - 1]!.length * 59) % RECENT_SHAPES
  );
}

/** The cache that no encoder is using. */
let spare: ShapeCache | null = null;

export function borrowShapeCache(): ShapeCache {
  const cache = spare ?? new ShapeCache();
  spare = null;
  return cache;
}

export function returnShapeCache(cache: ShapeCache): void {
  if (!cache.isOversized) spare = cache;
}
