import {
  addIfNew,
  createObjectFilter,
  createObjectSet,
  type ObjectFilter,
  type ObjectSet,
} from "../../runtime/values/object-set.ts";
import { MAX_HASHED } from "../../runtime/values/object-size.ts";
import { EncodeError } from "../wire/errors.ts";
import { type Layout, PendingList } from "./pending-list.ts";

/** Up to this many objects, the memo scans an array instead of hashing. `indexOf` compares several at a time. */
const MAX_LINEAR_SCAN = 128;
/** The same if a filter saves most scans. */
const MAX_FILTERED_SCAN = 1536;
/** The same after a message that has exceeded its limit, because the scans were then in vain. */
const SHORT_LINEAR_SCAN = 16;
/** A scan this short, as for a class or a shared default, does not count towards `MAX_SCANS`. */
const FREE_COMPARISONS = 32;
/** Scans for repeats allowed before stage 3 begins. Hashing an object costs as much as a hundred comparisons. */
const MAX_SCANS = 32;
/** Maximum number of pending lists. Beyond it they are hashed, because each lookup goes through all of them. */
const MAX_PENDING = 16;
/** Lists of up to this many objects are emptied and reused, which saves growing them again. */
const MAX_RETAINED = 1 << 16;

const TOO_MANY =
  "the value has more objects than a Map of this runtime can track; split it, or encode it with { identity: false }";

/**
 * Numbers objects from 0 in insertion order, and detects repeats.
 *
 * Hashing is the largest cost of encoding an object, so the memo does as little of it as the message allows:
 *
 * 1. The first few objects are only scanned. Where the runtime has a filter, it proves most of them new without a scan.
 * 2. Then a set answers whether an object is new. It is cheaper than any table that also holds the numbers, and
 *    the number of a rare repeat is found by a scan.
 * 3. If there are many repeats, a Map replaces it.
 *
 * Long lists without repeats stay `pending` unless many similar objects follow.
 */
export class Memo {
  /** Number of objects so far, including pending ones. Also the next object's number. */
  count = 0;
  /** If set, `clear` adds the objects that it releases to this set. */
  history: Set<object> | null = null;
  /** In stages 1 and 2: the first `stored` elements are the objects that are not pending, and their numbers. */
  private objects: (object | null)[] = [];
  private numbers: number[] = [];
  private stored = 0;
  private scanLimit = MAX_LINEAR_SCAN;
  /** Holds the objects of stage 1. Created after the first message that is long enough to gain from it. */
  private filter: ObjectFilter | null = null;
  private seen: ObjectSet | null = null;
  private scansLeft = MAX_SCANS;
  private table: Map<object, number> | null = null;
  private pending: PendingList[] | null = null;

  /** Returns the object's number if it was added before; otherwise adds it and returns -1. See `summaryOf`. */
  add(object: object, summary?: number): number {
    const { objects, stored, seen, filter } = this;
    if (this.pending !== null || this.table !== null || stored === MAX_HASHED) return this.findOrStore(object);
    if (seen !== null && !addIfNew(seen, object)) return this.numberAt(objects.indexOf(object));
    // The object itself ends the scan, before the empty slots of earlier messages.
    objects[stored] = object;
    const isNew = seen !== null || filter?.add(object, summary) === true || stored === 0;
    const index = isNew ? stored : objects.indexOf(object);
    if (index < stored) {
      objects[stored] = null;
      return this.numberAt(index);
    }
    this.numbers[this.stored++] = this.count++;
    if (seen === null && stored === this.scanLimit) this.startStage2();
    return -1;
  }

  private findOrStore(object: object): number {
    const number = this.find(object);
    if (number < 0) this.store(object, this.count++);
    return number;
  }

  /** Uses up the numbers of `count` objects that will not be referred to. */
  skip(count: number): void {
    this.count += count;
  }

  /** Returns the object's number, or -1. */
  find(object: object): number {
    if (this.pending === null) return this.findStored(object);
    const number = this.findPending(object);
    return number >= 0 ? number : this.findStored(object);
  }

  /**
   * Adds objects that share the prototype `kind`, in order. Returns false and adds nothing if one is already known or
   * is repeated. Pass `distinct` if the list is known to have no repeats.
   */
  addAll(objects: readonly object[], kind: object, layout: Layout, distinct: boolean): boolean {
    if (objects.length === 0) return true;
    if (!this.addList(new PendingList(objects, kind, layout, this.count, 1), distinct)) return false;
    this.count += objects.length;
    return true;
  }

  /**
   * Like `addAll`, but numbers each view and then its buffer. Only the buffers are checked for repeats. `views`
   * may be empty, if they will not be referred to.
   */
  addViews(views: readonly object[], kind: object, buffers: readonly object[], distinct: boolean): boolean {
    if (!this.addList(new PendingList(buffers, ArrayBuffer.prototype, null, this.count + 1, 2), distinct)) return false;
    if (views.length > 0) this.defer(new PendingList(views, kind, null, this.count, 2));
    this.count += buffers.length * 2;
    return true;
  }

  /** Releases all objects, so that the memo does not keep them alive after their message. */
  clear(): void {
    if (this.count === 0) return;
    if (this.history !== null) this.addTo(this.history);
    this.adaptTo(this.table?.size ?? this.stored);
    this.clearStored();
    // Allocating a new table is cheaper than clearing this one, which would have to grow again anyway.
    this.table = this.pending = null;
    this.count = 0;
    this.scansLeft = MAX_SCANS;
  }

  /** Prepares stage 1 for a message like the last one, which has stored this many objects. */
  private adaptTo(stored: number): void {
    if (stored > SHORT_LINEAR_SCAN) this.filter ??= createObjectFilter();
    this.filter?.clear();
    const limit = this.filter === null ? MAX_LINEAR_SCAN : MAX_FILTERED_SCAN;
    this.scanLimit = stored > limit ? SHORT_LINEAR_SCAN : limit;
  }

  private addTo(set: Set<object>): void {
    this.storePending(() => true);
    for (const object of this.table?.keys() ?? this.objects.slice(0, this.stored)) set.add(object as object);
  }

  private findStored(object: object): number {
    if (this.seen === null && this.stored > MAX_LINEAR_SCAN) this.startStage2();
    const { seen, table, objects, stored } = this;
    if (table !== null) return table.get(object) ?? -1;
    if (seen !== null) return seen.has(object) ? this.numberAt(objects.indexOf(object)) : -1;
    for (let i = stored - 1; i >= 0; i--) if (objects[i] === object) return this.numberAt(i, stored - i);
    return -1;
  }

  /** Returns the number of the stored object at `index`, which has taken this many comparisons to find. */
  private numberAt(index: number, comparisons = index): number {
    const number = this.numbers[index]!;
    if (comparisons >= FREE_COMPARISONS && this.scansLeft-- === 0) this.useTable();
    return number;
  }

  /** Enters stage 3. */
  private useTable(): Map<object, number> {
    if (this.table !== null) return this.table;
    const table = new Map<object, number>();
    for (let i = 0; i < this.stored; i++) table.set(this.objects[i]!, this.numbers[i]!);
    this.table = table;
    this.clearStored();
    return table;
  }

  private clearStored(): void {
    if (this.stored > MAX_RETAINED) {
      this.objects = [];
      this.numbers = [];
    } else {
      for (let i = this.stored - 1; i >= 0; i--) this.objects[i] = null;
    }
    this.seen = null;
    this.stored = 0;
  }

  private store(object: object, number: number): void {
    if (number >= MAX_HASHED && (this.table?.size ?? this.stored) >= MAX_HASHED) throw new EncodeError(TOO_MANY, "$");
    if (this.table !== null) {
      this.table.set(object, number);
      return;
    }
    const index = this.stored++;
    this.objects[index] = object;
    this.numbers[index] = number;
    if (this.seen !== null) this.seen.add(object);
    else if (index >= Math.min(this.scanLimit, FREE_COMPARISONS)) this.startStage2();
    else this.filter?.add(object);
  }

  private startStage2(): void {
    const seen = createObjectSet();
    for (let i = 0; i < this.stored; i++) seen.add(this.objects[i]!);
    this.seen = seen;
  }

  /** Returns false and adds nothing on a repeat. */
  private addList(list: PendingList, distinct: boolean): boolean {
    if (this.pending !== null && this.overlapsPending(list)) return false;
    if (!distinct) return this.storeAll(list);
    if (this.overlapsStored(list)) return false;
    this.defer(list);
    return true;
  }

  /** Whether one of a list's objects is pending. A third list of one kind and size suggests that more will follow. */
  private overlapsPending(list: PendingList): boolean {
    const isSimilar = (other: PendingList) => other.isLike(list) && other.objects.length < list.objects.length * 4;
    const isOneOfMany = this.pending!.filter(isSimilar).length > 1;
    this.storePending(other => other.isExhausted || (isOneOfMany && isSimilar(other)));
    return this.pending?.some(other => other.overlaps(list)) === true;
  }

  /** Whether one of a list's objects is stored. Goes through the stored objects instead, if they are far fewer. */
  private overlapsStored(list: PendingList): boolean {
    const { objects } = list;
    const hashed = this.seen ?? this.table;
    if (hashed === null || (this.table === null && this.stored * 4 < objects.length))
      return list.holdsAny(this.objects as object[], this.stored);
    for (let i = 0; i < objects.length; i++) if (hashed.has(objects[i]!)) return true;
    return false;
  }

  private storeAll({ objects, start, step }: PendingList): boolean {
    for (let i = 0; i < objects.length; i++) {
      if (this.findStored(objects[i]!) >= 0) {
        while (i-- > 0) this.unstoreLast(objects[i]!);
        return false;
      }
      this.store(objects[i]!, start + i * step);
    }
    return true;
  }

  private unstoreLast(object: object): void {
    (this.seen ?? this.table)?.delete(object);
    if (this.table === null) this.objects[--this.stored] = null;
  }

  private defer(list: PendingList): void {
    if (this.pending?.length === MAX_PENDING) this.storePending(() => true);
    this.pending ??= [];
    this.pending.push(list);
  }

  /** Returns the number of a pending object, or -1. Stores the lists that have been searched too often. */
  private findPending(object: object): number {
    const kind = Object.getPrototypeOf(object) as object | null;
    const pending = this.pending!;
    for (let i = 0; i < pending.length; i++) {
      const list = pending[i]!;
      const number = list.find(object, kind);
      if (list.isExhausted) {
        // If hits have exhausted the list, more repeats are likely.
        if (number >= 0) this.useTable();
        this.storePending(other => other === list);
      }
      if (number >= 0) return number;
    }
    return -1;
  }

  /** Stores the objects of some pending lists. Replaces `pending`, so that a caller can go on iterating over it. */
  private storePending(isDue: (list: PendingList) => boolean): void {
    if (this.pending === null) return;
    const left: PendingList[] = [];
    for (const list of this.pending) {
      const { objects, start, step } = list;
      if (isDue(list)) for (let i = 0; i < objects.length; i++) this.store(objects[i]!, start + i * step);
      else left.push(list);
    }
    this.pending = left.length === 0 ? null : left;
  }
}
