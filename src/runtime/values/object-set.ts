// The fastest ways to tell whether an object has been seen before.

export type ObjectSet = Pick<WeakSet<object>, "has" | "add" | "delete">;

export function createObjectSet(): ObjectSet {
  return new WeakSet();
}

/** Returns whether the object was added. */
export function addIfNew(set: ObjectSet, object: object): boolean {
  if (set.has(object)) return false;
  set.add(object);
  return true;
}

/** A set that may also report objects that were never added, and retains none. */
export interface ObjectFilter {
  /** Returns true if the object is certainly new. `summary` is its `summaryOf`, if the caller has it. */
  add(object: object, summary?: number): boolean;
  clear(): void;
}

/** Returns null if the engine does not reveal the hashes of objects. */
export function createObjectFilter(): ObjectFilter | null {
  return null;
}
