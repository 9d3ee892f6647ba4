import { hiddenClasses } from "../core/addon.node.ts";
import type * as portable from "./object-set.ts";
import { HASH_SHIFT, summaryOf } from "./object-size.node.ts";

/** V8 grows a WeakSet in C++, which makes it much slower than a Set. */
export function createObjectSet(): portable.ObjectSet {
  return new Set();
}

export function addIfNew(set: portable.ObjectSet, object: object): boolean {
  return (set as Set<object>).size < (set.add(object) as Set<object>).size;
}

const MARKS = 1 << 15;
const MAX_GENERATION = 0xff;

/** Marks the identity hashes of objects. They come with the check of the hidden class, and so cost almost nothing. */
class HashFilter implements portable.ObjectFilter {
  private readonly marks = new Uint8Array(MARKS);
  private generation = 1;

  add(object: object, summary = summaryOf(object)): boolean {
    const at = (summary >> HASH_SHIFT) & (MARKS - 1);
    if (this.marks[at] === this.generation) return false;
    this.marks[at] = this.generation;
    return true;
  }

  clear(): void {
    if (this.generation === MAX_GENERATION) this.marks.fill(0);
    this.generation = (this.generation % MAX_GENERATION) + 1;
  }
}

export function createObjectFilter(): portable.ObjectFilter | null {
  return hiddenClasses.areReadable ? new HashFilter() : null;
}
