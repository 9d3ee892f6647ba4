// The operations of a Set, for a SharedSet and any other set. Unlike a Set's own, they compare arrays by their elements.

import { isMap, isSet } from "node:util/types";
import { asInvalid } from "../base/arguments.ts";
import { identityOf, isArrayKey, type Key, type ScalarKey } from "./keys.ts";

/** The same as `ReadonlySetLike`, which programs with an older `lib` don't have. */
export interface SetLike<T> {
  readonly size: number;
  has(value: T): boolean;
  keys(): Iterator<T>;
}

/** The members of SharedSet that these operations use. */
interface Members<K extends Key> {
  readonly size: number;
  has(member: unknown): boolean;
  keys(): IteratorObject<K>;
}

/** Returns the intersection, keyed by `identityOf`. Iterates over the smaller set. */
export function commonMembers<K extends Key>(set: Members<K>, other: SetLike<unknown>): Map<ScalarKey, K> {
  return new Map(eachCommon(set, other).map(member => [identityOf(member), member]));
}

/** Returns the members of `set` that `other` lacks. */
export function difference<K extends Key>(set: Members<K>, other: SetLike<unknown>): Set<K> {
  const common = commonMembers(set, other);
  return new Set(set.keys().filter(member => !common.has(identityOf(member))));
}

/** Adds the members of `other` that `set` lacks to `result`, and returns it. */
export function addMissing<K extends Key, U>(result: Set<K | U>, set: Members<K>, other: SetLike<U>): Set<K | U> {
  sizeOf(other);
  for (const member of Iterator.from(other.keys())) if (!set.has(member)) result.add(member);
  return result;
}

export function isSubset(set: Members<Key>, other: SetLike<unknown>): boolean {
  return set.size <= sizeOf(other) && set.keys().every(membershipOf(other));
}

export function isSuperset(set: Members<Key>, other: SetLike<unknown>): boolean {
  // A Set may contain several equal arrays, so a larger one can still be a subset.
  const mayFit = set.size >= sizeOf(other) || comparesByReference(other);
  return mayFit && Iterator.from(other.keys()).every(member => set.has(member));
}

export function isDisjoint(set: Members<Key>, other: SetLike<unknown>): boolean {
  return !eachCommon(set, other).some(() => true);
}

function eachCommon<K extends Key>(set: Members<K>, other: SetLike<unknown>): IteratorObject<K> {
  if (set.size <= sizeOf(other)) return set.keys().filter(membershipOf(other));
  return Iterator.from(other.keys()).filter((member): member is K => set.has(member));
}

/** Returns a test for membership in `other`. The arrays of a Set or Map are indexed when the first array is tested. */
function membershipOf(other: SetLike<unknown>): (member: Key) => boolean {
  let arrays: Set<ScalarKey> | undefined;
  return member => {
    if (typeof member !== "object" || !comparesByReference(other)) return other.has(member);
    arrays ??= new Set(Iterator.from(other.keys()).filter(isArrayKey).map(identityOf));
    return arrays.has(identityOf(member));
  };
}

function comparesByReference(other: SetLike<unknown>): boolean {
  return other instanceof Set || other instanceof Map || isSet(other) || isMap(other);
}

/** Returns the size of the argument of a set operation. @throws TypeError, as a Set does, if it is not like a set */
function sizeOf(other: SetLike<unknown>): number {
  try {
    new Set().isSubsetOf(other);
  } catch (error) {
    // The getter of `size` may have thrown an error of its own.
    throw error instanceof TypeError && !("code" in error) ? asInvalid(error) : error;
  }
  return other.size;
}
