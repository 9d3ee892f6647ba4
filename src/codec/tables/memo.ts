/**
 * Up to this many objects, the memo scans an array instead of hashing. That encodes 16 nested objects 25% faster, and
 * makes larger messages 3% slower than a limit of 8 would.
 */
const MAX_LINEAR_SCAN = 16;

/**
 * Maps objects to their back-reference numbers. A WeakMap is a third faster to fill and release, so it is used when
 * objects are added one by one. A Map has twice as fast lookups, so it is used when whole lists are added.
 */
type Numbers = Map<object, number> | WeakMap<object, number>;

/** A batch of distinct, new objects that have numbers but are not in the hash table yet. */
interface Pending {
  readonly objects: readonly object[];
  /** The prototype that all of `objects` share. */
  readonly kind: object;
  /** The back-reference number of the first object. */
  readonly start: number;
  /** The increment between consecutive objects' numbers. */
  readonly step: number;
}

/**
 * Numbers objects from 0 in insertion order, and detects repeats.
 *
 * A hash table insert costs five times as much as a lookup, so the first few objects stay in the array `few`. Long
 * lists without repeats stay in `pending` until the first lookup, which many messages never need. Once `numbers`
 * exists, it holds every object that is not pending.
 */
export class Memo {
  /** Number of objects so far, including pending ones. Also the next object's number. */
  count = 0;
  /** If set, `clear` adds the objects that it releases to this set. */
  history: Set<object> | null = null;
  private stored = 0;
  private readonly few: (object | null)[] = new Array(MAX_LINEAR_SCAN).fill(null);
  private numbers: Numbers | null = null;
  private pending: Pending[] | null = null;

  /** Returns the object's number if it was added before; otherwise adds it and returns -1. */
  add(object: object): number {
    if (this.pending !== null) this.storePending(null);
    const count = this.count;
    const numbers = this.numbers;
    if (numbers !== null) {
      const number = numbers.get(object);
      if (number !== undefined) return number;
      numbers.set(object, count);
      this.count = count + 1;
      return -1;
    }
    const few = this.few;
    for (let i = 0; i < count; i++) if (few[i] === object) return i;
    if (count < MAX_LINEAR_SCAN) {
      few[count] = object;
      this.stored = count + 1;
    } else {
      this.hashed(true).set(object, count);
    }
    this.count = count + 1;
    return -1;
  }

  /** Returns the object's number, or -1. */
  find(object: object): number {
    if (this.pending !== null) this.storeKind(Object.getPrototypeOf(object) as object | null);
    if (this.numbers !== null) return this.numbers.get(object) ?? -1;
    for (let i = 0; i < this.stored; i++) if (this.few[i] === object) return i;
    return -1;
  }

  /**
   * Adds objects that share the prototype `kind`, in order. Returns false and adds nothing if one is already known or
   * is repeated. Pass `distinct` if the list is known to have no repeats.
   */
  addAll(objects: readonly object[], kind: object, distinct: boolean): boolean {
    if (this.pending !== null) this.storeKind(kind);
    const start = this.count;
    if (distinct) {
      if (this.areStored(objects, kind)) return false;
      this.pending ??= [];
      this.pending.push({ objects, kind, start, step: 1 });
      this.count += objects.length;
      return true;
    }
    return this.storeAll(objects, start, 1);
  }

  /** Like `addAll`, but numbers each view and then its buffer. Only the buffers are checked for repeats. */
  addViews(views: readonly object[], kind: object, buffers: readonly object[], distinct: boolean): boolean {
    if (this.pending !== null) this.storePending(null);
    const start = this.count;
    if (distinct ? this.areStored(buffers, ArrayBuffer.prototype) : !this.storeAll(buffers, start + 1, 2)) return false;
    this.pending = [{ objects: views, kind, start, step: 2 }];
    if (distinct) {
      this.pending.push({ objects: buffers, kind: ArrayBuffer.prototype, start: start + 1, step: 2 });
      this.count += views.length * 2;
    }
    return true;
  }

  /** Releases all objects, so that the memo does not keep them alive after their message. */
  clear(): void {
    if (this.history !== null) this.addTo(this.history);
    for (let i = this.stored - 1; i >= 0; i--) this.few[i] = null;
    // Allocating a new table is cheaper than clearing this one, which would have to grow again anyway.
    this.numbers = null;
    this.pending = null;
    this.stored = this.count = 0;
  }

  private addTo(set: Set<object>): void {
    this.hashed();
    if (this.pending !== null) this.storePending(null);
    for (const object of (this.numbers as Map<object, number>).keys()) set.add(object);
  }

  /** Whether any of `objects`, which share the prototype `kind`, is already stored. */
  private areStored(objects: readonly object[], kind: object): boolean {
    const { numbers } = this;
    if (numbers !== null) {
      for (let i = 0; i < objects.length; i++) if (numbers.has(objects[i]!)) return true;
      return false;
    }
    for (let i = 0; i < this.stored; i++) {
      const object = this.few[i]!;
      if (Object.getPrototypeOf(object) === kind && objects.includes(object)) return true;
    }
    return false;
  }

  /** Adds objects to the hash table, numbered `start`, `start + step`, etc. On a repeat, undoes that; returns false. */
  private storeAll(objects: readonly object[], start: number, step: number): boolean {
    const numbers = this.hashed();
    for (let i = 0; i < objects.length; i++) {
      const object = objects[i]!;
      if (numbers.get(object) === undefined) {
        numbers.set(object, start + i * step);
        continue;
      }
      for (let k = 0; k < i; k++) numbers.delete(objects[k]!);
      return false;
    }
    this.count += objects.length * step;
    return true;
  }

  /** Returns the hash table, creating it if needed: a WeakMap if objects are added one by one (`alone`). */
  private hashed(alone = false): Numbers {
    if (this.numbers !== null) return this.numbers;
    this.numbers = alone && this.history === null ? new WeakMap() : new Map();
    for (let i = 0; i < this.stored; i++) this.numbers.set(this.few[i]!, i);
    return this.numbers;
  }

  /** Moves the pending objects with this prototype into the hash table. Usually there are none. */
  private storeKind(kind: object | null): void {
    for (const list of this.pending!) {
      if (list.kind !== kind) continue;
      this.storePending(kind);
      return;
    }
  }

  /** Moves the pending objects with this prototype into the hash table, or all of them if `kind` is null. */
  private storePending(kind: object | null): void {
    let left: Pending[] | null = null;
    for (const list of this.pending!) {
      if (kind !== null && kind !== list.kind) {
        left ??= [];
        left.push(list);
      } else {
        const numbers = this.hashed();
        const { objects, start, step } = list;
        for (let i = 0; i < objects.length; i++) numbers.set(objects[i]!, start + i * step);
      }
    }
    this.pending = left;
  }
}
