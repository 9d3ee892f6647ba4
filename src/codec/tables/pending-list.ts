/** A list is scanned this often before it is hashed, which adds at most a quarter to the cost of hashing it. */
const MAX_SCANS = 64;
/** A lookup's fixed cost, in comparisons: for an object with the list's prototype, and for any other. */
const LOOKUP_COST = 128;
const OTHER_KIND_COST = 8;
/** A hit counts as this many scans, because more hits usually follow. */
const HIT_SCANS = 32;
/** Looking up each of the list's objects in a small Set costs as much as this many scans. */
const SET_SCANS = 32;

/** The length or the keys that all objects of a list have; null if they differ or have neither. */
export type Layout = number | readonly string[] | null;

/**
 * A long list of distinct, new objects that have back-reference numbers but are not hashed yet. They have one
 * prototype, and usually the same length or keys, so most other objects are known not to be among them without a scan.
 */
export class PendingList {
  /** The number of comparisons that lookups may still spend, after which hashing the list is cheaper. */
  private credit: number;

  /** The objects have the prototype `kind`, and the numbers `start`, `start + step`, etc. */
  constructor(
    readonly objects: readonly object[],
    private readonly kind: object,
    private readonly layout: Layout,
    readonly start: number,
    readonly step: number,
  ) {
    this.credit = objects.length * MAX_SCANS;
  }

  get isExhausted(): boolean {
    return this.credit <= 0;
  }

  /** Whether another list's objects have the same prototype and the same length or matching keys. */
  isLike({ kind, layout }: PendingList): boolean {
    const own = this.layout;
    if (kind !== this.kind) return false;
    if (own === null || typeof own === "number") return own === layout;
    return mayHaveBeen(layout as readonly string[], own);
  }

  /** Whether the two lists have an object in common. */
  overlaps(other: PendingList): boolean {
    if (other.kind !== this.kind) return false;
    if (other.layout === null) return this.holdsAny(other.objects);
    if (this.layout === null) return other.holdsAny(this.objects);
    return this.isLike(other) && this.holdsAny(other.objects);
  }

  /** Whether one of the first `count` of `others` is in the list. */
  holdsAny(others: readonly object[], count = others.length): boolean {
    const { objects } = this;
    const candidates: object[] = [];
    for (let i = 0; i < count; i++) {
      const other = others[i]!;
      if (this.mayHold(other, Object.getPrototypeOf(other) as object | null)) candidates.push(other);
    }
    this.credit -= count * LOOKUP_COST + Math.min(candidates.length, SET_SCANS) * objects.length;
    if (candidates.length <= SET_SCANS) return candidates.some(other => objects.includes(other));
    const [few, many] = candidates.length < objects.length ? [candidates, objects] : [objects, candidates];
    const set = new Set(few);
    for (let i = 0; i < many.length; i++) if (set.has(many[i]!)) return true;
    return false;
  }

  /** Returns the number of an object with the prototype `kind`, or -1. */
  find(object: object, kind: object | null): number {
    this.credit -= kind === this.kind ? LOOKUP_COST : OTHER_KIND_COST;
    if (!this.mayHold(object, kind)) return -1;
    const index = this.objects.indexOf(object);
    this.credit -= this.objects.length * (index < 0 ? 1 : HIT_SCANS);
    return index < 0 ? -1 : this.start + index * this.step;
  }

  /** Whether an object with the prototype `kind` may be in the list. */
  private mayHold(object: object, kind: object | null): boolean {
    const { layout } = this;
    if (kind !== this.kind) return false;
    if (layout === null) return true;
    return typeof layout === "number"
      ? (object as unknown[]).length === layout
      : mayHaveBeen(Object.keys(object), layout);
  }
}

/**
 * Whether an object with `keys` may have had the keys `earlier`. A caching getter may have appended a key since, or
 * moved its own to the end by deleting and assigning it.
 */
function mayHaveBeen(keys: readonly string[], earlier: readonly string[]): boolean {
  let same = 0;
  while (same < earlier.length && keys[same] === earlier[same]) same++;
  if (same === earlier.length) return true;
  if (keys.length !== earlier.length) return false;
  for (let k = same; k < earlier.length; k++) if (!keys.includes(earlier[k]!, same)) return false;
  return true;
}
